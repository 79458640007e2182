package shard

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Compaction deletes removed events from this replica's files, one segment at a time and outside the main loop. Readers
// are unaffected, because the events have been hidden since the removal record was applied. A segment file and its
// index table are swapped together while reads are locked out. A crash in between leaves a table whose generation does
// not match the file, and the next start rebuilds it.

// compactDir is the subdirectory of a shard in which a segment is rewritten.
const compactDir = "compact"

// compactionTask describes a segment that is due for compaction, because its file still contains removed events.
type compactionTask struct {
	segment seglog.Segment
	removal uint64             // entry index of the segment's newest removal record; the generation of the new file
	list    *event.RemovalList // the events to drop
}

// nextCompaction returns the oldest segment to compact, or false if there is none. shouldCompact reports whether
// dropping a list of events justifies rewriting the segment.
//
// The removal record must be in a sealed segment on this replica, and with it the events that supersede the removed
// ones. An unsealed entry can still be truncated, which would lose both the old and the new events.
//
// The segment's table must have been ingested, which happens after the segment is sealed. Until then, sealSegment owns
// the table file that compaction overwrites.
func nextCompaction(log *seglog.Log, ix *index.Index, l *removalView, shouldCompact func(seglog.Segment, *event.RemovalList) bool) (compactionTask, bool) {
	if len(l.hidden) == 0 {
		return compactionTask{}, false
	}
	sealed, ingested := log.SealedBefore(0), ix.Newest()
	for i := range l.hidden {
		list := &l.hidden[i]
		removal := l.newestFor(list.Segment)
		if s, ok := log.Segment(list.Segment); ok && s.First <= ingested && removal > s.Generation && removal < sealed && shouldCompact(s, list) {
			return compactionTask{segment: s, removal: removal, list: list}, true
		}
	}
	return compactionTask{}, false
}

// compactor rewrites or replaces sealed segment files and their index tables, one at a time.
type compactor struct {
	log          *seglog.Log
	ix           *index.Index
	fs           vfs.FS
	dir          string
	shard        uint64
	removed      *removalState
	tail         *tailCache
	throttle     func(bytes int) error    // called as bytes are read, to throttle the rewrite; may be nil
	excludeReads func(func() error) error // runs its argument while no read is in progress
}

// run rewrites a segment without the removed events and returns the new segment.
func (c *compactor) run(d compactionTask) (result seglog.Segment, err error) {
	in := filepath.Join(c.dir, compactDir)
	if err := c.fs.MkdirAll(in); err != nil {
		return result, diskError(err, in)
	}
	after := d.segment
	after.Generation = d.removal
	f := &asyncIndexer{tableBuilder: c.newTableBuilder(after.First), segment: after}
	w := &entryRewriter{shard: c.shard, removed: &d.list.Offsets, uncompacted: d.segment.Generation == 0}
	result, err = c.log.Compact(seglog.Compaction{First: after.First, Generation: d.removal, To: in, Throttle: c.throttle, Keep: func(e seglog.Entry) ([]byte, error) {
		left, err := w.keep(e)
		if err == nil {
			err = f.enqueue(e, left)
		}
		return left, err
	}})
	if indexErr := f.wait(); err == nil {
		err = indexErr
	}
	if err == nil && d.segment.Packed { // otherwise an erasure in many segments could fill the disk
		err = seglog.PackInPlace(seglog.Options{FS: c.fs, Dir: in, Shard: c.shard}, result.First, result.Name, c.throttle)
	}
	if err != nil {
		return result, err
	}
	if err := c.swap(result, in, f.claims); err != nil || !d.list.Erase {
		return result, err
	}
	// Delete any copy that was fetched while this replica was behind.
	return result, dropObsoleteFetches(seglog.Options{FS: c.fs, Dir: c.dir, Shard: c.shard})
}

// swap replaces a segment's file with the file of result in the directory in, and switches the index to the matching
// table, which must already be written. Readers see both change at once. claims is the number of claim events in the new
// file.
func (c *compactor) swap(result seglog.Segment, in string, claims uint64) error {
	// A later erasure would not find a claim that leaves the files now, so its hashes must leave the tag tables too.
	losesClaims := false
	err := c.ix.EachTopic(result.First, func(topic []byte, events uint64) {
		losesClaims = losesClaims || (string(topic) == event.Unique && events > claims)
	})
	if err != nil {
		return err
	}
	r, err := c.ix.Verify(result.First, IndexFile(c.dir, result.First))
	if err != nil {
		return err
	}
	c.ix.WaitLoaded()
	before := filepath.Join(in, backupDir)
	defer func() { _ = c.fs.RemoveAll(before) }()
	if err := errors.Join(c.fs.RemoveAll(before), c.fs.MkdirAll(before)); err != nil {
		return diskError(err, before)
	}
	err = c.fs.Link(filepath.Join(c.dir, result.Name), filepath.Join(before, result.Name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a missing file is being repaired
		return diskError(err, before)
	}
	return c.excludeReads(func() error {
		// The tag tables go first, because a crash must not leave them behind.
		if losesClaims || c.removed.load().awaitsErasure(result.First) {
			if err := c.ix.PrepareErasure(result.First); err != nil {
				return diskError(err, c.dir)
			}
		}
		if err := c.log.Replace(result.First, in); err != nil {
			return err
		}
		if err := c.ix.ReplaceTable(r); err != nil {
			return c.undoSwap(result, before, err)
		}
		c.tail.drop(result.Last + 1)
		c.removed.markCompacted(result.First, result.Generation)
		return nil
	})
}

// backupDir holds a hard link to a segment's old file until its index table has been swapped too.
const backupDir = "before"

// undoSwap restores a segment's old file from the directory before, after the index has rejected the new table with the
// error reason, typically for lack of space. It returns reason, or errs.Corrupt if the file cannot be restored.
func (c *compactor) undoSwap(result seglog.Segment, before string, reason error) error {
	if err := c.log.Replace(result.First, before); err != nil {
		return errs.New(errs.Corrupt, "index no longer matches segment %s: updating the index after compaction failed (%w), and so did restoring the old segment file (%v)", result.Name, reason, err).With("file", IndexFile(c.dir, result.First)).With("offset", "0")
	}
	return reason
}

// entryRewriter strips removed events from entries.
type entryRewriter struct {
	shard       uint64
	removed     *event.Offsets // offsets of the events to strip
	uncompacted bool           // never compacted before, so offsets are consecutive
	data        []byte         // the rewritten entry; reused
	commit      []record       // the records of the current commit
	next        uint64         // offset of the next event, valid if uncompacted is set
}

// record is one record of the commit that an entryRewriter is processing.
type record struct {
	kind    event.Kind
	raw     []byte // including the header
	payload []byte
	removed bool // the record is to be dropped
}

// keepsTransaction reports whether the record is a remaining event that needs its transaction's record. A claim does
// not: an entity's last one outlives its erasure, and the record has a hash of the commands.
func (r record) keepsTransaction() bool {
	if r.kind.Base() != event.KindEvent || r.removed {
		return false
	}
	v, err := viewOf(r.payload)
	return err != nil || string(v.Topic) != event.Unique // indexing reports the error
}

// keep returns the data that remains of an entry in the compacted segment, or nil if nothing does. The result is valid
// until the next call.
func (r *entryRewriter) keep(e seglog.Entry) ([]byte, error) {
	if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
		return e.Data, nil
	}
	return r.strip(e)
}

// strip returns an entry's data without the removed events, or nil if all its events are removed.
func (r *entryRewriter) strip(e seglog.Entry) ([]byte, error) {
	p, err := preludeOf(e)
	if err != nil {
		return nil, err
	}
	n := uint64(0)
	for i := range uint64(p.Events) {
		if r.removed.Has(p.FirstOffset + i) {
			n++
		}
	}
	if n == 0 {
		return e.Data, nil
	}
	if n == uint64(p.Events) {
		return nil, nil
	}
	w := seglog.WalkRecords(e.Data)
	w.Next()
	r.data = append(r.data[:0], e.Data[:seglog.RecordHeader+len(w.Payload())]...)
	r.commit, r.next = r.commit[:0], p.FirstOffset
	for w.Next() {
		if err := r.add(&w, e.Data); err != nil {
			return nil, err
		}
		if event.Kind(w.Kind()).EndsCommit() {
			if err := r.endCommit(e.Index); err != nil {
				return nil, err
			}
		}
	}
	return r.data, w.Err()
}

// add adds w's current record to the current commit, and marks it if it is a removed event. data is the entry that w
// iterates over.
func (r *entryRewriter) add(w *seglog.Records, data []byte) error {
	end := int(w.Off()) + seglog.RecordHeader + len(w.Payload())
	rec := record{kind: event.Kind(w.Kind()), raw: data[w.Off():end], payload: w.Payload()}
	if rec.kind.Base() == event.KindEvent {
		offset := r.next
		if !r.uncompacted {
			v, err := viewOf(rec.payload)
			if err != nil {
				return err
			}
			offset = v.Offset
		}
		rec.removed, r.next = r.removed.Has(offset), offset+1
	}
	r.commit = append(r.commit, rec)
	return nil
}

// endCommit writes the remaining records of a commit. A command and its reply are dropped if any of its events is,
// because its outcome can no longer be reproduced. Actions and claims are not part of it. A snapshot is dropped with the
// event at its revision. A transaction loses only its replies while any of its events remains, because a retry must not
// execute it again for the other entities.
func (r *entryRewriter) endCommit(index uint64) (err error) {
	defer func() { r.commit = r.commit[:0] }()
	some, last := false, -1
	for i := range r.commit {
		if rec := &r.commit[i]; rec.removed && !some {
			v, err := viewOf(rec.payload)
			if err != nil {
				return err
			}
			some = !(&event.Append{Topic: v.Topic}).HoldsActions() && string(v.Topic) != event.Unique
		}
	}
	for i := range r.commit {
		rec := &r.commit[i]
		switch rec.kind.Base() {
		case event.KindCommand, event.KindReply:
			rec.removed = some
		case event.KindTransaction:
			rec.removed = !slices.ContainsFunc(r.commit, record.keepsTransaction)
		case event.KindState:
			if rec.removed, err = r.isSnapshotRemoved(rec); err != nil {
				return err
			}
		}
		if !rec.removed {
			last = i
		}
	}
	for i := range r.commit {
		switch rec := &r.commit[i]; {
		case rec.removed:
		case some && rec.kind == event.KindTransaction:
			tx, err := event.DecodeTransaction(rec.payload)
			if err != nil {
				return err
			}
			tx.DropReplies()
			r.data = seglog.AppendRecord(r.data, r.shard, index, byte(rec.kind), event.AppendTransaction(nil, &tx))
		case i == last && !rec.kind.EndsCommit():
			r.data = seglog.AppendRecord(r.data, r.shard, index, byte(rec.kind|event.EndOfCommit), rec.payload)
		default:
			r.data = append(r.data, rec.raw...)
		}
	}
	return nil
}

// isSnapshotRemoved reports whether a snapshot record must be dropped, because the event at its revision is removed.
func (r *entryRewriter) isSnapshotRemoved(state *record) (bool, error) {
	c, err := event.DecodeSnapshot(state.payload)
	if err != nil {
		return false, err
	}
	for i := range r.commit {
		e := &r.commit[i]
		if !e.removed || e.kind.Base() != event.KindEvent {
			continue
		}
		v, err := viewOf(e.payload)
		if err != nil {
			return false, err
		}
		if v.Revision == c.Revision && bytes.Equal(v.Topic, c.Topic) && bytes.Equal(v.Key, c.Key) {
			return true, nil
		}
	}
	return false, nil
}

// canDeleteTrimmed reports whether the files of trimmed segments at the start of the log can be deleted. The removal
// record must be in a sealed segment, so that any replica that copies the log receives it, unless full reports that the
// disk is full. Leftovers from an interrupted deletion can always be deleted.
func canDeleteTrimmed(log *seglog.Log, l *removalView, full bool) bool {
	return l.Entry > 0 && (l.Entry <= log.First() || l.since < log.SealedBefore(0) || full)
}

// deleteTrimmed deletes the segment files that precede the entry index before, along with their index table files, and
// releases their space in the index. excludeReads must run its argument while no read is in progress.
func deleteTrimmed(log *seglog.Log, ix *index.Index, dir string, before uint64, excludeReads func(func() error) error) error {
	if err := log.Trim(before); err != nil {
		return err
	}
	tables := ix.FS()
	names, err := tables.List(dir)
	if err != nil {
		return diskError(err, dir)
	}
	for _, name := range names {
		number, is := strings.CutSuffix(name, tableExt)
		if first, ok := seglog.ParseName(number + segmentExt(name)); !is || !ok || first >= before {
			continue
		}
		if err := tables.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return diskError(err, dir)
		}
	}
	ix.WaitLoaded()
	return excludeReads(ix.Free)
}
