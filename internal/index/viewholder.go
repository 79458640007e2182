package index

import (
	"slices"
	"sync"
	"sync/atomic"
)

// viewHolder publishes the current view, and answers the queries that need nothing else. Readers load the view without
// a lock.
type viewHolder struct {
	mu   sync.Mutex // serializes changes to view
	view atomic.Pointer[view]
}

// change replaces the current view with the result of f.
func (vh *viewHolder) change(f func(*view) *view) {
	vh.mu.Lock()
	vh.view.Store(f(vh.view.Load()))
	vh.mu.Unlock()
}

// sealed returns the ingested segment with this number, or nil.
func (vh *viewHolder) sealed(number uint64) *segment {
	all := vh.view.Load().sealed
	i, ok := slices.BinarySearchFunc(all, number, func(s *segment, number uint64) int { return compare(s.Segment, number) })
	if !ok {
		return nil
	}
	return all[i]
}

// FirstRetainedSegment returns the first retained segment, or 0 if none was dropped.
func (vh *viewHolder) FirstRetainedSegment() uint64 { return vh.view.Load().first }

// Ingested returns the ingested segments, oldest first. The slice is shared and must not be modified.
func (vh *viewHolder) Ingested() []SegmentSummary { return vh.view.Load().summaries() }

// Summary returns the summary of an ingested segment, or false if the segment is not ingested.
func (vh *viewHolder) Summary(segment uint64) (SegmentSummary, bool) {
	s := vh.sealed(segment)
	if s == nil {
		return SegmentSummary{}, false
	}
	return s.SegmentSummary, true
}

// Newest returns the newest ingested segment, or 0 if there is none.
func (vh *viewHolder) Newest() uint64 {
	all := vh.view.Load().sealed
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].Segment
}

// Last returns the offset and recorded time of the newest event, or zeros if there is none.
func (vh *viewHolder) Last() (offset uint64, time int64) {
	v := vh.view.Load()
	for i := len(v.active) - 1; i >= 0; i-- {
		if m := v.active[i].summary(); m.Events > 0 {
			return m.LastOffset, m.LastTime
		}
	}
	for i := len(v.sealed) - 1; i >= 0; i-- {
		if m := &v.sealed[i].SegmentSummary; m.Events > 0 {
			return m.LastOffset, m.LastTime
		}
	}
	return 0, 0
}

// ActiveHead returns a stream's head if the stream has events in an active table. It leaves Time zero.
func (vh *viewHolder) ActiveHead(topic, key []byte) (Head, bool) {
	return vh.view.Load().head(streamHash(topic, key), topic, key)
}

// ActiveIDs appends the offsets of events or commands in active tables that have this ID hash and are not in dst yet.
// They are only candidates, because different IDs can have the same hash.
func (vh *viewHolder) ActiveIDs(hash uint64, dst []uint64) []uint64 {
	for _, t := range vh.view.Load().active {
		if n := len(dst); n == 0 {
			dst = t.ids(hash, dst)
		} else {
			dst = mergeNew(dst, t.ids(hash, nil))
		}
	}
	return dst
}

// HasActiveID reports whether ActiveIDs has a result for any of the hashes. It locks each table once, so it is the
// faster way to rule out duplicates in a large commit.
func (vh *viewHolder) HasActiveID(hashes []uint64) bool {
	return slices.ContainsFunc(vh.view.Load().active, func(t *table) bool { return t.hasID(hashes) })
}

// ActiveRemoval returns the entry of the newest removal record in the active tables, or 0 if there is none.
func (vh *viewHolder) ActiveRemoval() (entry uint64) {
	for _, t := range vh.view.Load().active {
		entry = max(entry, t.summary().Removal)
	}
	return entry
}
