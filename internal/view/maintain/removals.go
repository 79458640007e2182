package maintain

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// Removal records list offsets, and the removed events can no longer be read. Each table therefore stores the offset and key
// of every event that has affected it, its sources. They are packed into chunks, so that they add one row to a transaction,
// not one to each event. A chunk's ID is its shard and an offset that none of its sources exceeds.

const (
	chunkBytes = 1900 // two chunks fit in a page
	// chunksPerCommit and streamsPerCommit limit the transactions that apply removals.
	chunksPerCommit  = 8
	streamsPerCommit = 256
	offsetBits       = 48
	// maxRemovalDelay limits how long other work can keep a table from applying further removals.
	maxRemovalDelay = 2 * time.Second
)

func chunkID(shard uint32, offset uint64) uint64 { return uint64(shard)<<offsetBits | offset }

// chunk is a sequence of sources. Each is encoded as the distance from the previous offset, a flag for a tombstone, and the
// key.
type chunk struct {
	data []byte
	last uint64
}

func (k *chunk) add(c *rowmap.Change) {
	head := (c.Offset - k.last) << 1
	if c.Tombstone {
		head |= 1
	}
	k.data = append(binary.AppendUvarint(binary.AppendUvarint(k.data, head), uint64(len(c.Key))), c.Key...)
	k.last = c.Offset
}

// decodeChunk appends the sources of a chunk.
func decodeChunk(sources []rowmap.Change, data []byte) ([]rowmap.Change, error) {
	for offset := uint64(0); len(data) > 0; {
		head, n := binary.Uvarint(data)
		size, m := binary.Uvarint(data[max(n, 0):])
		if n <= 0 || m <= 0 || size > uint64(len(data)-n-m) {
			return nil, fmt.Errorf("%w: a list of events is malformed", sqlite.ErrCorrupt)
		}
		offset, data = offset+head>>1, data[n+m:]
		sources = append(sources, rowmap.Change{Key: string(data[:size]), Offset: offset, Tombstone: head&1 != 0})
		data = data[size:]
	}
	return sources, nil
}

// addSources records the events of changes.
func addSources(db *dbfile.Conn, t *tables.Table, shard uint32, changes []rowmap.Change) error {
	insert := "insert into " + t.InternalName(" sources") + " values (?, ?)"
	var k chunk
	for i := range changes {
		if k.add(&changes[i]); len(k.data) >= chunkBytes || i == len(changes)-1 {
			if err := db.Exec(insert, chunkID(shard, k.last), k.data); err != nil {
				return err
			}
			k = chunk{data: k.data[:0]}
		}
	}
	return nil
}

// applyRemovals finds the streams that the new removal records affect, and marks them for recomputation.
func (r *runner) applyRemovals(ctx context.Context, m member, end feed.Mark) (err error) {
	backlog := feed.Backlog{UpTo: m.Removal, Required: end.Removal}
	if m.Offset == 0 { // the table has read nothing that could be removed
		backlog.UpTo = end.Removal
	}
	for !backlog.IsComplete() {
		if backlog, err = r.o.Feed.Backlog(ctx, r.shard, backlog.UpTo, backlog.Required); err != nil {
			return err
		}
		check := r.newExpiryCheck(m, backlog.UpTo)
		if err := r.removeSources(ctx, check, offsetsBefore(backlog.Before)); err != nil {
			return err
		}
		for _, segment := range slices.Sorted(maps.Keys(backlog.Lists)) {
			if err := r.removeSources(ctx, check, backlog.Lists[segment]); err != nil {
				return err
			}
		}
	}
	l := m.lane
	l.Stall.Advance()
	l.removalsApplied = time.Now()
	r.isBatchDue = true
	return r.commit(&tables.Update{Table: m.Table, Advance: func(c *tables.Cursor) {
		if c.Removal = backlog.UpTo; !c.Dirty {
			c.Purged = backlog.UpTo
		}
	}})
}

// hasDueRemovals reports whether a table must apply removals next. New ones wait for one batch of events and for the
// queries that began before them, which a series of erasures would otherwise delay until it ends.
//
// During 100 erasures in a row, the table would otherwise never advance, and lookups of unrelated rows would time out.
func (r *runner) hasDueRemovals(m member, end feed.Mark) bool {
	if m.Removal >= end.Removal {
		return false
	}
	isOverdue := time.Since(m.lane.removalsApplied) > maxRemovalDelay
	if isOverdue || m.Removal < m.Required {
		return true
	}
	return !r.isBatchDue && !r.scheduler.hasEarlierQuery(m, r.shard)
}

// newestRemoval returns the newest removal record that may have hidden events from the runner's reads so far.
func (r *runner) newestRemoval(ctx context.Context) (uint64, error) {
	newest, err := r.replicas.NewestRemoval(ctx)
	return max(newest, r.mark.Removal), err
}

// requiredRemoval returns Cursor.Required for the batch that has just been read. If a pending removal has hidden events of
// that batch, the table lacks them but still has the earlier ones, which is a state that the log never had.
//
// Suppose that the table has read revision 1, and one removal erases revisions 1 and 2. If it reads revision 3 before
// it applies the removal, it has 1 and 3. The log only ever went from 1, 2, 3 to 3.
func (r *runner) requiredRemoval(ctx context.Context, m member, newest uint64) uint64 {
	if m.Removal >= newest {
		return 0
	}
	removal, reached, err := r.o.Feed.Removals(ctx, r.shard, newest-1)
	isUnknown := err != nil || reached < newest
	hidesUnread := func(t event.TopicRemoval) bool { return t.Topic == m.Plan.Topic && t.Offset > m.Offset }
	if isUnknown || slices.ContainsFunc(removal.Topics, hidesUnread) {
		return newest
	}
	return 0
}

// offsetSet is a set of removed offsets; see event.Offsets.
type offsetSet interface {
	Has(offset uint64) bool
	After(offset uint64) (next uint64, found bool)
}

// offsetsBefore is the set of all offsets below its value.
type offsetsBefore uint64

func (end offsetsBefore) Has(offset uint64) bool             { return offset < uint64(end) }
func (end offsetsBefore) After(offset uint64) (uint64, bool) { return offset + 1, end.Has(offset + 1) }

// removeSources removes the sources that are in a set. It skips the chunks between them.
func (r *runner) removeSources(ctx context.Context, check *expiryCheck, offsets offsetSet) error {
	m := check.m
	var sources []rowmap.Change
	for examined := uint64(0); ; {
		first, found := offsets.After(examined)
		if !found || first > m.Offset {
			return nil
		}
		chunks, err := r.readChunks(m.Table, first)
		if err != nil || len(chunks) == 0 {
			return err
		}
		var removed []rowmap.Change
		rest := map[uint64][]byte{}
		for _, stored := range chunks {
			sources, err = decodeChunk(sources[:0], stored.data)
			if err != nil {
				r.writer.File.NoteError(err)
				return err
			}
			examined = stored.last
			var kept chunk
			before := len(removed)
			for i := range sources {
				if c := &sources[i]; offsets.Has(c.Offset) {
					removed = append(removed, *c)
				} else {
					kept.add(c)
				}
			}
			if len(removed) > before {
				rest[chunkID(r.shard, stored.last)] = kept.data
			}
		}
		if len(removed) == 0 {
			continue
		}
		removed = slices.DeleteFunc(removed, func(c rowmap.Change) bool { return check.isSuperseded(ctx, &c) })
		write := func(db *dbfile.Conn) error { return invalidate(db, m.Table, r.shard, rest, removed) }
		u := &tables.Update{Table: m.Table, Write: write, Removes: true}
		if len(removed) > 0 {
			u.Advance = setDirty
		}
		if err := r.commit(u); err != nil {
			return err
		}
		m.lane.Stall.Advance()
	}
}

func setDirty(c *tables.Cursor) { c.Dirty = true }

// readChunks returns the next chunks that may have sources at or after an offset.
func (r *runner) readChunks(t *tables.Table, first uint64) (chunks []chunk, err error) {
	sql := "select id, events from " + t.InternalName(" sources") + " where id between ? and ? order by id limit ?"
	err = r.writer.Query(t, sql, func(row *sqlite.Stmt) error {
		chunks = append(chunks, chunk{last: uint64(row.Column(0).Int()) - chunkID(r.shard, 0), data: []byte(row.Column(1).Text())})
		return nil
	}, chunkID(r.shard, first), chunkID(r.shard+1, 0)-1, chunksPerCommit)
	return chunks, err
}

// invalidate replaces chunks with what is left of them, and marks the streams of the removed sources as dirty. If the table
// has one row per event, deleting that row suffices, unless the event had deleted others.
func invalidate(db *dbfile.Conn, t *tables.Table, shard uint32, rest map[uint64][]byte, removed []rowmap.Change) (err error) {
	sources := t.InternalName(" sources")
	for id, data := range rest {
		if len(data) == 0 {
			err = db.Exec("delete from "+sources+" where id = ?", id)
		} else {
			err = db.Exec("update "+sources+" set events = ? where id = ?", data, id)
		}
		if err != nil {
			return err
		}
	}
	deleteRow := "delete from " + t.Names.Rows + ` where key = ? and "offset" = ?`
	for _, c := range removed {
		// The erasure of a tombstone restores the rows of the events before it, so the stream is recomputed. A history
		// has no index for single events, so deleting each of their versions would read the whole stream.
		if t.Plan.PerEvent && !c.Tombstone && !t.KeepsHistory {
			err = db.Exec(deleteRow, c.Key, c.Offset)
		} else {
			err = markDirty(db, t, shard, c.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func markDirty(db *dbfile.Conn, t *tables.Table, shard uint32, key string) error {
	return db.Exec("insert or ignore into "+t.InternalName(" dirty")+" values (?, ?)", int64(shard), key)
}

func markClean(db *dbfile.Conn, t *tables.Table, shard uint32, keys []string) error {
	for _, key := range keys {
		if err := db.Exec("delete from "+t.InternalName(" dirty")+" where shard = ? and key = ?", int64(shard), key); err != nil {
			return err
		}
	}
	return nil
}

// dirtyStreams returns the keys of the first dirty streams at or after a key.
func (r *runner) dirtyStreams(t *tables.Table, from string, limit int) (keys []string, err error) {
	sql := "select key from " + t.InternalName(" dirty") + " where shard = ? and key >= ? order by key limit ?"
	err = r.writer.Query(t, sql, func(row *sqlite.Stmt) error {
		keys = append(keys, row.Column(0).Text())
		return nil
	}, int64(r.shard), from, limit)
	return keys, err
}

// recompute computes some dirty streams again from their retained events. If that fails, it deletes the rows of all dirty
// streams, so that an erasure depends on neither a handler nor free disk space.
func (r *runner) recompute(ctx context.Context, m member) error {
	keys, err := r.dirtyStreams(m.Table, "", min(r.limit, streamsPerCommit))
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		return r.saveCursor(m.Table, func(c *tables.Cursor) { c.Dirty, c.Purged = false, c.Removal })
	}
	if err = r.recomputeStreams(ctx, m, keys); err == nil {
		r.limit = min(2*r.limit, maxBatchEvents)
	}
	if err == nil || errors.Is(err, tables.ErrBatchTooLarge) || m.Purged == m.Removal || ctx.Err() != nil {
		return err
	}
	return errors.Join(err, r.purgeDirtyStreams(m.Table))
}

// purgeDirtyStreams deletes the rows and versions of all dirty streams, which stay dirty.
func (r *runner) purgeDirtyStreams(t *tables.Table) error {
	for from := ""; ; {
		keys, err := r.dirtyStreams(t, from, streamsPerCommit)
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return r.saveCursor(t, func(c *tables.Cursor) { c.Purged = c.Removal })
		}
		changes := purgesOf(keys)
		if _, err := r.shrinkLongStreams(t, changes); err != nil {
			return err
		}
		write := func(db *dbfile.Conn) error { return t.WriteChanges(db, r.shard, changes, nil) }
		if err := r.commit(&tables.Update{Table: t, Write: write, Removes: true}); err != nil {
			return err
		}
		from = keys[len(keys)-1] + "\x00"
	}
}

// purgesOf returns the changes that delete the rows and versions of streams.
func purgesOf(keys []string) (changes []rowmap.Change) {
	for _, key := range keys {
		changes = append(changes, rowmap.Change{Key: key, Clear: true, Purge: true})
	}
	return changes
}

// recomputeStreams replaces the rows of dirty streams. A long stream takes several transactions.
func (r *runner) recomputeStreams(ctx context.Context, m member, keys []string) error {
	changes := purgesOf(keys)
	onlyNewest := m.Plan.WithState && !m.KeepsHistory
	// A state replaces its own rows, so it need not wait for space. Otherwise, the compaction that frees a full disk
	// would fail here, and recompute would delete the rows of all compacted entities.
	needsSpace := !onlyNewest || !m.Built
	var b batch
	flush := func(done []string) error {
		records := make([]*rowmap.Record, 0, len(b.records))
		for i := range b.records {
			if b.records[i].Offset <= m.Offset {
				records = append(records, &b.records[i])
			}
		}
		budget := math.MaxInt
		if len(keys) > 1 {
			budget = maxBatchBytes
		}
		mapped := rowmap.NewMapper(m.Plan)
		mapped.AssumeCleared(changes)
		more, err := r.mapRecords(ctx, m, mapped, records, budget)
		if err == nil && len(more) > 0 && needsSpace {
			err = r.o.CheckSpace()
		}
		if err != nil {
			return err
		}
		all := append(changes, more...)
		if _, err := r.shrinkLongStreams(m.Table, all); err != nil {
			return err
		}
		changes, b, mapped.Unmatched = nil, batch{}, 0 // the events were counted when they were first read
		// Retried streams are not dirty yet. A history of 5,000 events takes several transactions, and a query between
		// them would see only its first versions.
		interrupts := done == nil && !m.Dirty
		advance := func(c *tables.Cursor) { c.Dirty = c.Dirty || interrupts }
		write := func(db *dbfile.Conn) error {
			err := m.WriteChanges(db, r.shard, all, nil)
			for i := 0; interrupts && i < len(keys) && err == nil; i++ {
				err = markDirty(db, m.Table, r.shard, keys[i])
			}
			if err != nil {
				return err
			}
			return markClean(db, m.Table, r.shard, done)
		}
		return r.commit(&tables.Update{Table: m.Table, Write: write, Advance: advance, Mapped: mapped, Removes: true})
	}
	for _, key := range keys {
		spec := event.ReadSpec{
			Scope: event.ScopeStream, Topic: []byte(m.Plan.Topic), Key: []byte(key), From: event.Point{Kind: event.Start},
		}
		if onlyNewest {
			spec.From, spec.Backwards, spec.Limit = r.point(m.Cursor), true, 1
		}
		for next, err := range logscan.Batches(ctx, r.readerSince(m.Removal), spec) {
			if err != nil {
				return err
			}
			if err := b.add(next.Events); err != nil {
				return err
			}
			if len(b.records) >= busyBatchEvents || b.bytes >= maxBatchBytes {
				if err := flush(nil); err != nil {
					return err
				}
			}
			if !onlyNewest && next.Position.Offset >= m.Offset {
				break
			}
		}
	}
	return flush(keys)
}
