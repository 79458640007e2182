package source

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/health"
)

// TestMonitor passes a sample to a monitor every second for two minutes, and checks the cause of the stall, if any.
func TestMonitor(t *testing.T) {
	reset := errors.New("connection reset")
	for name, c := range map[string]struct {
		change func(s *sample, second uint64)
		cause  string
	}{
		"idle":                       {change: func(*sample, uint64) {}},
		"busy":                       {change: func(s *sample, n uint64) { s.Events, s.core.writing = n, true }},
		"catching up without events": {change: func(s *sample, n uint64) { s.feed.Backlog, s.feed.LagBytes = true, 1000-n }},
		"reconnected once":           {change: func(s *sample, n uint64) { s.core.lastErr = reset }},
		"paused":                     {change: func(s *sample, _ uint64) { s.State, s.core.open = Paused, false }},
		"connection hangs":           {func(s *sample, _ uint64) { s.core.open = false }, "no progress while connecting to the upstream"},
		"write hangs":                {func(s *sample, _ uint64) { s.core.writing = true }, "no progress while appending to the log"},
		"backlog grows": {
			func(s *sample, n uint64) { s.feed.Backlog, s.feed.LagBytes = true, n },
			"no progress while reading the changes that the upstream has not sent yet",
		},
		"one shard is unreadable": {func(s *sample, _ uint64) { s.feed.Err = reset }, "reading from the upstream: connection reset"},
		"slot creation times out repeatedly": {func(s *sample, n uint64) {
			s.Reason, s.Commits = reasonNoPosition, n/10
			if n%30 == 0 {
				s.core.open, s.core.upstreamErr = false, reset
			}
		}, "establishing the start position: connection reset"},
		"fails after each connection": {func(s *sample, n uint64) {
			if s.core.lastErr, s.core.openedAt, s.Commits = reset, time.Now(), n; n%2 == 0 {
				s.core.open, s.core.upstreamErr = false, reset
			}
		}, "reading from the upstream: connection reset"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, openedAt := monitor{progress: health.NewRegistry(clock.System(), time.Minute).NewProgress()}, time.Now()
				for second := range uint64(120) {
					s := sample{SourceStatus: &gestav1.SourceStatus{State: Running}, core: coreStatus{open: true, openedAt: openedAt}}
					c.change(&s, second)
					m.track(&s, time.Minute/recoveryDivisor)
					<-time.After(time.Second)
				}
				if _, cause, _ := m.progress.Stalled(); cause != c.cause {
					t.Errorf("the cause is %q, want %q", cause, c.cause)
				}
			})
		})
	}
}
