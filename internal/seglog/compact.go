package seglog

import (
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// Compaction describes how Compact rewrites a sealed segment.
type Compaction struct {
	First uint64 // first index of the segment
	// Generation distinguishes the new file from other versions of the segment. It must increase.
	Generation uint64
	// To is the directory in which the file is created, under the segment's name.
	To string
	// Keep is called for every entry in order and returns the data to retain: either e.Data, or new bytes that remain
	// valid until the next call returns. If it returns no data, the entry reads as empty from then on.
	Keep func(e Entry) ([]byte, error)
	// Throttle, if not nil, is called with the number of bytes read. An error aborts the compaction.
	Throttle func(bytes int) error
}

// Compact writes the retained data of a sealed segment to a new, durable file. The log is unchanged until Replace
// installs that file. Indexes and terms are preserved, and an entry with no retained data takes no space. On any error,
// including errs.NoSpace, the new file is removed.
func (l *Log) Compact(c Compaction) (Segment, error) {
	old, err := l.sealedAt(c.First)
	if err != nil {
		return Segment{}, err
	}
	if c.Generation <= old.head.generation {
		return Segment{}, errs.New(errs.Invalid, "seglog: internal error: cannot compact %s: its compaction generation must increase, but is %d and would become %d", old.name, old.head.generation, c.Generation)
	}
	sp, err := makeSpare(l.o.FS, filepath.Join(c.To, old.name))
	if err != nil {
		return Segment{}, err
	}
	w := &compactor{l: l, c: &c, old: old, tail: l.compactionTail(old, sp, c.Generation)}
	s, err := w.run()
	if err != nil {
		sp.discard(l.o.FS)
		return Segment{}, err
	}
	return s.describe(), sp.f.Close()
}

// compactionTail returns the write state for the compacted copy of old, which is written to the file sp with the given
// generation.
func (l *Log) compactionTail(old *segment, sp *spare, generation uint64) *tail {
	h := old.head
	h.version, h.generation, h.salt, h.maxBatch = compactedVersion, generation, l.o.Salt(), uint32(l.o.MaxBatchEntries)
	t := newTail(newFile(sp.f, sp.path), old.name, h)
	t.size = 0
	return t
}

// compacted reports whether compaction has rewritten the segment.
func (s *segment) compacted() bool { return s.head.generation > 0 }

// removedEntry returns the empty entry that is read in place of one that compaction removed.
func (s *segment) removedEntry(index uint64) Entry {
	return Entry{Index: index, Term: termOf(s.runs, index)}
}

// errRemoved returns the error for reading a record of an entry that compaction has removed.
func errRemoved(index uint64) error {
	return errs.New(errs.Trimmed, "seglog: entry %d was removed by compaction", index)
}

// NextRetained returns the first index at or after i whose entry compaction has not removed, or Last()+1 if there is
// none. It skips removed ranges without reading each entry.
func (ss *segmentSet) NextRetained(i uint64) (uint64, error) {
	for i <= ss.Last() {
		s, _, err := ss.acquireSegment(i)
		if err != nil {
			return 0, err
		}
		next, err := s.nextRetained(&ss.cache, i)
		s.file.done()
		if err != nil || next <= s.last {
			return next, err
		}
		i = next
	}
	return i, nil
}

// nextRetained returns the first index at or after i whose entry compaction has not removed, or s.last+1 if the segment
// has none.
func (s *segment) nextRetained(c *positionCache, i uint64) (uint64, error) {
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

// skipRemoved advances t over the removed entries below index before.
func (t *tail) skipRemoved(before uint64) {
	for t.last+1 < before {
		t.last++
		t.pos = append(t.pos, 0)
	}
}

// compactedEntries implements segmentEntries for a compacted segment.
func (ss *segmentSet) compactedEntries(s *segment, lo, hi, maxBytes uint64, atLeastOne bool) (out []Entry, bytes uint64, err error) {
	for ; lo < hi; lo++ {
		e, err := ss.entryOf(s, new(readBuffer), lo, 0)
		if err != nil {
			return nil, 0, err
		}
		size := uint64(EntryHeader + len(e.Data))
		if bytes+size > maxBytes && (!atLeastOne || len(out) > 0) {
			break
		}
		bytes += size
		out = append(out, e)
	}
	return out, bytes, nil
}

// compactBytes is the target size of a batch in a compacted segment.
const compactBytes = 1 << 20

// compactor writes a compacted segment.
type compactor struct {
	l       *Log
	c       *Compaction
	old     *segment
	tail    *tail
	entries []Entry // entries of the next batch
	data    []byte  // backing storage for their data
	out     []byte  // encoded batches that have not been written yet
}

// run copies the retained data of every entry to the new file, seals it and returns the new segment.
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
		if w.c.Throttle != nil {
			if err := w.c.Throttle(size); err != nil {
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

// add buffers an entry. A batch contains only consecutive entries.
func (w *compactor) add(e Entry) error {
	n := len(w.entries)
	if n > 0 && (w.entries[n-1].Index+1 != e.Index || n == int(w.tail.head.maxBatch) || len(w.data)+len(e.Data) > compactBytes) {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if cap(w.data) < len(w.data)+len(e.Data) {
		// the old buffer is empty: a batch is flushed before it outgrows it
		w.data = make([]byte, 0, max(compactBytes, len(e.Data)))
	}
	at := len(w.data)
	w.data = append(w.data, e.Data...)
	e.Data = w.data[at:len(w.data):len(w.data)]
	w.entries = append(w.entries, e)
	return nil
}

// flush encodes the buffered entries as one batch, and writes the encoded batches once they reach compactBytes.
func (w *compactor) flush() error {
	if len(w.entries) == 0 {
		return nil
	}
	t := w.tail
	t.skipRemoved(w.entries[0].Index)
	digests := make([]uint32, len(w.entries))
	for i := range w.entries {
		var err error
		if digests[i], err = w.entries[i].digest(t.head.shard); err != nil {
			return err
		}
	}
	// Isolated entries produce many small batches, so they are written together.
	b := t.encode(w.out[len(w.out):], batchEntries, w.entries, digests, 0, 0)
	w.out = append(w.out, b...) // copies onto itself if w.out had the capacity
	t.advance(b, batchEntries, w.entries)
	w.entries, w.data = w.entries[:0], w.data[:0]
	if len(w.out) < compactBytes {
		return nil
	}
	return w.write()
}

// write writes the encoded batches and starts their writeback. Flushing everything at the end would leave the disk idle
// until then and delay the fsyncs of appends.
func (w *compactor) write() error {
	t, n := w.tail, int64(len(w.out))
	if n == 0 {
		return nil
	}
	if _, err := t.file.f.WriteAt(w.out, t.end-n); err != nil {
		return tempFileError(t, err)
	}
	w.out = w.out[:0]
	if err := vfs.StartWriteback(t.file.f, t.end-n, n); err != nil {
		return tempFileError(t, err)
	}
	return nil
}

// seal completes the file. The file is not visible yet, so the order of writes does not matter.
func (w *compactor) seal() (*segment, error) {
	t := w.tail
	t.skipRemoved(w.old.last + 1)
	t.runs, t.used = w.old.runs, w.old.used
	seg := t.view()
	foot := encodeFooter(seg)
	st := seal{footer: t.end, size: t.end + int64(len(foot)), sum: trailerSumOf(foot)}
	t.head.size, t.head.durableEnd = st.size, t.end
	if isSparse(foot) {
		t.head.version = sparseVersion
	}
	page := make([]byte, pageBytes)
	copy(page, t.head.encode())
	copy(page[sealOffset:], st.encode(&t.head))
	if _, err := t.file.f.WriteAt(foot, t.end); err != nil {
		return nil, tempFileError(t, err)
	}
	if _, err := t.file.f.WriteAt(page, 0); err != nil {
		return nil, tempFileError(t, err)
	}
	if err := t.file.f.SyncData(); err != nil {
		return nil, tempFileError(t, err)
	}
	loaded, err := loadFooter(t.file, &t.head, st)
	if err != nil {
		return nil, err
	}
	seg.head, seg.foot = t.head, loaded
	return seg, nil
}
