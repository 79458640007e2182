package kafka

import (
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// feedState is the progress of a feed, shared with Status and Drain.
type feedState struct {
	mu           sync.Mutex
	at           checkpoint // only the next offsets are maintained
	startOffsets int64      // sum of the offsets at which the feed started
	spans        map[int32]span
	emitted      uint64    // latest batch that must be committed
	committed    uint64    // latest batch that is committed
	caughtUp     bool      // the feed has caught up at least once
	idlePolls    int       // number of poll intervals without records
	nextRefresh  time.Time // when the topic's offsets are fetched next
	changed      chan struct{}
}

// wait returns a channel that is closed when the feed makes progress or completes an idle interval.
func (s *feedState) wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// wake releases all waiters. The caller must hold s.mu.
func (s *feedState) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// idle records a poll interval without records.
func (s *feedState) idle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idlePolls++
	s.wake()
}

// progress reports whether records remain before the given end offsets. It also returns the latest batch that must be
// committed and the number of idle intervals.
func (s *feedState) progress(ends map[int32]int64) (left bool, newest uint64, idles int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, end := range ends {
		at := s.at.Partitions[n]
		left = left || end > 0 && (at == nil || at.Next < end)
	}
	return left, s.emitted, s.idlePolls
}

func (s *feedState) begin(at *checkpoint, x *extent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at, s.spans = at.clone(), x.spans
	s.startOffsets, _ = s.offsets()
}

// first returns the earliest offset that Kafka has for a partition.
func (s *feedState) first(partition int32) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.spans[partition].first
}

// expectRefresh records when the topic's offsets are fetched next.
func (s *feedState) expectRefresh(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nextRefresh = at
}

// setExtent records the topic's current offsets.
func (s *feedState) setExtent(x *extent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spans = x.spans
}

// confirm records that a batch is committed.
func (s *feedState) confirm(number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.committed = max(s.committed, number)
}

// advance records the position after a batch. number is 0 if the batch does not have to be committed.
func (s *feedState) advance(at *checkpoint, covered *consumed, number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.emitted = max(s.emitted, number)
	s.at.Skipped, s.at.Undecoded = at.Skipped, at.Undecoded
	for n, r := range covered.last {
		if s.at.Partitions[n] == nil {
			s.at.Partitions[n] = positionAt(0)
		}
		s.at.Partitions[n].Next = r.Offset + 1
	}
	s.wake()
}

// offsets returns the sums of the next offsets and of the end offsets over all partitions.
func (s *feedState) offsets() (next, end int64) {
	for n, has := range s.spans {
		if at := s.at.Partitions[n]; at != nil {
			next, end = next+max(at.Next, has.first), end+max(at.Next, has.end)
		}
	}
	return next, end
}

// status returns the feed's status. hasRegistry reports whether the source has a schema registry.
func (s *feedState) status(hasRegistry bool) source.FeedStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	is := source.FeedStatus{Phase: "streaming", Position: s.at.String(), NextPoll: s.nextRefresh}
	next, end := s.offsets()
	if s.caughtUp = s.caughtUp || next == end && s.committed >= s.emitted; !s.caughtUp {
		is.Phase, is.Read, is.Total = "reading", uint64(max(next-s.startOffsets, 0)), uint64(max(end-s.startOffsets, 0))
	}
	if s.at.Skipped > 0 {
		is.Notes = append(is.Notes, fmt.Sprintf("skipped %d records that originated in the source's target topic, to prevent a loop", s.at.Skipped))
	}
	if s.at.Undecoded > 0 && !hasRegistry {
		is.Warnings = append(is.Warnings, undecodedWarning(s.at.Undecoded))
	}
	return is
}
