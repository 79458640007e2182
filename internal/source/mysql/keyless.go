package mysql

import (
	"cmp"
	"context"
	"errors"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// The rows of a table without a key cannot be matched with streamed changes, so its snapshot must be exact. The table
// is read in one transaction, and the stream is stopped at that transaction's position until all rows are queued.
//
// MariaDB reports the position. For MySQL, it lies between two watermarks, which is exact only if no transaction
// between them has changed the table. Otherwise, the attempt is repeated.

const (
	// barrierTimeout limits how long a snapshot's transaction waits for the stream.
	barrierTimeout = 10 * time.Second
	// keylessRound is how long attempts are repeated before other tables are read.
	keylessRound = 2 * time.Second

	staleBusy = "it has no key and changes too often for an exact snapshot; add a primary key, or pause its writers briefly"
)

// barrier stops the stream for the snapshot of a table without a key. It is guarded by merger.mu.
type barrier struct {
	table     string
	placed    bool // the watermarks are known; until then, the stream waits at the next transaction
	low, high gtids
	conflict  bool          // the snapshot may or may not include a streamed change of the table
	changed   chan struct{} // closed when the stream must check the barrier again
}

// observe records that transaction g has changed a table. MariaDB's position does not cover the commit of an XA
// transaction reliably.
func (b *barrier) observe(table string, g gtid, xa bool) {
	if b.placed && table == b.table && (xa || !b.low.mariadb && !b.low.has(g)) {
		b.conflict = true
	}
}

// enter waits until the stream may start a transaction.
func (m *merger) enter(ctx context.Context) error {
	for {
		m.mu.Lock()
		b := m.barrier
		if b == nil || b.placed && !b.high.within(m.emitted) {
			m.streaming = true
			m.mu.Unlock()
			return nil
		}
		m.mu.Unlock()
		select {
		case <-b.changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// setBarrier replaces the barrier, or removes it if b is nil.
func (m *merger) setBarrier(b *barrier) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.barrier != nil {
		close(m.barrier.changed)
	}
	if m.barrier = b; b != nil {
		b.changed = make(chan struct{})
	}
}

// atBarrier reports whether the stream has stopped at the barrier, or whether there is a conflict.
func (m *merger) atBarrier() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.barrier.conflict || !m.streaming && m.barrier.high.within(m.emitted)
}

// readKeyless takes a snapshot of a table without a key. If the table is too busy, it schedules another attempt.
func (s *snapshotter) readKeyless(ctx context.Context, name string, m *tableState, q *tableQuery) error {
	s.merger.end()
	if m.Legacy {
		return s.finishSnapshot(ctx, name, m, nil)
	}
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	if len(m.FormerKeys) > 0 {
		if err := s.streams.Flush(ctx); err != nil {
			return err
		}
	}
	if err := s.deleteFormerKeys(ctx, q.rel, m.FormerKeys); err != nil {
		return err
	}
	for end := time.Now().Add(keylessRound); time.Now().Before(end); {
		err := s.attemptKeyless(ctx, name, m, q)
		switch {
		case err == nil:
			return s.finishSnapshot(ctx, name, m, nil)
		case errors.Is(err, errRedefined), tableChanged(err):
			return nil
		case !errors.Is(err, errInexact):
			return err
		}
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	if tracked := s.tracked[name]; s.checkpoint.Tables[name] == m {
		tracked.busy = true
		s.tracked[name] = tracked
		s.delays.add(name, staleBusy, 0, time.Now())
		s.wakeWatcher()
	}
	return nil
}

// busyWarnings describes the tables whose snapshots keep failing. Unlike their delays, these warnings last through the
// attempts.
func busyWarnings(tracked map[string]trackedTable) (warnings []string) {
	for name, t := range tracked {
		if t.busy {
			warnings = append(warnings, "the snapshot of "+name+" cannot start, because "+staleBusy)
		}
	}
	slices.Sort(warnings)
	return warnings
}

var (
	errInexact   = errors.New("the snapshot's position is unknown")
	errRedefined = errors.New("the table has changed since its query was built")
)

// attemptKeyless queues the rows of a table without a key, unless it fails with errInexact or errRedefined.
func (s *snapshotter) attemptKeyless(ctx context.Context, name string, m *tableState, q *tableQuery) error {
	session, err := s.newSession(ctx)
	if err != nil {
		return err
	}
	defer session.close(ctx)
	defer s.merger.setBarrier(nil)
	limited, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	b, err := s.placeBarrier(limited, session, q)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return errInexact
	}
	if err != nil {
		return err
	}
	s.merger.mu.Lock()
	var rel *cdc.Relation
	switch {
	case !s.unchanged(name, m, q):
		err = errRedefined
	case b.conflict:
		err = errInexact
	default:
		rel, err = s.flagQueried(ctx, name, q.rel)
	}
	s.merger.mu.Unlock()
	if err != nil {
		return err
	}
	return s.writeKeyless(ctx, name, session, q, rel)
}

// placeBarrier starts the session's snapshot, and waits until the stream has stopped at its high watermark.
func (s *snapshotter) placeBarrier(ctx context.Context, session *session, q *tableQuery) (b *barrier, err error) {
	s.merger.setBarrier(&barrier{})
	if err = s.await(ctx, s.merger.atBarrier); err != nil {
		return nil, err
	}
	b = &barrier{table: q.rel.Schema + "." + q.rel.Table, placed: true}
	for streamed := s.merger.position(); ; { // the stream can be ahead of the visible data
		if !s.server.mariadb {
			b.low, err = s.server.executed(ctx, session)
		} else if err = session.begin(ctx); err == nil {
			b.low, err = session.snapshotPosition(ctx)
		}
		if err == nil && s.merger.visible(streamed, b.low) {
			break
		}
		if err = cmp.Or(err, retry.Sleep(ctx, time.Millisecond)); err != nil {
			return nil, err
		}
	}
	if b.high = b.low; !s.server.mariadb {
		if err = session.begin(ctx); err == nil {
			b.high, err = committing(ctx, session)
		}
	}
	if err != nil {
		return nil, err
	}
	s.merger.setBarrier(b)
	// The transaction's first read of the table keeps it from being altered, and fails if it was altered too recently.
	if _, err = queryRows(ctx, session, "select 1"+q.from+" limit 1"); err != nil {
		return nil, err
	}
	if err = s.await(ctx, s.merger.atBarrier); err != nil {
		return nil, err
	}
	s.merger.mu.Lock()
	conflict := b.conflict
	s.merger.mu.Unlock()
	if conflict { // a busy table needs many attempts, so they skip the catalog query
		return b, nil
	}
	// The first read succeeds if an ALTER TABLE since the snapshot has changed only the catalog, as a rename does.
	return b, s.checkColumns(ctx, q)
}

// checkColumns returns errRedefined unless the catalog has the columns of a query, with the same order and types.
func (s *snapshotter) checkColumns(ctx context.Context, q *tableQuery) error {
	t, err := s.catalog.findOne(ctx, tableName{q.rel.Schema, q.rel.Table})
	if err == nil && (t == nil || !reflect.DeepEqual(queryOf(t).rel.Columns, q.rel.Columns)) {
		return errRedefined
	}
	return err
}

// writeKeyless queues TableTruncated and the rows of the session's snapshot.
func (s *snapshotter) writeKeyless(ctx context.Context, name string, session *session, q *tableQuery, rel *cdc.Relation) error {
	const progressRows = 1000
	w, count := s.newRowWriter(s.translator), 0
	truncate := &cdc.Change{Op: cdc.Truncate, Relation: rel}
	read := &cdc.Change{Op: cdc.Read, Relation: rel, New: make([]cdc.Cell, len(rel.Columns))}
	err := q.scan(ctx, session, s.server.untimed("select "+q.selects+q.from), func(texts [][]byte) error {
		if count++; count == 1 {
			if err := w.Add(ctx, truncate); err != nil {
				return err
			}
		}
		if count%progressRows == 0 {
			s.countRows(name, progressRows)
		}
		for i, text := range texts {
			if read.New[i] = (cdc.Cell{Kind: cdc.Text, Text: text}); text == nil {
				read.New[i].Kind = cdc.Null
			}
		}
		return w.Add(ctx, read)
	})
	if err == nil && count == 0 {
		var written bool
		if written, err = s.hasStream(ctx, truncate); written {
			err = w.Add(ctx, truncate)
		}
	}
	if err != nil {
		return err
	}
	s.countRows(name, count%progressRows)
	return w.Flush(ctx, nil)
}

// hasStream reports whether the log may have the stream that a change belongs to.
func (s *snapshotter) hasStream(ctx context.Context, c *cdc.Change) (bool, error) {
	if s.streams.Written == nil {
		return true, nil
	}
	if err := s.streams.Flush(ctx); err != nil {
		return false, err
	}
	e := s.translator.Append(nil, c, &changePos{})[0]
	for first, err := range s.streams.Written.Streams(ctx, e.Topic, e.Key, math.MaxUint64) {
		return err == nil && first.Key == e.Key, err
	}
	return false, nil
}
