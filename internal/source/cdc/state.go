package cdc

import (
	"sync"

	"github.com/gesta-db/gesta/internal/source"
)

// State is what a feed says of itself.
type State struct {
	mu sync.Mutex
	is source.FeedStatus
}

// Change changes it.
func (s *State) Change(by func(*source.FeedStatus)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	by(&s.is)
}

// Phase says what the feed does.
func (s *State) Phase(name string) {
	s.Change(func(is *source.FeedStatus) { is.Phase = name })
}

// Status may be asked at any time.
func (s *State) Status() source.FeedStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.is
}
