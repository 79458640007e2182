package seglog

import (
	"path/filepath"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Compaction says what Compact leaves of a sealed segment.
type Compaction struct {
	First uint64 // the segment's
	// Generation tells the file from every other of the segment. It grows.
	Generation uint64
	// To is the folder that gets the file, under the segment's name.
	To string
	// Keep gives what is left of an entry's data: what it was given, or new bytes that stay as they are during the call that follows; nothing: the entry
	// reads as an empty one from then on. It sees every entry of the segment, in order.
	Keep func(e Entry) ([]byte, error)
	// Pace, which may be nil, hears of every stretch of bytes that was read, and ends the work with its error.
	Pace func(bytes int) error
}

// Compact writes what is to be left of a sealed segment into another file, which is whole and durable afterwards. The log has changed only
// when Replace has put that in the segment's place. Indexes and terms stay; where nothing is left of an entry, neither is its place in the
// file. errs.NoSpace and others leave nothing behind.
func (l *Log) Compact(c Compaction) (Segment, error) {
	old, err := l.sealedAt(c.First)
	if err != nil {
		return Segment{}, err
	}
	if c.Generation <= old.head.generation {
		return Segment{}, errs.New(errs.Invalid, "seglog: %s is already at generation %d and cannot be compacted to %d", old.name, old.head.generation, c.Generation)
	}
	sp, err := makeSpare(l.o.FS, filepath.Join(c.To, old.name))
	if err != nil {
		return Segment{}, err
	}
	w := &compactor{l: l, c: &c, old: old, tail: l.compacted(old, sp, c.Generation)}
	s, err := w.run()
	if err != nil {
		sp.discard(l.o.FS)
		return Segment{}, err
	}
	return s.describe(), sp.f.Close()
}

func (l *Log) compacted(old *segment, sp *spare, generation uint64) *tail {
	h := old.head
	h.version, h.generation, h.salt, h.maxBatch = compactedVersion, generation, l.o.Salt(), uint32(l.o.MaxBatchEntries)
	t := newTail(newFile(sp.f, sp.path), old.name, h)
	t.size = 0
	return t
}

// Compacted is the last entry of the newest segment that was compacted; 0 without one. Up to there nobody else is given entries: they would be others
// under the same index and term.
func (l *Log) Compacted() uint64 { return l.compactedTo.Load() }

// noteCompacted keeps that for segments that were found or replaced.
func (l *Log) noteCompacted(all ...*segment) {
	for _, s := range all {
		if s.compacted() && s.last > l.compactedTo.Load() {
			l.compactedTo.Store(s.last)
		}
	}
}

func (s *segment) compacted() bool { return s.head.generation > 0 }

// leftOut is what is read in the place of an entry of which nothing is left.
func (s *segment) leftOut(index uint64) Entry {
	return Entry{Index: index, Term: termOf(s.runs, index)}
}

func errLeftOut(index uint64) error {
	return errs.New(errs.Trimmed, "seglog: entry %d was removed by compaction", index)
}

// NextLeft gives the first entry from one on of which something is left, without a look at each before it; Last()+1 when there is none.
func (l *Log) NextLeft(i uint64) (uint64, error) {
	for i <= l.Last() {
		s, _, err := l.hold(i)
		if err != nil {
			return 0, err
		}
		next, err := s.nextLeft(&l.cache, i)
		s.file.done()
		if err != nil || next <= s.last {
			return next, err
		}
		i = next
	}
	return i, nil
}

func (s *segment) nextLeft(c *positions, i uint64) (uint64, error) {
	if !s.compacted() {
		return i, nil
	}
	for ; i <= s.last; i++ {
		if block := (i - s.head.first) / blockEntries; s.foot.sparse && !s.foot.has(block) {
			i = s.head.first + (block+1)*blockEntries - 1
			continue
		}
		if pos, err := s.position(c, i); pos > 0 || err != nil {
			return i, err
		}
	}
	return s.last + 1, nil
}

// leaveOut passes over the entries before one of which nothing is left.
func (t *tail) leaveOut(before uint64) {
	for t.last+1 < before {
		t.last++
		t.pos = append(t.pos, 0)
	}
}

// entriesLeft is entriesOfOne for a segment that was compacted.
func (l *Log) entriesLeft(s *segment, lo, hi, maxBytes uint64, owed bool) (out []Entry, bytes uint64, err error) {
	for ; lo < hi; lo++ {
		e, err := l.entryOf(s, new(window), lo, 0)
		if err != nil {
			return nil, 0, err
		}
		size := uint64(EntryHeader + len(e.Data))
		if bytes+size > maxBytes && (!owed || len(out) > 0) {
			break
		}
		bytes += size
		out = append(out, e)
	}
	return out, bytes, nil
}

// compactBytes is how much is gathered for one batch of a compacted segment.
const compactBytes = 1 << 20

// compactor writes a compacted segment.
type compactor struct {
	l       *Log
	c       *Compaction
	old     *segment
	tail    *tail
	entries []Entry // of the next batch
	room    []byte  // their data
	out     []byte  // batches that are not written yet
}

func (w *compactor) run() (*segment, error) {
	r := w.l.NewReader(entryAhead)
	for i := w.old.head.first; i <= w.old.last; i++ {
		e, err := r.Entry(i)
		if err != nil {
			return nil, err
		}
		size := int(entryBytes(len(e.Data)))
		if e.Data, err = w.c.Keep(e); err != nil {
			return nil, err
		}
		if len(e.Data) > 0 || e.Type != TypeRecords {
			if err := w.add(e); err != nil {
				return nil, err
			}
		}
		if w.c.Pace != nil {
			if err := w.c.Pace(size); err != nil {
				return nil, err
			}
		}
	}
	if err := w.flush(); err != nil {
		return nil, err
	}
	if err := w.write(); err != nil {
		return nil, err
	}
	return w.seal()
}

// add gathers an entry. A batch has neighbours alone.
func (w *compactor) add(e Entry) error {
	n := len(w.entries)
	if n > 0 && (w.entries[n-1].Index+1 != e.Index || n == int(w.tail.head.maxBatch) || len(w.room)+len(e.Data) > compactBytes) {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if cap(w.room) < len(w.room)+len(e.Data) {
		w.room = make([]byte, 0, max(compactBytes, len(e.Data))) // there is nothing in the old one: a batch that would grow it is written before
	}
	at := len(w.room)
	w.room = append(w.room, e.Data...)
	e.Data = w.room[at:len(w.room):len(w.room)]
	w.entries = append(w.entries, e)
	return nil
}

func (w *compactor) flush() error {
	if len(w.entries) == 0 {
		return nil
	}
	t := w.tail
	t.leaveOut(w.entries[0].Index)
	digests := make([]uint32, len(w.entries))
	for i := range w.entries {
		var err error
		if digests[i], err = w.entries[i].digest(t.head.shard); err != nil {
			return err
		}
	}
	// Entries that are left alone make many small batches: they are written together.
	b := t.encode(w.out[len(w.out):], batchEntries, w.entries, digests, 0, 0)
	w.out = append(w.out, b...) // in its place already, if there was room
	t.took(b, batchEntries, w.entries)
	w.entries, w.room = w.entries[:0], w.room[:0]
	if len(w.out) < compactBytes {
		return nil
	}
	return w.write()
}

// write gives the disk what is encoded. All at once in the end would hold up the syncs of appends, and leave the disk idle until then.
func (w *compactor) write() error {
	t, n := w.tail, int64(len(w.out))
	if n == 0 {
		return nil
	}
	if _, err := t.file.f.WriteAt(w.out, t.end-n); err != nil {
		return draftError(t, err)
	}
	w.out = w.out[:0]
	if err := vfs.Push(t.file.f, t.end-n, n); err != nil {
		return draftError(t, err)
	}
	return nil
}

// seal completes the file. Nobody has seen it, so it needs no order of writes.
func (w *compactor) seal() (*segment, error) {
	t := w.tail
	t.leaveOut(w.old.last + 1)
	t.runs, t.used = w.old.runs, w.old.used
	seg := t.view()
	foot := encodeFooter(seg)
	st := seal{footer: t.end, size: t.end + int64(len(foot)), sum: trailerSumOf(foot)}
	t.head.size, t.head.sure = st.size, t.end
	if isSparse(foot) {
		t.head.version = sparseVersion
	}
	page := make([]byte, pageBytes)
	copy(page, t.head.encode())
	copy(page[sealOffset:], st.encode(&t.head))
	if _, err := t.file.f.WriteAt(foot, t.end); err != nil {
		return nil, draftError(t, err)
	}
	if _, err := t.file.f.WriteAt(page, 0); err != nil {
		return nil, draftError(t, err)
	}
	if err := t.file.f.SyncData(); err != nil {
		return nil, draftError(t, err)
	}
	loaded, err := loadFooter(t.file, &t.head, st)
	if err != nil {
		return nil, err
	}
	seg.head, seg.foot = t.head, loaded
	return seg, nil
}
