package shard

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/event"
)

// removalState tracks the events that applied removal records have removed. Readers and validation consult it,
// regardless of what the files still contain.
type removalState struct {
	mu  sync.Mutex // serializes updates
	now atomic.Pointer[removalView]
}

// removalView is an immutable snapshot of a removalState.
type removalView struct {
	at uint64 // entry index of the newest removal record, or 0
	// since is the entry index of the first known removal record that set the log's current start.
	since uint64
	event.Removal
	// hidden lists, by segment, the removed events that are still in the files.
	hidden []event.RemovalList
	// erasing lists the segments that still contain events to be erased, each with its oldest outstanding removal.
	erasing []event.RemovalListRef
}

// newRemovalState returns the state of a log from which nothing was removed.
func newRemovalState() *removalState {
	l := &removalState{}
	l.now.Store(&removalView{})
	return l
}

// load returns the current state, without locking. The caller must not modify it.
func (l *removalState) load() *removalView { return l.now.Load() }

// apply applies the removal record at an entry.
func (l *removalState) apply(entry uint64, r *event.Removal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := &removalView{at: entry, since: entry, Removal: *r}
	if was := l.load(); was.at > 0 && was.Entry == r.Entry {
		next.since = was.since
	}
	next.Lists = nil
	next.ListRefs = newestLists(entry, r)
	next.erasing = erasingAfter(l.load().erasing, entry, r)
	next.hidden = slices.DeleteFunc(slices.Clone(l.load().hidden), func(old event.RemovalList) bool {
		return old.Segment < r.Entry || slices.ContainsFunc(r.Lists, func(l event.RemovalList) bool { return l.Segment == old.Segment })
	})
	next.hidden = append(next.hidden, r.Lists...)
	slices.SortFunc(next.hidden, func(a, b event.RemovalList) int { return cmp.Compare(a.Segment, b.Segment) })
	l.now.Store(next)
}

// restore applies the newest removal record when a log is opened. r.Lists must hold the lists of all segments that
// still contain their removed events, and listed is the result of newestLists for the original record. outstanding
// is the result of oldestOutstanding.
func (l *removalState) restore(entry uint64, r *event.Removal, listed []event.RemovalListRef, outstanding map[uint64]uint64) {
	for i := range r.Lists {
		r.Lists[i].Relisted = false // the removals already applied to the file are no longer known
	}
	l.apply(entry, r)
	now := *l.load()
	now.ListRefs = listed
	for i := range now.erasing {
		now.erasing[i].Removal = outstanding[now.erasing[i].Segment]
	}
	// A file that reflects every erasure only has hidden events, whose rewrite may be scheduled for later.
	now.erasing = slices.DeleteFunc(now.erasing, func(waits event.RemovalListRef) bool { return waits.Removal > entry })
	l.now.Store(&now)
}

// newestLists returns, for each segment with removed events, the entry index of the removal record that holds its
// newest list of them. r is the newest removal record, at index entry. The result is sorted by segment.
func newestLists(entry uint64, r *event.Removal) []event.RemovalListRef {
	all := slices.Clone(r.ListRefs)
	for i := range r.Lists {
		all = append(all, event.RemovalListRef{Segment: r.Lists[i].Segment, Removal: entry})
	}
	slices.SortFunc(all, func(a, b event.RemovalListRef) int { return cmp.Compare(a.Segment, b.Segment) })
	return all
}

// markCompacted records that a segment's file reflects all removals up to the given one.
func (l *removalState) markCompacted(segment, removal uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := *l.load()
	if next.newestFor(segment) > removal {
		return
	}
	next.hidden = slices.DeleteFunc(slices.Clone(next.hidden), func(l event.RemovalList) bool { return l.Segment == segment })
	next.erasing = slices.DeleteFunc(slices.Clone(next.erasing), func(l event.RemovalListRef) bool { return l.Segment == segment })
	l.now.Store(&next)
}

// restoreHidden hides the removed events in list again after their segment's file was replaced with a less compacted
// copy that still contains them. It does nothing unless removal is the segment's newest removal record.
func (l *removalState) restoreHidden(removal uint64, list event.RemovalList) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := *l.load()
	if next.newestFor(list.Segment) != removal || next.hiddenIn(list.Segment) != nil {
		return
	}
	list.Relisted = false
	next.hidden = append(slices.Clone(next.hidden), list)
	slices.SortFunc(next.hidden, func(a, b event.RemovalList) int { return cmp.Compare(a.Segment, b.Segment) })
	// The oldest removal that the file is missing is unknown, so assume the earliest possible entry, 1.
	next.erasing = erasingAfter(next.erasing, 1, &event.Removal{Lists: []event.RemovalList{list}})
	l.now.Store(&next)
}

// newestFor returns the newest removal record that lists events of a segment, or 0 if there is none.
func (l *removalView) newestFor(segment uint64) uint64 {
	i, ok := slices.BinarySearchFunc(l.ListRefs, segment, func(l event.RemovalListRef, segment uint64) int { return cmp.Compare(l.Segment, segment) })
	if !ok {
		return 0
	}
	return l.ListRefs[i].Removal
}

// hiddenIn returns the removed events that are still in a segment's file, or nil if there are none.
func (l *removalView) hiddenIn(segment uint64) *event.RemovalList {
	i, ok := slices.BinarySearchFunc(l.hidden, segment, func(l event.RemovalList, segment uint64) int { return cmp.Compare(l.Segment, segment) })
	if !ok {
		return nil
	}
	return &l.hidden[i]
}

// isRemoved reports whether the event at an offset is trimmed or hidden. It may return false for an event that
// compaction has already dropped from its file.
func (l *removalView) isRemoved(offset uint64) bool {
	if offset < l.Offset {
		return true
	}
	if len(l.hidden) == 0 {
		return false
	}
	i := sort.Search(len(l.hidden), func(i int) bool { return l.hidden[i].Offsets.First() > offset })
	return i > 0 && l.hidden[i-1].Offsets.Has(offset)
}

// forTopic returns a topic's removal summary, which is zero if none of its events were removed.
func (l *removalView) forTopic(topic []byte) event.TopicRemoval {
	i, ok := slices.BinarySearchFunc(l.Topics, string(topic), func(l event.TopicRemoval, topic string) int { return strings.Compare(l.Topic, topic) })
	if !ok {
		return event.TopicRemoval{}
	}
	return l.Topics[i]
}
