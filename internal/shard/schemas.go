package shard

import (
	"math"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Like the lookups, schema validation runs outside the core. The log records the point from which each schema version
// applies, and a commit that was checked against an older version is checked again.

// checkSchemas validates a task against the schemas, unless it was already checked against a recent enough version.
func (r *resolver) checkSchemas(t *task) (err error) {
	if r.check == nil || t.schemas.Version > 0 && t.schemas.Version >= t.minSchemas {
		return nil
	}
	streams := t.call.Commit.Streams
	writesNothing := len(streams) == 0 && t.call.Commit.Transaction != nil
	if writesNothing || (len(streams) == 1 && event.IsSystem(streams[0].Topic)) {
		t.schemas.Version = math.MaxUint64 // system events have no schemas and never wait for them
		return nil
	}
	t.schemas, err = r.check(t.call.Commit, t.minSchemas)
	return err
}

// hasNewerSchemas reports whether the log has a newer schema version than the task was checked against. It also records
// that version in the task, as the minimum for the next check.
func (c *Core) hasNewerSchemas(t *task) bool {
	t.minSchemas = c.schemas
	return c.cfg.CheckSchemas != nil && t.schemas.Version < c.schemas
}

// recordSchemaVersion tracks the newest schema version. It is harmless if the proposed entry is lost, because the
// version was registered anyway.
func (a *appliedState) recordSchemaVersion(change uint64) { a.schemas = max(a.schemas, change) }

// loadSchemaVersion reads the newest schema version when the log is opened. If that event is corrupt, the leader's
// schema worker writes it again.
func (c *Core) loadSchemaVersion() error {
	topic, key := event.SchemasStream()
	head, ok, err := c.ix.Head(topic, key)
	if err != nil || !ok {
		return err
	}
	v, err := newResolver(c).view(head.Offset)
	if errs.CodeOf(err) == errs.Corrupt {
		return nil
	}
	if err == nil {
		c.recordSchemaVersion(event.SchemaChangeVersion(v.Topic, v.Key, v.ID))
	}
	return err
}
