package postgres

import (
	"context"
	"math"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// A table without a key cannot be read in chunks, because its rows cannot be matched with streamed changes. It is read
// in one transaction while the stream is paused at a watermark. That transaction sees everything that was streamed
// before, and the stream afterwards skips the changes of the transactions that it has seen too.

// readKeyless takes the snapshot of a table without a key.
func (s *snapshotter) readKeyless(ctx context.Context, t *table) error {
	for {
		if err := s.awaitFence(ctx); err != nil {
			return err
		}
		now, err := currentSnapshot(ctx, s.sql)
		if err != nil {
			return err
		}
		if written, err := s.submit(ctx, &chunk{table: t, rel: &Relation{ID: parseNumber(t.oid)}, seen: now}); written || err != nil {
			return err
		}
	}
}

// writeKeyless reads a table without a key at its watermark, and queues a truncation followed by its rows. streamed
// lists the transactions that have changed the table and may not be visible yet.
func (s *snapshotter) writeKeyless(ctx context.Context, t *table, streamed []uint32) error {
	s.keylessSnapshotRunning.Store(true)
	defer s.keylessSnapshotRunning.Store(false)
	sql := s.feed.sql
	if err := s.awaitVisible(ctx, streamed...); err != nil {
		return err
	}
	known, err := s.tableStream(ctx, t)
	if err != nil {
		return err
	}
	l, seen, _, err := s.lockLayout(ctx, sql, t)
	if err != nil {
		return err
	}
	rel, err := s.excluded.markExcluded(ctx, l.rel, attnumsOf(l.rel))
	if err != nil {
		return err
	}
	w := s.newRowWriter(s.translator)
	if err := w.Add(ctx, &Change{Op: opTruncate, Relation: rel}); err != nil {
		return err
	}
	count, err := s.queueRows(ctx, t, selectSQL(rel, t, l.where, false), rel, w)
	if err != nil {
		return err
	}
	b := source.Batch{Events: w.Pending}
	if count == 0 && known == nil && s.streams.Written != nil {
		b.Events = nil
	}
	end, err := sql.run(ctx, "rollback; select pg_current_wal_insert_lsn()")
	if err != nil {
		return err
	}
	if err = s.states.cover(ctx, sql, rel); err != nil {
		return err
	}
	read := keylessRead{seen: seen}
	if err = read.until.UnmarshalText([]byte(end[0][0])); err != nil {
		return err
	}
	s.keylessReads[rel.ID] = read
	done := snapshotDone(t)
	done["snapshots"] = patch{t.String(): patch{"seen": seen.String(), "until": read.until}}
	b.ForceCheckpoint, b.Patch = true, done.Bytes()
	_, err = s.queue.Put(ctx, b, 0)
	return err
}

// keylessRead identifies the changes that the snapshot of a table without a key contains.
type keylessRead struct {
	seen  snapshot
	until LSN // all seen transactions committed before this position, which guards against wraparound of their IDs
}

// loadKeylessReads returns the snapshots in the checkpoint that the stream has not passed yet, by table OID.
func (f *feed) loadKeylessReads() map[uint32]keylessRead {
	reads := map[uint32]keylessRead{}
	for _, t := range f.tables {
		if last := f.checkpoint.Snapshots[t.String()]; last != nil && last.Until > f.checkpoint.At {
			if seen, err := readSnapshot(last.Seen); err == nil {
				reads[parseNumber(t.oid)] = keylessRead{seen, last.Until}
			}
		}
	}
	return reads
}

// alreadyRead reports whether the snapshot of a table without a key contains the table's change at the given position.
func (s *snapshotter) alreadyRead(table uint32, at changePos) bool {
	read, found := s.keylessReads[table]
	if found && at.lsn >= read.until {
		delete(s.keylessReads, table)
		return false
	}
	return found && read.seen.sees(at.xid)
}

// tableStream returns the stream that holds a table's rows while it has no key, or nil if the log has none.
func (s *snapshotter) tableStream(ctx context.Context, t *table) (*source.Stream, error) {
	if s.streams.Events == nil || s.streams.Written == nil {
		return nil, nil
	}
	if !t.keyed() { // the stream may consist of queued events
		if err := s.streams.Flush(ctx); err != nil {
			return nil, err
		}
	}
	at := s.streams.Events.Dropped(t.schema, t.name)
	key := strings.TrimSuffix(at.KeyPrefix, "/")
	for found, err := range s.streams.Written.Streams(ctx, at.Topic, key, math.MaxUint64) {
		if err != nil || found.Key != key { // the stream would be the first
			return nil, err
		}
		return &found, nil
	}
	return nil, nil
}

// truncateKeyless removes the rows that a table had before it got its key. Its snapshot must follow.
func (s *snapshotter) truncateKeyless(ctx context.Context, t *table, rel *Relation) error {
	found, err := s.tableStream(ctx, t)
	if err != nil || found == nil || found.Type == tabledef.TableTruncated {
		return err
	}
	if found.Type == tabledef.ChangeRefused && !s.checkpoint.Tables[t.String()].Fingerprint.Unkeyed {
		return nil // a table with a key uses this stream for the refused rows whose key is unknown
	}
	events := s.translator.Append(nil, &Change{Op: opTruncate, Relation: rel}, &changePos{lsn: s.checkpoint.At})
	events[0].Table = nil // the stream may not have reached the key yet
	_, err = s.queue.Put(ctx, source.Batch{Events: events}, 0)
	return err
}
