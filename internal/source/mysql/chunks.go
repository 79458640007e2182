package mysql

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	// The first chunk is small because the row size is unknown. Later chunks grow until they reach maxChunkRows or
	// chunkBytes.
	initialChunkRows = 100
	maxChunkRows     = 10_000
	chunkBytes       = 4 << 20

	// visibilityInterval is how often the server is polled to see whether streamed transactions have become visible.
	visibilityInterval = 20 * time.Millisecond
	// queryTimeout limits the duration of a query, because an ALTER TABLE has to wait for it.
	queryTimeout = 20 * time.Second
)

// readChunks takes a snapshot of a table with a key. It stops early if another snapshot of the table is scheduled.
func (s *snapshotter) readChunks(ctx context.Context, name string, m *tableState, q *tableQuery) error {
	if m.ResumeKey == nil {
		if err := s.prepareSnapshot(ctx, name, m, q.rel); err != nil {
			return err
		}
	}
	before, after, limit := s.merger.begin(), q.resumeAt(m.ResumeKey), initialChunkRows
	for q != nil && s.stillCurrent(name, m) {
		found, size, err := s.nextChunk(ctx, q, after, limit)
		if timedOut(err) && limit > 1 {
			limit = max(1, limit/8)
			continue
		}
		if tableChanged(err) { // the stream will deliver the DDL statement
			if q, err = s.queryOf(ctx, name, m); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		if !s.merger.visible(before, found.low) {
			if err = retry.Sleep(ctx, visibilityInterval); err != nil {
				return err
			}
			continue
		}
		if err = s.await(ctx, func() bool { return s.merger.hasEmitted(found.high) }); err != nil {
			return err
		}
		count := len(found.rows)
		written, err := s.write(ctx, name, m, q, found)
		if err != nil {
			return err
		}
		if !written {
			if q, err = s.queryOf(ctx, name, m); err != nil {
				return err
			}
			before = s.merger.begin()
			continue
		}
		if found.last == nil {
			return s.finishSnapshot(ctx, name, m, found.rel)
		}
		after, limit = q.cursorOf(found.last), nextLimit(limit, count, size)
	}
	return nil
}

// nextChunk reads up to limit rows after a position.
func (f *feed) nextChunk(ctx context.Context, q *tableQuery, after cursor, limit int) (*chunk, int, error) {
	return q.next(after, limit, func(where string, limit int) (*chunk, int, error) { return f.chunk(ctx, q, where, limit) })
}

// chunk reads up to limit rows that match where. Only the server compares keys, because their order depends on its
// collations.
func (f *feed) chunk(ctx context.Context, q *tableQuery, where string, limit int) (found *chunk, size int, err error) {
	session, err := f.newSession(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer session.close(ctx)
	found = &chunk{rel: q.rel}
	if f.server.mariadb { // its global binlog position runs ahead of the visible data
		if err = session.begin(ctx); err == nil {
			found.low, err = session.snapshotPosition(ctx)
		}
	} else {
		found.low, err = f.server.executed(ctx, session)
	}
	if err != nil {
		return nil, 0, err
	}
	if size, err = q.collect(ctx, session, q.withSettings(f.server, q.page(where, limit)), limit, found); err != nil {
		return nil, 0, err
	}
	// Even a query with an exact snapshot resolves its names in the current catalog, so the stream must pass every
	// statement up to now before the rows are written. The session may have been closed.
	found.high, err = f.server.executed(ctx, f.sql)
	return found, size, err
}

// write queues a chunk's rows, together with checkpoint updates that record the snapshot's progress. It returns false
// if the query must be repeated.
func (s *snapshotter) write(ctx context.Context, name string, m *tableState, q *tableQuery, found *chunk) (bool, error) {
	s.merger.mu.Lock() // keeps the stream from queuing changes in between
	defer s.merger.mu.Unlock()
	if !s.unchanged(name, m, q) || !s.merger.merge(found) {
		return false, nil
	}
	var err error
	if found.rel, err = s.flagQueried(ctx, name, found.rel); err != nil {
		return false, err
	}
	progress := func(row []cdc.Cell) patch {
		key := q.resumeKey(row)
		if key != nil && s.streams.ResumeKey(found.rel, key) == nil { // remove a key from before the column's exclusion
			return patch{"tables": patch{name: patch{"after": nil}}}
		}
		return progressPatch(name, key)
	}
	w := s.newRowWriter(s.translator)
	if !q.approximateOrder {
		w.Progress = progress
	}
	for _, row := range found.rows {
		if err = w.AddRow(ctx, found.rel, row); err != nil {
			return false, err
		}
	}
	s.countRows(name, len(found.rows))
	if found.last == nil {
		return true, w.Flush(ctx, nil)
	}
	return true, w.Flush(ctx, progress(found.last))
}

func (f *feed) newRowWriter(to cdc.Translator) *cdc.RowWriter {
	return cdc.NewRowWriter(f.queue, to, f.connector.bounds, &changePos{})
}
