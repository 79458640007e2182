package chaos

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// timeline records the actions applied to a cluster, to help diagnose a failure.
type timeline struct {
	mu    sync.Mutex
	begun time.Time
	lines []string
}

func newTimeline() *timeline { return &timeline{begun: time.Now()} }

// begin clears the timeline and makes later entries relative to now.
func (s *timeline) begin(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun, s.lines = now, nil
}

func (s *timeline) logf(format string, values ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, fmt.Sprintf("%9s  ", time.Since(s.begun).Round(time.Millisecond))+fmt.Sprintf(format, values...))
}

func (s *timeline) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.lines, "\n")
}
