package cdc

import (
	"sync"

	"github.com/gesta-db/gesta/internal/source"
)

// State holds a feed's status. It is safe for concurrent use.
type State struct {
	mu     sync.Mutex
	status source.FeedStatus
}

// Change updates the status under the lock.
func (s *State) Change(by func(*source.FeedStatus)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	by(&s.status)
}

// Phase sets the feed's phase.
func (s *State) Phase(name string) {
	s.Change(func(is *source.FeedStatus) { is.Phase = name })
}

// Status returns a copy of the status.
func (s *State) Status() source.FeedStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}
