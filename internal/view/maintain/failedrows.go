package maintain

import (
	"context"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// An entity that cannot be folded gets a row with an error, so that the other rows advance. Another build may be able to
// fold it, so such rows are computed again whenever the handlers change. Unlike dirty streams, they do not block queries.
// The quarantine limits how often an entity that crashes handlers reaches one.

const (
	// foldFailure begins the error of such a row. Rows are found by it, so it must not change.
	foldFailure = "cannot fold the events: "
	// retriesPerStep limits how long retries delay new events.
	retriesPerStep = 64
)

// retryPass is the progress of a lane through its failed rows, with one set of handlers.
type retryPass struct {
	profiles, lastAttach uint64 // see entity.Deployment
	lastKey              string
	done                 bool
}

// pendingRetries returns the table's current pass, and whether it has work.
func (r *runner) pendingRetries(m member) (pass retryPass, pending bool) {
	if !m.Plan.WithState || !m.Built {
		return pass, false
	}
	pass = m.lane.retries
	pending = r.scheduler.mayRetry(m)
	if d := r.o.States.Deployment(m.Plan.Topic); d.Profiles != pass.profiles || d.LastAttach != pass.lastAttach {
		pass = retryPass{profiles: d.Profiles, lastAttach: d.LastAttach}
	}
	return pass, pending && !pass.done
}

// retryFailedRows computes the next failed rows again, and reports whether more may remain.
func (r *runner) retryFailedRows(ctx context.Context, m member) (more bool, err error) {
	pass, pending := r.pendingRetries(m)
	topic, exists := r.o.Topic([]byte(m.Plan.Topic))
	if !pending || !exists {
		return false, nil
	}
	var keys []string
	pass.done = true
	addKey := func(row *sqlite.Stmt) error {
		pass.done = false
		pass.lastKey = row.Column(0).Text()
		if row.Column(1).Int() > 0 && topic.ShardOf([]byte(pass.lastKey)) == r.shard {
			keys = append(keys, pass.lastKey)
		}
		return nil
	}
	err = r.writer.Read(m.Table, func(db *dbfile.Conn) error {
		return db.Query(failedKeysQuery(m.Table), addKey, `"`+foldFailure, pass.lastKey, min(r.limit, retriesPerStep))
	})
	if err == nil && len(keys) > 0 {
		err = r.recomputeStreams(ctx, m, keys)
	}
	if err != nil {
		return true, err
	}
	m.lane.retries = pass
	return !pass.done, nil
}

// failedKeysQuery returns the query for the next keys that have errors, and for whether a given one is among them.
// Skipping the others would occupy the writer for as long as there are any. The caller holds the file lock.
//
// A million rows whose value does not fit its type would all be read to find the one that failed to fold.
func failedKeysQuery(t *tables.Table) string {
	failed := t.Names.Rows + " indexed by " + t.InternalName(" errors")
	if t.KeepsHistory {
		failed = t.Names.History + " indexed by " + t.InternalName(" history errors")
	}
	return "select key, max(instr(_error, ?)) from " + failed +
		" where _error is not null and key > ? group by key order by key limit ?"
}
