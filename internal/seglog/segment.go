package seglog

import (
	"errors"
	"fmt"
	"io"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// file is a reference-counted segment file. It is closed when the log has released it and the last read is done. A
// sealed segment's file can also be closed while it is idle; see fileCache.
type file struct {
	f    vfs.File
	path string
	// packedBytes is the size on disk of a packed file, and 0 for a plain one.
	packedBytes int64
	// mayBePacked is set if reopen can find a packed file at path. Checking for that costs a read.
	mayBePacked atomic.Bool
	// refs packs three values into one atomic word. Bit 0 is set while the log holds the file, the bits above it count
	// the reads in progress (so each adds 2), and evictedFlag is set while the cache has closed the file.
	refs       atomic.Int64
	cache      *fileCache  // nil until the file is eligible for eviction
	referenced atomic.Bool // read since the eviction hand last passed
	opening    sync.Mutex  // serializes reopen
}

// newFile wraps an open file, with one reference that belongs to the log.
func newFile(f vfs.File, path string) *file {
	h := &file{f: f, path: path}
	if p, ok := f.(*packedFile); ok {
		h.packedBytes = p.head.diskSize()
		h.mayBePacked.Store(true)
	}
	h.refs.Store(1)
	return h
}

// acquire keeps the file open until done is called. It returns false if the log has released the file, in which case
// the caller must reload the log's state.
func (h *file) acquire() (bool, error) {
	for {
		n := h.refs.Load()
		switch {
		case n%2 == 0:
			return false, nil
		case n > evictedFlag:
			if err := h.reopen(); err != nil {
				return false, err
			}
		case h.refs.CompareAndSwap(n, n+2):
			if !h.referenced.Load() {
				h.referenced.Store(true)
			}
			return true, nil
		}
	}
}

// done drops the reference that acquire took.
func (h *file) done() {
	if h.refs.Add(-2) == 0 {
		_ = h.f.Close()
	}
}

// release drops the log's reference.
func (h *file) release() error {
	if h.refs.Add(-1) == 0 {
		return h.f.Close()
	}
	return nil
}

// read fills b from offset pos. The result is shorter only at the end of the file or, with errs.Corrupt, at a corrupt
// frame of a packed file.
func (h *file) read(b []byte, pos int64) ([]byte, error) {
	n, err := h.f.ReadAt(b, pos)
	if err != nil && errs.CodeOf(err) == errs.Corrupt {
		return b[:n], err
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errs.New(errs.Unavailable, "seglog: read %s at byte %d: %w", h.path, pos, err)
	}
	return b[:n], nil
}

// run is a range of entries with the same term. It ends where the next run starts.
type run struct{ first, term uint64 }

// termOf returns the term of the entry at index, which the runs must cover.
func termOf(runs []run, index uint64) uint64 {
	i := sort.Search(len(runs), func(i int) bool { return runs[i].first > index })
	return runs[i-1].term
}

// segment is an immutable view of the data in a segment that was durable when the view was published.
type segment struct {
	name   string
	file   *file
	head   header
	last   uint64   // head.first-1 if the segment is empty
	end    int64    // end of the batches
	used   int64    // logical size
	size   int64    // of the file, with its preallocated space; valid until the segment is sealed
	pos    []uint32 // file offset of each entry, divided by 8; 0 if compaction removed it
	runs   []run    // the terms of the entries
	foot   *footer  // nil until sealed; pos is nil afterwards
	sum    sumState
	commit uint64 // commit index of the last batch read; 0 if sealed
}

// segmentName returns the file name of the segment that starts at index first. The names sort in index order.
func segmentName(first uint64) string { return fmt.Sprintf("%020d.seg", first) }

// parseName returns the first index in a segment's file name.
func parseName(name string) (first uint64, ok bool) {
	if len(name) != 24 || name[20:] != ".seg" {
		return 0, false
	}
	first, err := strconv.ParseUint(name[:20], 10, 64)
	return first, err == nil && first > 0
}

// empty reports whether the segment has no entries.
func (s *segment) empty() bool { return s.last < s.head.first }

// full reports whether the segment accepts no more entries.
func (s *segment) full() bool { return s.used >= s.head.segmentBytes }

// lastTerm returns the term of the last entry or, in an empty segment, of the entry before it.
func (s *segment) lastTerm() uint64 {
	if s.empty() {
		return s.head.prevTerm
	}
	return termOf(s.runs, s.last)
}

// position returns the file offset of an entry's header, or 0 if compaction removed it. The segment must contain index.
func (s *segment) position(c *positionCache, index uint64) (int64, error) {
	i := index - s.head.first
	if s.foot == nil {
		return int64(s.pos[i]) * 8, nil
	}
	return c.find(s, i)
}

// corrupt returns an errs.Corrupt error for a byte offset in the segment's file.
func (s *segment) corrupt(at int64, format string, args ...any) error {
	return corrupt(s.file.path, at, format, args...)
}

// corrupt returns an errs.Corrupt error with the details "file" and "offset".
func corrupt(path string, at int64, format string, args ...any) *errs.Error {
	return errs.New(errs.Corrupt, "seglog: %s is corrupt at byte %d: %w", path, at, fmt.Errorf(format, args...)).
		With("file", path).With("offset", strconv.FormatInt(at, 10))
}

// noSpace reports whether err means that the disk is full.
func noSpace(err error) bool {
	return vfs.IsNoSpace(err) || errs.CodeOf(err) == errs.NoSpace
}

// state is the immutable view of the log that readers use. It is replaced atomically.
type state struct {
	full   []*segment // all segments except the last, oldest first
	active *segment
	sealed int   // number of sealed segments in full
	bytes  int64 // total size of full
	saved  int64 // by how much packing has reduced that
}

// newState returns the state for the given segments and computes its totals.
func newState(full []*segment, active *segment) *state {
	s := &state{full: full, active: active}
	for _, seg := range full {
		if s.bytes += seg.end; seg.foot != nil {
			s.sealed++
		}
		if seg.file.packedBytes > 0 {
			s.saved += seg.end - seg.file.packedBytes
		}
	}
	return s
}

// first returns the first index of the oldest segment.
func (s *state) first() uint64 {
	if len(s.full) > 0 {
		return s.full[0].head.first
	}
	return s.active.head.first
}

// find returns the segment that contains or would receive index, which must not be below first().
func (s *state) find(index uint64) *segment {
	if index >= s.active.head.first {
		return s.active
	}
	i := sort.Search(len(s.full), func(i int) bool { return s.full[i].head.first > index })
	return s.full[i-1]
}

// at returns the full segment that starts at index first, or nil.
func (s *state) at(first uint64) *segment {
	i := sort.Search(len(s.full), func(i int) bool { return s.full[i].head.first >= first })
	if i == len(s.full) || s.full[i].head.first != first {
		return nil
	}
	return s.full[i]
}

// all returns a new slice of all segments, oldest first, including the active one.
func (s *state) all() []*segment {
	return append(append(make([]*segment, 0, len(s.full)+1), s.full...), s.active)
}
