package index

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

// segment is the in-memory metadata of an ingested table.
type segment struct {
	layout
	filter atomic.Pointer[bloom]
}

// has reports whether the segment may contain a stream with this hash.
func (s *segment) has(hash uint64) bool {
	f := s.filter.Load()
	return f == nil || f.has(hash)
}

// view is an immutable snapshot of the readable tables. All its lists are ordered oldest first.
type view struct {
	sealed         []*segment              // every ingested segment
	summaries      func() []SegmentSummary // the summaries of sealed, computed on demand
	readable       []*segment              // sealed segments with events and no active table; a segment briefly has both
	active         []*table
	mergedChain    // the merged tables of streams
	tags, postings mergedChain
	// After a Drop, first is the first retained segment and firstOffset the offset of its first event. Nothing earlier is
	// returned to readers.
	first, firstOffset uint64
}

// newView returns a view of the given tables, without merged tables, and computes its derived fields.
func newView(sealed []*segment, active []*table) *view {
	v := &view{sealed: sealed, active: active}
	v.summaries = sync.OnceValue(func() []SegmentSummary { return summariesOf(sealed) })
	v.readable = make([]*segment, 0, len(sealed))
	for _, s := range sealed {
		if s.Events > 0 && (len(active) == 0 || s.Segment < active[0].segment || v.table(s.Segment) == nil) {
			v.readable = append(v.readable, s)
		}
	}
	return v
}

// summariesOf returns the summaries of the segments.
func summariesOf(all []*segment) []SegmentSummary {
	summaries := make([]SegmentSummary, len(all))
	for i, s := range all {
		summaries[i] = s.SegmentSummary
	}
	return summaries
}

// withTables returns a view with the given tables, and the same merged tables and drop boundary.
func (v *view) withTables(sealed []*segment, active []*table) *view {
	next := newView(sealed, active)
	for _, kind := range mergedKinds {
		*next.chain(kind) = newChain(sealed, v.chain(kind).merged)
	}
	next.first, next.firstOffset = v.first, v.firstOffset
	return next
}

// mergedFrom returns the merged table that starts at segment if its counts are accurate, or nil.
func (v *view) mergedFrom(segment uint64) *mergedTable {
	for i, m := range v.merged {
		if m.covers[0].Segment == segment && v.outdated[i] == 0 {
			return m
		}
	}
	return nil
}

// table returns the active table of a segment, or nil.
func (v *view) table(segment uint64) *table {
	for _, t := range v.active {
		if t.segment == segment {
			return t
		}
	}
	return nil
}

// withActive returns a view with table t, which replaces any table of the same segment.
func (v *view) withActive(t *table) *view {
	active := slices.DeleteFunc(slices.Clone(v.active), func(o *table) bool { return o.segment == t.segment })
	active = append(active, t)
	slices.SortFunc(active, func(a, b *table) int { return compare(a.segment, b.segment) })
	if n := len(v.sealed); n == 0 || v.sealed[n-1].Segment < t.segment { // fast path: appends are waiting
		next := *v
		next.active = active
		return &next
	}
	return v.withoutMerged(t.segment).withTables(v.sealed, active)
}

// ingested returns a view with segment s, which replaces any segment of the same number.
func (v *view) ingested(s *segment) *view {
	if s.Segment < v.first {
		return v // dropped concurrently
	}
	sealed := slices.DeleteFunc(slices.Clone(v.sealed), func(o *segment) bool { return o.Segment == s.Segment })
	sealed = append(sealed, s)
	slices.SortFunc(sealed, func(a, b *segment) int { return compare(a.Segment, b.Segment) })
	return v.withoutMerged(s.Segment).withTables(sealed, v.active)
}

// withReplaced returns a view in which s replaces a segment that had the same streams or more.
func (v *view) withReplaced(s *segment) *view {
	sealed := slices.Clone(v.sealed)
	if i := slices.IndexFunc(sealed, func(o *segment) bool { return o.Segment == s.Segment }); i >= 0 {
		sealed[i] = s
	}
	return v.withTables(sealed, v.active)
}

// withoutActive returns a view without the active table of a segment.
func (v *view) withoutActive(segment uint64) *view {
	return v.withTables(v.sealed, slices.DeleteFunc(slices.Clone(v.active), func(t *table) bool { return t.segment == segment }))
}

// compare returns -1, 0 or 1 if a is less than, equal to or greater than b.
func compare(a, b uint64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// head returns a stream's head from the newest active table that contains the stream.
func (v *view) head(hash uint64, topic, key []byte) (Head, bool) {
	for i := len(v.active) - 1; i >= 0; i-- {
		if h, ok := v.active[i].head(hash, topic, key); ok {
			return h, true
		}
	}
	return Head{}, false
}

// segmentRef refers to a readable segment: either an ingested one or an active table.
type segmentRef struct {
	sealed *segment
	table  *table
}

// none reports whether u refers to no segment.
func (u segmentRef) none() bool { return u.sealed == nil && u.table == nil }

// number returns the segment's number, which is the index of its first log entry.
func (u segmentRef) number() uint64 {
	if u.sealed != nil {
		return u.sealed.Segment
	}
	return u.table.segment
}

// firstInDirection returns whichever of s and t comes first in the direction of the read. Either may be nil.
func firstInDirection(s *segment, t *table, backwards bool) segmentRef {
	switch {
	case s == nil:
		return segmentRef{table: t}
	case t == nil || (s.Segment < t.segment) != backwards:
		return segmentRef{sealed: s}
	}
	return segmentRef{table: t}
}

// from returns the first segment at or after segment that is either active, or ingested and not empty.
func (v *view) from(segment uint64) segmentRef {
	i := sort.Search(len(v.readable), func(i int) bool { return v.readable[i].Segment >= segment })
	j := sort.Search(len(v.active), func(j int) bool { return v.active[j].segment >= segment })
	return firstInDirection(at(v.readable, i), at(v.active, j), false)
}

// upTo returns the last segment at or before segment that is either active, or ingested and not empty.
func (v *view) upTo(segment uint64) segmentRef {
	i := sort.Search(len(v.readable), func(i int) bool { return v.readable[i].Segment > segment })
	j := sort.Search(len(v.active), func(j int) bool { return v.active[j].segment > segment })
	return firstInDirection(at(v.readable, i-1), at(v.active, j-1), true)
}

// withTopic returns the first segment at or after segment (backward: the last at or before it) that may contain a
// topic. It skips merged tables that have no events of the topic.
func (v *view) withTopic(topic []byte, segment uint64, backwards bool) segmentRef {
	for {
		u := v.from(segment)
		if backwards {
			u = v.upTo(segment)
		}
		if u.sealed == nil {
			return u
		}
		m := v.mergedOver(u.number())
		switch {
		case m == nil || m.topics[string(topic)] > 0:
			return u
		case backwards:
			segment = m.covers[0].Segment - 1
		default:
			segment = m.last().Segment + 1
		}
	}
}

// at returns list[i], or nil if i is out of range.
func at[T any](list []*T, i int) *T {
	if i < 0 || i >= len(list) {
		return nil
	}
	return list[i]
}

// containing returns the segment that contains, or would contain, an offset.
func (v *view) containing(offset uint64) segmentRef {
	for j := len(v.active) - 1; j >= 0; j-- {
		if m := v.active[j].summary(); m.Events > 0 && m.FirstOffset <= offset {
			return segmentRef{table: v.active[j]}
		}
	}
	i := sort.Search(len(v.readable), func(i int) bool { return v.readable[i].FirstOffset > offset })
	return segmentRef{sealed: at(v.readable, i-1)}
}
