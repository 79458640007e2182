package shard

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/index"
)

// The leader lists an erasure's events from its own files. If they were deleted, compacted or expired earlier, it may
// have rewritten a file that another replica or a backup has not, and the removal record then omits that segment. Each
// replica therefore looks for the events of completed erasures in its own files. The check starts over when a file is
// replaced. erasurecache.go saves its progress for the next start.

// erasuresPerCheck limits the events of event.Erasures that one check examines, so that it delays no other work.
const erasuresPerCheck = 1024

// erasureCheck is the progress of a replica's check.
type erasureCheck struct {
	mu   sync.Mutex // acquired before store.filesMu
	upTo uint64     // the offset up to which erasures have been checked
}

// reset makes the check start over.
func (c *erasureCheck) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.upTo = 0
}

// CheckErasures schedules the rewrite of the files that contain events of completed erasures. Afterward, ErasedUpTo
// covers the erasures whose completion is recorded up to the returned offset.
func (s *Shard) CheckErasures() (upTo uint64, err error) { return s.maint.checkErasures() }

// checkErasures implements CheckErasures. It wakes the maintainer if there is work left.
func (k *maintainer) checkErasures() (upTo uint64, err error) {
	c := &k.erasureCheck
	c.mu.Lock()
	defer c.mu.Unlock()
	last, _, _ := k.s.tail.end()
	hidden := k.s.removed.load().hidden
	if len(hidden) == 0 {
		c.upTo = last
		return last, nil
	}
	// An erasure is recorded after its events.
	erasures, next, err := k.s.BackupLog().Erasures(max(c.upTo, hidden[0].Offsets.First()), erasuresPerCheck)
	if err != nil {
		return 0, err
	}
	for i := range erasures {
		e := &erasures[i]
		if e.Removal == 0 {
			continue
		}
		segments, err := k.s.segmentsToErase(e)
		if err != nil {
			return 0, err
		}
		if len(segments) > 0 {
			k.s.removed.markErasing(segments, e.Removal)
			wake(k.merging)
		}
	}
	if next > 0 {
		wake(k.merging)
	}
	c.upTo = cmp.Or(next, last)
	return c.upTo, nil
}

// segmentsToErase returns the segments whose files contain the events, claims or actions of a completed erasure, or
// expired events that may be copies of them. It ignores the events that the erasure has kept, even if they have been
// removed since, because a rewrite in the name of this erasure would reopen its receipt.
func (s *store) segmentsToErase(e *event.Erasure) (map[uint64]bool, error) {
	l := s.removed.load()
	segments, err := s.segmentsWithExpired(l, e.Removal)
	if err != nil {
		return nil, err
	}
	add := func(at index.Posting) bool {
		if l.isRemoved(at.Offset) {
			segments[s.disk.Log.SegmentOf(at.Loc.Entry)] = true
		}
		return true
	}
	events := Span{Topic: []byte(e.Topic), Key: []byte(e.Key), First: e.First, End: e.End, ID: []byte(e.Event)}
	claimsEnd := cmp.Or(e.ClaimsEnd, math.MaxUint64)
	claims := Span{Topic: uniqueTopic, Key: []byte(claim.StreamKey(events.Topic, events.Key)), First: 1, End: claimsEnd}
	addClaim := func(at index.Posting) bool {
		ofRecreatedEntity := e.Event == "" && at.Offset > e.Offset
		if ofRecreatedEntity || at.Loc.Entry > e.Removal {
			return false
		}
		return add(at)
	}
	if err := s.eachInSpan(claims, addClaim); err != nil {
		return nil, err
	}
	if err := s.eachInSpan(events, add); err != nil || e.Event != "" {
		return segments, err
	}
	actions, err := s.actionSpans(action.Entity{Kind: e.Topic, Key: e.Key})
	addAction := func(at index.Posting) bool {
		if at.Offset > e.Offset {
			return false
		}
		isKnown := segments[s.disk.Log.SegmentOf(at.Loc.Entry)]
		if isKnown || !l.isRemoved(at.Offset) || s.isEndMarker(at.Offset) {
			return true
		}
		return add(at)
	}
	for i := 0; err == nil && i < len(actions); i++ {
		err = s.eachInSpan(actions[i], addAction)
	}
	return segments, err
}

// segmentsWithExpired returns the segments whose files may contain events that had expired at the time of a removal.
func (s *store) segmentsWithExpired(now *removalView, removal uint64) (map[uint64]bool, error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	segments := map[uint64]bool{}
	var then *removalView
	expired := now.newestExpired()
	for i := 0; i < len(now.hidden) && now.hidden[i].Offsets.First() <= expired; i++ {
		list := &now.hidden[i]
		file, _ := s.disk.Log.Segment(list.Segment) // an unsealed segment has generation 0
		if list.Segment >= removal || file.Generation >= removal {
			continue
		}
		if then == nil {
			then = s.viewAt(removal, now)
		}
		if list.Offsets.First() <= then.newestExpired() && then.newestFor(list.Segment) > file.Generation {
			segments[list.Segment] = true
		}
	}
	return segments, nil
}

// viewAt returns the expiries and the newest lists as of a removal. If its record cannot be read, it returns now, which
// includes them. The caller must have acquired the store.
func (s *store) viewAt(removal uint64, now *removalView) *removalView {
	r, err := removalAt(s.disk.Log, removal)
	if err != nil {
		return now
	}
	return &removalView{Removal: event.Removal{Topics: r.Topics, ListRefs: newestLists(removal, r)}}
}

// isEndMarker reports whether an event is the empty marker that ends a stream of actions. It returns false if the event
// cannot be read. The caller must have acquired the store.
func (s *store) isEndMarker(offset uint64) bool {
	v, err := s.resolver.view(offset)
	return err == nil && v.Offset == offset && event.RemovesHistory(v.Event)
}

// actionSpans returns the streams of an entity's timers and actions, including those that have expired.
func (s *store) actionSpans(sender action.Entity) (spans []Span, err error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	prefix := []byte(action.Prefix(sender))
	for _, topic := range [][]byte{[]byte(event.Timers), []byte(event.Outbox)} {
		var after []byte
		for more := true; more; {
			var page []index.StreamHead
			page, more, err = s.ix.Streams(topic, prefix, after, after != nil, streamsBatchSize)
			if err != nil {
				return nil, s.reportCorruption(err)
			}
			for _, stream := range page {
				spans = append(spans, Span{Topic: topic, Key: stream.Key, First: 1, End: math.MaxUint64})
				after = stream.Key
			}
		}
	}
	return spans, nil
}

// markErasing records that the given segments await the erasure of a removal, unless they have been rewritten meanwhile.
func (l *removalState) markErasing(segments map[uint64]bool, removal uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := *l.load()
	erasing := slices.Clone(next.erasing)
	for segment := range segments {
		if next.hiddenIn(segment) != nil {
			erasing = append(erasing, event.RemovalListRef{Segment: segment, Removal: removal})
		}
	}
	slices.SortFunc(erasing, func(a, b event.RemovalListRef) int {
		return cmp.Or(cmp.Compare(a.Segment, b.Segment), cmp.Compare(a.Removal, b.Removal))
	})
	next.erasing = slices.CompactFunc(erasing, func(a, b event.RemovalListRef) bool { return a.Segment == b.Segment })
	l.now.Store(&next)
}
