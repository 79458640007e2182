package journal

import (
	"context"
	"fmt"
	"iter"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// maxConcurrentStates limits concurrent state requests. Each holds two states of up to 4 MiB.
const maxConcurrentStates = 16

// Comparison summarizes the data verified to be the same in the journal and the log.
type Comparison struct {
	Entities int64
	Events   int64
	// States counts the Chief of State snapshots that match the imported state.
	States int64
	// Lost counts the entities that have a snapshot but no events, and so cannot be imported.
	Lost int64
}

// Compare verifies an import by checking each entity's last revision, the total event count, and every state that has a
// snapshot. It returns errs.Corrupt on a mismatch.
func (j *Journal) Compare(ctx context.Context, p *Plan, log Log, step ProgressFunc) (c Comparison, err error) {
	if c.Entities, err = j.compareEntities(ctx, p, log); err != nil {
		return c, err
	}
	if c.Entities != p.Entities {
		return c, mismatchError("server has %d entities, but the journal has %d", c.Entities, p.Entities)
	}
	if c.Events, err = log.Events(ctx); err != nil {
		return c, err
	}
	if c.Events != p.Events {
		return c, mismatchError("server has %d entity events, but the journal has %d", c.Events, p.Events)
	}
	err = j.compareStates(ctx, p, log, &c, step)
	return c, err
}

func mismatchError(format string, values ...any) error {
	return errs.New(errs.Corrupt, "import is incomplete: "+format+". If Chief of State was running during the import, stop it and import into a server without entities", values...)
}

func (j *Journal) compareEntities(ctx context.Context, p *Plan, log Log) (n int64, err error) {
	rows, err := j.tx.Query(ctx, "SELECT persistence_id, max(sequence_number) FROM "+j.table("event_journal")+" j "+
		"WHERE persistence_id <> ALL ($1) AND "+j.importFilter()+
		` GROUP BY persistence_id ORDER BY persistence_id COLLATE "C"`, nonNil(p.Excluded))
	if err != nil {
		return 0, dbError(err)
	}
	defer rows.Close()
	next, stop := iter.Pull2(log.Entities(ctx))
	defer stop()
	for rows.Next() {
		var id string
		var revision int64
		if err := rows.Scan(&id, &revision); err != nil {
			return n, dbError(err)
		}
		there, err, more := next()
		if err != nil {
			return n, err
		}
		if !more || there.ID != id || there.Revision != uint64(revision) {
			return n, mismatchError("entity %q is at revision %d in the journal, but the server's next entity is %q at revision %d (both lists are compared in ID order)", id, revision, there.ID, there.Revision)
		}
		n++
	}
	if there, err, more := next(); more || err != nil {
		if err != nil {
			return n, err
		}
		return n, mismatchError("entity %q exists on the server but not in the journal", there.ID)
	}
	return n, dbError(rows.Err())
}

// compareStates compares each Chief of State snapshot with the imported state.
func (j *Journal) compareStates(ctx context.Context, p *Plan, log Log, c *Comparison, step ProgressFunc) error {
	if !j.tables["state_snapshot"] {
		return nil
	}
	var all int64
	if err := j.row(ctx, "SELECT count(*) FROM "+j.table("state_snapshot"), nil, &all); err != nil {
		return err
	}
	rows, err := j.tx.Query(ctx, `SELECT s.persistence_id, s.sequence_number, s.snapshot_payload,
		EXISTS (SELECT FROM `+j.table("event_journal")+` j
		WHERE j.persistence_id = s.persistence_id AND j.sequence_number = s.sequence_number AND `+j.importFilter()+`),
		EXISTS (SELECT FROM `+j.table("event_journal")+` j WHERE j.persistence_id = s.persistence_id)
		FROM `+j.table("state_snapshot")+" s WHERE s.persistence_id <> ALL ($1)", nonNil(p.Excluded))
	if err != nil {
		return dbError(err)
	}
	defer rows.Close()
	w := limitedGroup{ctx: ctx, slots: make(chan struct{}, maxConcurrentStates)}
	for rows.Next() && w.failed() == nil {
		var (
			s        snapshot
			revision int64
			payload  []byte
			there    bool
			entity   bool
		)
		if err := rows.Scan(&s.entity, &revision, &payload, &there, &entity); err != nil {
			return dbError(err)
		}
		if !entity {
			c.Lost++
		}
		if s.revision = uint64(revision); !there || s.revision < p.Gaps[s.entity] {
			continue
		}
		if proto.Unmarshal(payload, &s.state) != nil {
			continue // the state stored with the event was imported instead
		}
		c.States++
		w.run(func() error { return s.compare(ctx, log) })
		step(c.States, float64(c.States)/float64(all))
	}
	w.wait()
	if err := w.failed(); err != nil {
		return err
	}
	return dbError(rows.Err())
}

// snapshot is a row of Chief of State's state_snapshot table.
type snapshot struct {
	entity   string
	revision uint64
	state    cospb.StateWrapper
}

func (s *snapshot) compare(ctx context.Context, log Log) error {
	there, err := log.State(ctx, s.entity, s.revision)
	if err != nil {
		return fmt.Errorf("load state of %q at revision %d: %w", s.entity, s.revision, err)
	}
	if !proto.Equal(there.GetState(), s.state.GetState()) {
		return mismatchError("state of entity %q at revision %d does not match its snapshot",
			s.entity, s.revision)
	}
	return nil
}

// limitedGroup runs functions with bounded concurrency and records the first error.
type limitedGroup struct {
	ctx   context.Context
	slots chan struct{}
	group sync.WaitGroup
	mu    sync.Mutex
	err   error
}

func (w *limitedGroup) run(fn func() error) {
	w.slots <- struct{}{}
	w.group.Go(func() {
		defer func() { <-w.slots }()
		if err := fn(); err != nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			if w.err == nil {
				w.err = err
			}
		}
	})
}

func (w *limitedGroup) wait() { w.group.Wait() }

func (w *limitedGroup) failed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}
