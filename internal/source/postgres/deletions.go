package postgres

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/source"
)

// backlogWatermark is the number of the watermark that marks the end of the backlog. Chunks are numbered from 1.
const backlogWatermark = 0

// hasBacklog reports whether the stream may still deliver changes from before the current round, whose rows may have to
// be deleted at the end of a snapshot.
func (s *snapshotter) hasBacklog() bool {
	r := s.currentRound()
	return len(r.tables) > 0 && (r.repeated || s.checkpoint.At < s.server.end) && s.streams.Written != nil
}

// awaitBacklog waits until the stream has written its backlog and recorded the start offsets. A migration may have
// removed the rows of those changes, so their events must not count as evidence that the rows exist. It must be called
// before the fence is set, so that the queries see all transactions whose events precede the offsets.
func (s *snapshotter) awaitBacklog(ctx context.Context) error {
	if !s.hasBacklog() {
		return nil
	}
	_, err := s.awaitWatermark(ctx, backlogWatermark)
	return err
}

// recordStartOffsets records the log's end offset for each table whose snapshot is about to start and that already has
// rows in the log. Every row that exists upstream gets an event after that offset, from the snapshot or from the
// stream.
func (s *snapshotter) recordStartOffsets(ctx context.Context) error {
	began := patch{}
	r := s.currentRound()
	for _, t := range r.tables {
		l := s.catalog.entry(t.tableName()).layout
		if s.resumeKey(t) != nil {
			continue
		}
		if l == nil || !slices.Equal(l.key, t.key) {
			return errAltered(t)
		}
		if !r.repeated {
			if err := s.deleteFormerKeys(ctx, t, l.rel); err != nil {
				return err
			}
		}
		if known, err := s.streams.HasRows(ctx, l.rel); err != nil {
			return err
		} else if known {
			began[t.String()] = nil
		}
	}
	if len(began) == 0 {
		return nil
	}
	if err := s.streams.Flush(ctx); err != nil {
		return err
	}
	end, err := s.connector.written.End(ctx)
	if err != nil {
		return err
	}
	if s.checkpoint.SnapshotStarts == nil {
		s.checkpoint.SnapshotStarts = map[string]uint64{}
	}
	for name := range began {
		began[name], s.checkpoint.SnapshotStarts[name] = end, end
	}
	_, err = s.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: patch{"began": began}.Bytes()}, 0)
	return err
}

// deleteFormerKeys deletes the rows that a table had under an earlier key or without one. The snapshot cannot replace
// them.
func (s *snapshotter) deleteFormerKeys(ctx context.Context, t *table, rel *Relation) error {
	if s.streams.Events == nil || s.streams.Written == nil {
		return nil
	}
	if t.keyed() {
		if err := s.truncateKeyless(ctx, t, rel); err != nil {
			return err
		}
	}
	for _, key := range slices.Backward(s.states.state(t.String()).Fingerprint.FormerKeys) {
		former := &Relation{Schema: rel.Schema, Table: rel.Table}
		for _, entry := range key {
			typ, err := s.types.resolve(ctx, s.feed.sql, parseNumber(splitColumnEntry(entry)[2]))
			if err != nil {
				return err
			}
			former.Columns = append(former.Columns, Column{Name: splitColumnEntry(entry)[4], Type: typ.base, Element: typ.element, Key: true})
		}
		if err := s.streams.DeleteFormer(ctx, former, rel, s.translator, &changePos{lsn: s.checkpoint.At}); err != nil {
			return err
		}
		if err := s.streams.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// deleteMissing runs at the end of a table's snapshot. It deletes the rows that are in the log but no longer in the
// table, because they were deleted while the source was not capturing.
func (s *snapshotter) deleteMissing(ctx context.Context, t *table, rel *Relation) error {
	began := s.checkpoint.SnapshotStarts[t.String()]
	if began == 0 || s.streams.Keyed(rel) == nil {
		return nil
	}
	if err := s.streams.Flush(ctx); err != nil {
		return err
	}
	// A table that is polled, or that is dropped and recreated under a pattern, is expected to lose rows without
	// streamed deletions.
	if !s.currentRound().repeated && (s.checkpoint.Guarded || !t.matched && !s.isPolled(t)) && s.checkpoint.Resume != resumeAccept {
		query := func(sql string) ([][]string, error) { return s.feed.sql.query(ctx, sql) }
		if err := s.streams.CheckMassDeletion(ctx, rel, began, t.quoted(), query); err != nil {
			return err
		}
	}
	return s.streams.DeleteStale(ctx, rel, began, s.translator, &changePos{lsn: s.checkpoint.At})
}
