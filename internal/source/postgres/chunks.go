package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// The first chunk is small because the row size is unknown. Later chunks grow until they reach maxChunkRows or
// chunkBytes.
const (
	initialChunkRows = 100
	maxChunkRows     = 10_000
	chunkBytes       = 4 << 20
)

// read takes the snapshot of a table with a key, chunk by chunk.
func (s *snapshotter) read(ctx context.Context, t *table) error {
	after, limit := cursorOf(s.resumeKey(t), nil), initialChunkRows
	for {
		if err := s.awaitFence(ctx); err != nil {
			return err
		}
		found, size, err := s.chunk(ctx, t, keyRange{after: after, limit: limit})
		if unsendable(err) {
			if _, err := s.sql.run(ctx, "rollback"); err != nil {
				return err
			}
			if limit /= 2; limit > 0 {
				continue
			}
			found, err = s.unsendableRowChunk(ctx, t, after, err)
		}
		if err != nil {
			return err
		}
		count, last := len(found.rows), found.last
		if written, err := s.submit(ctx, found); err != nil {
			return err
		} else if !written {
			continue
		}
		if last == nil {
			return nil
		}
		after, limit = last, min(4*max(limit, 1), maxChunkRows, max(1, chunkBytes*count/max(size, 1)))
	}
}

// andConditions returns the conjunction of two SQL conditions, either of which may be empty.
func andConditions(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return "(" + a + ") and (" + b + ")"
}

// chunk reads a range of a table under its current layout.
func (s *snapshotter) chunk(ctx context.Context, t *table, r keyRange) (found *chunk, size int, err error) {
	l, seen, version, err := s.lockLayout(ctx, s.sql, t)
	if err != nil {
		return nil, 0, err
	}
	found = &chunk{table: t, rel: l.rel, version: version, seen: seen, keys: l.key.indexes(l.rel)}
	found.rows = make([][]Cell, 0, r.limit)
	result, err := r.query(ctx, s.sql, t, l.rel, l.where)
	if err != nil {
		return nil, 0, err
	}
	size, cut, err := s.collectRows(ctx, result, found)
	if err != nil {
		return nil, 0, err
	}
	var stored []string
	for i, row := range found.rows {
		found.rows[i], stored = row[:len(l.rel.Columns)], stored[:0]
		for _, cell := range row[len(l.rel.Columns):] {
			stored = append(stored, string(cell.Text))
			found.lossy = found.lossy || cell.Kind == cdc.Text
		}
	}
	if len(found.rows) == r.limit || cut {
		found.lastKey = keyTexts(found.rows[len(found.rows)-1], found.keys)
		found.last = cursorOf(found.lastKey, stored)
	}
	if _, err = s.sql.run(ctx, "rollback"); err != nil {
		return nil, 0, err
	}
	return found, size, s.states.cover(ctx, s.sql, l.rel)
}

// unsendable reports whether the server failed to send a row because a value is too large or cannot be converted to
// UTF-8.
func unsendable(err error) bool {
	return slices.Contains([]string{"XX000", "54000", "22P05", "22021"}, sqlState(err))
}

// unsendableRowChunk handles a row that the server failed to send, for example because a value is too large. reason is
// the server's error, and after is the key of the preceding row. It returns a one-row chunk with only the row's key and
// the reason, so that the snapshot can report the row and continue.
func (s *snapshotter) unsendableRowChunk(ctx context.Context, t *table, after cursor, reason error) (*chunk, error) {
	found, _, err := s.chunk(ctx, t, keyRange{after: after, limit: 1, keyOnly: true})
	if err == nil {
		found.unsendableReason = "the database cannot send the row: " + s.connector.secrets.Redact(reason.Error())
	}
	return found, err
}

// collectRows stores the rows of a query result in found. If the rows are much larger than expected, it cancels the
// query and reports the chunk as cut short.
func (s *snapshotter) collectRows(ctx context.Context, result *pgconn.ResultReader, found *chunk) (size int, cut bool, err error) {
	var kept cdc.Arena
	for !cut && result.NextRow() {
		row, n := kept.Row(result.Values())
		found.rows, size = append(found.rows, row), size+n
		cut = size > 2*chunkBytes
	}
	if cut {
		if err := s.sql.CancelRequest(ctx); err != nil {
			return 0, false, err
		}
	}
	if _, err = result.Close(); cut && sqlState(err) == cancelled {
		err = nil
	}
	return size, cut, err
}

// cancelled is the SQLSTATE of a query that was canceled on request.
const cancelled = "57014"

// keyTexts returns the text of a row's key columns, whose indexes are keys.
func keyTexts(row []Cell, keys []int) []string {
	texts := make([]string, len(keys))
	for i, k := range keys {
		texts[i] = string(row[k].Text)
	}
	return texts
}

// write queues a chunk's rows, together with checkpoint updates that record the snapshot's progress.
func (s *snapshotter) write(ctx context.Context, found *chunk) (err error) {
	// Exclusions are applied only now, when the stream has shown every name that the columns had before the query.
	if found.rel, err = s.excluded.markExcluded(ctx, found.rel, attnumsOf(found.rel)); err != nil {
		return err
	}
	progress := func(key []string) patch {
		if key = s.streams.ResumeKey(found.rel, key); key != nil && found.lossy {
			return patch{} // the previous key remains
		}
		return patch{"tables": patch{found.table.String(): patch{"after": key}}}
	}
	w, change := s.newRowWriter(s.translator), &Change{Op: opRead, Relation: found.rel, Refused: found.unsendableReason}
	w.Progress = func(row []Cell) patch { return progress(keyTexts(row, found.keys)) }
	for _, change.New = range found.rows {
		if err := w.Add(ctx, change); err != nil {
			return err
		}
	}
	s.countRows(found.table, len(found.rows))
	if found.last != nil {
		return w.Flush(ctx, progress(found.lastKey))
	}
	if len(found.rows) > 0 {
		if err := w.Flush(ctx, w.Progress(change.New)); err != nil {
			return err
		}
	}
	if err := s.deleteMissing(ctx, found.table, found.rel); err != nil {
		return err
	}
	_, err = s.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: snapshotDone(found.table).Bytes()}, 0)
	return err
}

func (f *feed) newRowWriter(to translator) *cdc.RowWriter {
	return cdc.NewRowWriter(f.queue, to, f.connector.bounds, &changePos{lsn: f.checkpoint.At})
}
