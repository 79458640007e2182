package mysql

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// snapshotter reads tables in chunks, concurrently with the binlog stream.
type snapshotter struct {
	*feed
	translator cdc.Translator
	streams    cdc.Streams
	rows       uint64 // rows that the running snapshot has read
}

// run takes a snapshot of each unread table, and then waits for more to be scheduled.
func (s *snapshotter) run(ctx context.Context) error {
	for {
		name, m := s.nextSnapshot()
		if m == nil {
			s.merger.end()
			s.state.SetPhase("streaming")
			var poll <-chan time.Time
			if s.hasPendingSnapshot() { // a snapshot is deferred
				poll = time.After(minQuiet / 4)
			}
			select {
			case <-s.snapshotWake:
				continue
			case <-poll:
				continue
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := s.read(ctx, name, m); err != nil {
			return err
		}
	}
}

// nextSnapshot selects the next table whose snapshot is due, and returns it with its current state. The table whose
// last attempt is oldest comes first, so that repeated snapshots cannot starve the others. Among the tables without an
// attempt, the listed ones come first, in their order, and then the others by name.
func (f *feed) nextSnapshot() (name string, m *tableState) {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	now := time.Now()
	due := func(name string) bool {
		m := f.checkpoint.Tables[name]
		return m != nil && m.NeedsSnapshot && f.deferred.due(name, now) && f.delays.due(name, now)
	}
	older := func(other string) bool { return name == "" || f.tracked[other].attempt < f.tracked[name].attempt }
	for other := range f.checkpoint.Tables {
		if (older(other) || f.tracked[other].attempt == f.tracked[name].attempt && other < name) && due(other) {
			name = other
		}
	}
	if name == "" {
		return "", nil
	}
	for _, t := range f.connector.tables {
		if listed := t.String(); f.tracked[listed].attempt == f.tracked[name].attempt && due(listed) {
			name = listed
			break
		}
	}
	f.attempts++
	tracked := f.tracked[name]
	tracked.attempt = f.attempts
	f.tracked[name] = tracked
	f.expedite(name)
	f.reading = f.checkpoint.Tables[name]
	return name, f.reading
}

// hasPendingSnapshot reports whether a snapshot of any table is running or pending.
func (f *feed) hasPendingSnapshot() bool {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	for _, m := range f.checkpoint.Tables {
		if m.NeedsSnapshot {
			return true
		}
	}
	return false
}

// stateOf returns a table's current state, or nil if it is not captured.
func (f *feed) stateOf(name string) *tableState {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	return f.checkpoint.Tables[name]
}

// stillCurrent reports whether m is still the table's state, which means that its snapshot has not been rescheduled.
func (f *feed) stillCurrent(name string, m *tableState) bool { return f.stateOf(name) == m }

// read takes a snapshot of a table. If it returns early without an error, the table remains unread.
func (s *snapshotter) read(ctx context.Context, name string, m *tableState) error {
	if err := s.await(ctx, s.merger.finished); err != nil {
		return err
	}
	q, err := s.queryOf(ctx, name, m)
	if q == nil {
		return err
	}
	s.state.Update(func(status *source.FeedStatus) { status.Phase, status.Read, status.Total = "reading", 0, q.rows })
	s.merger.mu.Lock()
	s.rows = 0
	if s.checkpoint.Tables[name] == m {
		s.state.UpdateTable(name, func(p *source.TableProgress) { *p = source.TableProgress{Table: name, Started: true, Total: q.rows} })
	}
	s.merger.mu.Unlock()
	if len(q.keys) == 0 {
		return s.readKeyless(ctx, name, m, q)
	}
	return s.readChunks(ctx, name, m, q)
}

// countRows reports the progress of the running snapshot.
func (s *snapshotter) countRows(name string, count int) {
	s.rows += uint64(count)
	s.state.Update(func(is *source.FeedStatus) { is.Read = s.rows })
	s.state.UpdateTable(name, func(p *source.TableProgress) { p.Read = s.rows })
}

// maxDescriptionAge limits how long a snapshot relies on trackedTable.described, which misses unlogged statements.
const maxDescriptionAge = time.Minute

// queryOf builds the query for a table's current definition. It returns nil if the snapshot must start again, because
// the table is gone or has another key than its state m.
func (s *snapshotter) queryOf(ctx context.Context, name string, m *tableState) (*tableQuery, error) {
	s.merger.mu.Lock()
	tracked, current := s.tracked[name], s.checkpoint.Tables[name] == m
	t := tracked.described
	if tracked.described = nil; current {
		s.tracked[name] = tracked
	}
	s.merger.mu.Unlock()
	if !current {
		return nil, nil
	}
	if t == nil || time.Since(tracked.describedAt) > maxDescriptionAge {
		found, err := s.awaitTables(ctx, tracked.tableName)
		if err != nil {
			return nil, err
		}
		t = found[name]
	}
	if t != nil && m.hasKeyOf(t) {
		if err := s.connector.checkReadable(t); err != nil && !s.connector.outbox {
			return nil, err
		}
		q := queryOf(t)
		q.version = tracked.version
		return q, nil
	}
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	if s.tracked[name].version == tracked.version { // the change is not in the binlog, so only a new feed notices it
		return nil, source.ErrReopen
	}
	return nil, nil
}

// unchanged reports whether a table still has the state m, and the definition that a query was built for. If so, and if
// the stream has passed the query, its rows and names apply at the stream's position. The caller holds merger.mu.
func (s *snapshotter) unchanged(name string, m *tableState, q *tableQuery) bool {
	return s.checkpoint.Tables[name] == m && s.tracked[name].version == q.version
}

// catchUp waits until the stream has emitted the transactions that the server has executed so far.
func (s *snapshotter) catchUp(ctx context.Context) error {
	executed, err := s.server.executed(ctx, s.sql)
	if err != nil {
		return err
	}
	return s.await(ctx, func() bool { return s.merger.hasEmitted(executed) })
}

// await waits until a condition on the stream's progress holds.
func (s *snapshotter) await(ctx context.Context, done func() bool) error {
	for !done() {
		select {
		case <-s.merger.progressed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
