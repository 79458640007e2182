package cdc

import (
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// State holds a feed's status. It is safe for concurrent use.
type State struct {
	mu     sync.Mutex
	status source.FeedStatus
	tables map[string]int // index in status.Tables
}

// Update updates the status under the lock.
func (s *State) Update(by func(*source.FeedStatus)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	by(&s.status)
}

// SetPhase sets the feed's phase.
func (s *State) SetPhase(name string) {
	s.Update(func(is *source.FeedStatus) { is.Phase = name })
}

// UpdateTable updates the snapshot progress of a table, given as schema.table. The first call adds it as waiting.
func (s *State) UpdateTable(name string, by func(*source.TableProgress)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, known := s.tables[name]
	if !known {
		if s.tables == nil {
			s.tables = map[string]int{}
		}
		i = len(s.status.Tables)
		s.tables[name], s.status.Tables = i, append(s.status.Tables, source.TableProgress{Table: name})
	}
	by(&s.status.Tables[i])
}

// ExpectPoll records that the next poll of the database should complete after the given time.
func (s *State) ExpectPoll(after time.Duration) {
	s.Update(func(is *source.FeedStatus) { is.NextPoll = time.Now().Add(after) })
}

// ForgetTable removes the snapshot progress of a dropped table.
func (s *State) ForgetTable(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, known := s.tables[name]
	if !known {
		return
	}
	delete(s.tables, name)
	s.status.Tables = slices.Delete(s.status.Tables, i, i+1)
	for ; i < len(s.status.Tables); i++ {
		s.tables[s.status.Tables[i].Table] = i
	}
}

// Status returns a copy of the status.
func (s *State) Status() source.FeedStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.status
	status.Tables = slices.Clone(status.Tables)
	status.Backlog = status.Backlog || status.Phase == "reading"
	return status
}
