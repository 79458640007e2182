package sim

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// With Config.Schemas, the schemas change during the run. Each node learns of a change at its own pace, and the leader
// records it in the log. After that record, no event that violates the schemas may be written, whichever node leads and
// however outdated it is.

const (
	// maxSchemaChanges limits the schema changes. Each one forbids one more value of the field n modulo forms.
	maxSchemaChanges = 6
	forms            = 16
)

var errSchemaViolation = errs.New(errs.Invalid, "data.n has a forbidden value")

// isValidUnderSchema reports whether data is valid under the given schema version.
func isValidUnderSchema(data []byte, change uint64) bool {
	var n uint64
	_, err := fmt.Sscanf(string(data), `{"n":%d,`, &n)
	return err == nil && n%forms >= change
}

// schemaCheck returns a node's commit validator. It sometimes fails to load a schema version that the node does not
// know yet.
func (w *simulation) schemaCheck(n *node) func(*event.Commit, uint64) (event.SchemaCheck, error) {
	return func(c *event.Commit, minVersion uint64) (event.SchemaCheck, error) {
		if n.schemaVersion < minVersion {
			if !w.faultsStopped && w.rng.IntN(4) == 0 {
				return event.SchemaCheck{}, errs.New(errs.NoLeader, "the schemas are not loaded yet")
			}
			n.schemaVersion = w.schemaVersion
		}
		checked := event.SchemaCheck{Version: n.schemaVersion}
		for i := range c.Streams {
			for _, e := range c.Streams[i].Events {
				if _, _, data := eventwire.ViewPayload(e.Bytes); !isValidUnderSchema(data, n.schemaVersion) {
					checked.Err = errSchemaViolation
				}
			}
		}
		return checked, nil
	}
}

// changeSchemas changes the schemas, lets a node learn the current version, or makes it record its version in the log.
func (w *simulation) changeSchemas(n *node) error {
	switch x := w.rng.IntN(30); {
	case x == 0:
		w.schemaVersion = min(w.schemaVersion+1, maxSchemaChanges)
		return nil
	case x < 10:
		n.schemaVersion = w.schemaVersion
		return nil
	}
	if n.shard == nil || n.schemaVersion == 0 {
		return nil
	}
	call := &event.Call{Commit: event.NewSchemaChange(n.schemaVersion), Deadline: w.now.Add(n.skew + 3*time.Second), Done: func(call *event.Call) {
		if call.Err == nil && !call.Outcome.Duplicate {
			w.stats.SchemaChanges++
		}
	}}
	if err := n.shard.Submit(call); err != nil {
		return w.handleCorruption(n, err)
	}
	return w.advance(n)
}

// checkSchemas checks that no event violates the schemas that precede it in the log.
func checkSchemas(events []finalEvent) error {
	change := uint64(0)
	for _, f := range events {
		if event.IsSystem([]byte(f.topic)) {
			change = max(change, event.SchemaChangeVersion([]byte(f.topic), []byte(f.key), []byte(f.id)))
		} else if !isValidUnderSchema(f.data, change) {
			return fmt.Errorf("%s/%s at offset %d violates the schemas of resource version %d, which were already enforced", f.key, f.id, f.offset, change)
		}
	}
	return nil
}
