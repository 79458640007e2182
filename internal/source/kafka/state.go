package kafka

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/gesta-db/gesta/internal/source"
)

// state is what a feed says of itself.
type state struct {
	mu      sync.Mutex
	at      position // next offsets alone
	began   int64    // the sum of the offsets at which the feed began
	spans   map[int32]span
	given   uint64 // the newest batch that the log is to have
	logged  uint64 // the newest batch that it has
	current bool   // it has had everything that there was
	idles   int    // for how many periods nothing has come
	changed chan struct{}
}

// wait gives a channel that is closed when the source has come further, or was idle.
func (s *state) wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// wake lets go of those who wait. The lock is held.
func (s *state) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// idle says that nothing has come for a period.
func (s *state) idle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idles++
	s.wake()
}

// progress reports whether something is left in front of the ends, and gives the newest batch that the log is to have.
func (s *state) progress(ends map[int32]kadm.ListedOffset) (left bool, newest uint64, idles int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, end := range ends {
		at := s.at.Parts[n]
		left = left || end.Offset > 0 && (at == nil || at.Next < end.Offset)
	}
	return left, s.given, s.idles
}

func (s *state) begin(at *position, x *extent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at, s.spans = at.clone(), x.spans
	s.began, _ = s.offsets()
}

// first is where a partition begins in Kafka.
func (s *state) first(partition int32) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.spans[partition].first
}

// see takes what there is now.
func (s *state) see(x *extent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spans = x.spans
}

// confirm says which batch the log has.
func (s *state) confirm(number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logged = max(s.logged, number)
}

// pass says how far the source is with a batch. Number 0: the log need not have it.
func (s *state) pass(at *position, over *passed, number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.given = max(s.given, number)
	s.at.LeftOut = at.LeftOut
	for n, r := range over.last {
		if s.at.Parts[n] == nil {
			s.at.Parts[n] = placeAt(0)
		}
		s.at.Parts[n].Next = r.Offset + 1
	}
	s.wake()
}

// offsets sums up where the source is, and what there is.
func (s *state) offsets() (next, end int64) {
	for n, has := range s.spans {
		if at := s.at.Parts[n]; at != nil {
			next, end = next+max(at.Next, has.first), end+max(at.Next, has.end)
		}
	}
	return next, end
}

func (s *state) status() source.FeedStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	is := source.FeedStatus{Phase: "streaming", Place: s.at.String()}
	next, end := s.offsets()
	if s.current = s.current || next == end && s.logged >= s.given; !s.current {
		is.Phase, is.Read, is.Total = "reading", uint64(max(next-s.began, 0)), uint64(max(end-s.began, 0))
	}
	if s.at.LeftOut > 0 {
		is.Warnings = append(is.Warnings, fmt.Sprintf("skipped %d records that originated in the source's target topic, to prevent a loop", s.at.LeftOut))
	}
	return is
}
