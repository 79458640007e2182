package seglog

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// segmentSet is the read side of a log: the list of segments that the writer has published, and the caches through
// which their files are read. Readers load the list without a lock and never wait for the writer.
type segmentSet struct {
	dir   string // for error messages
	state atomic.Pointer[state]
	// publishing is held briefly to replace state. No other lock is acquired while it is held.
	publishing sync.Mutex
	// compactedTo is the last index of the newest compacted segment.
	compactedTo atomic.Uint64

	cache positionCache
	files fileCache
}

// First returns the first retained index, or Last()+1 if the log is empty.
func (ss *segmentSet) First() uint64 { return ss.state.Load().first() }

// Last returns the index of the last durable entry, or 0 if there has never been one.
func (ss *segmentSet) Last() uint64 { return ss.state.Load().active.last }

// Term returns the term of an entry from First()-1 to Last(). It returns errs.Trimmed below that range and
// errs.NotFound above it.
func (ss *segmentSet) Term(i uint64) (uint64, error) {
	s := ss.state.Load()
	if i+1 == s.first() {
		return s.find(s.first()).head.prevTerm, nil
	}
	seg, err := s.containing(i)
	if err != nil {
		return 0, err
	}
	return termOf(seg.runs, i), nil
}

// SegmentOf returns the first index of the segment that contains entry i or would receive it next, or 0 if i was
// trimmed.
func (ss *segmentSet) SegmentOf(i uint64) uint64 {
	s := ss.state.Load()
	if i < s.first() {
		return 0
	}
	return s.find(i).head.first
}

// Segments returns all segments, oldest first. Their number is unbounded, so frequent callers should use Count, From or
// Segment.
func (ss *segmentSet) Segments() []Segment { return ss.From(0) }

// From returns the segments that start at or after index first, oldest first.
func (ss *segmentSet) From(first uint64) []Segment {
	s := ss.state.Load()
	i := sort.Search(len(s.full), func(i int) bool { return s.full[i].head.first >= first })
	list := make([]Segment, 0, len(s.full)-i+1)
	for _, seg := range s.full[i:] {
		list = append(list, seg.describe())
	}
	if s.active.head.first >= first {
		list = append(list, s.active.describe())
	}
	return list
}

// Segment returns the sealed segment that starts at index first, or false if there is none.
func (ss *segmentSet) Segment(first uint64) (Segment, bool) {
	s := ss.state.Load().at(first)
	if s == nil || s.foot == nil {
		return Segment{}, false
	}
	return s.describe(), true
}

// Count returns the number of segments and the number of unsealed ones.
func (ss *segmentSet) Count() (all, unsealed int) {
	s := ss.state.Load()
	return len(s.full) + 1, len(s.full) + 1 - s.sealed
}

// Bytes returns the total size of the segments, excluding preallocated space.
func (ss *segmentSet) Bytes() int64 {
	s := ss.state.Load()
	return s.bytes + s.active.end
}

// DiskBytes is like Bytes, but counts a packed segment with the size of its file.
func (ss *segmentSet) DiskBytes() int64 {
	s := ss.state.Load()
	return s.bytes - s.saved + s.active.end
}

// SealedBefore returns the first index of the segment n positions before the active one, or of an older segment if
// earlier ones are unsealed. All entries before it are committed and sealed. The call is cheap.
func (ss *segmentSet) SealedBefore(n int) uint64 {
	s := ss.state.Load()
	i := max(len(s.full)-n, 0)
	for i > 0 && s.full[i-1].foot == nil {
		i--
	}
	if i == len(s.full) {
		return s.active.head.first
	}
	return s.full[i].head.first
}

// sealedAt returns the sealed segment that starts at index first, or errs.Invalid.
func (ss *segmentSet) sealedAt(first uint64) (*segment, error) {
	if s := ss.state.Load().at(first); s != nil && s.foot != nil {
		return s, nil
	}
	return nil, errs.New(errs.Invalid, "seglog: no sealed segment starts at entry %d", first)
}

// Compacted returns the last index of the newest compacted segment, or 0 if there is none. Entries up to it must not be
// replicated, because they differ from the originals with the same index and term.
func (ss *segmentSet) Compacted() uint64 { return ss.compactedTo.Load() }

// recordCompacted updates Compacted for segments that were loaded or replaced.
func (ss *segmentSet) recordCompacted(all ...*segment) {
	for _, s := range all {
		if s.compacted() && s.last > ss.compactedTo.Load() {
			ss.compactedTo.Store(s.last)
		}
	}
}

// replace publishes a new view of a full segment to readers.
func (ss *segmentSet) replace(seg *segment) {
	ss.publishing.Lock()
	defer ss.publishing.Unlock()
	s := ss.state.Load()
	ss.recordCompacted(seg)
	full := slices.Clone(s.full)
	for i := range full {
		if full[i].head.first == seg.head.first {
			full[i] = seg
		}
	}
	ss.state.Store(newState(full, s.active))
}

// dropFirst hides the n oldest segments from readers.
func (ss *segmentSet) dropFirst(n int) {
	ss.publishing.Lock()
	defer ss.publishing.Unlock()
	s := ss.state.Load()
	ss.state.Store(newState(slices.Clone(s.full[n:]), s.active))
}
