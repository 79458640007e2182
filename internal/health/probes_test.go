package health

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
)

// TestProbes runs a probe for three minutes, and checks how often it ran and for how many seconds it was a problem.
func TestProbes(t *testing.T) {
	for name, c := range map[string]struct {
		failures, runs, seconds int32
		hangs                   bool
	}{
		"healthy":     {runs: 6},
		"fails once":  {failures: 1, runs: 7},
		"fails twice": {failures: 2, runs: 7, seconds: 30},
		"hangs":       {hangs: true, runs: 1, seconds: 139},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var runs atomic.Int32
				probe := Probe{Code: ResourceUnusable, Subject: "source/x", Run: func(context.Context) error {
					if runs.Add(1) <= c.failures {
						return errors.New("refused")
					}
					if c.hangs {
						<-t.Context().Done()
					}
					return nil
				}}
				r := NewRegistry(clock.System(), time.Minute)
				r.RegisterProbes(t.Context(), func() []Probe { return []Probe{probe} })
				var seconds int32
				for range 180 {
					seconds += int32(len(r.Problems()))
					<-time.After(time.Second)
				}
				if runs.Load() != c.runs || seconds != c.seconds {
					t.Errorf("%d runs and %d s with a problem, want %d and %d", runs.Load(), seconds, c.runs, c.seconds)
				}
				probe.Version++
				if problems := r.Problems(); len(problems) > 0 {
					t.Errorf("a new definition inherits %+v", problems)
				}
			})
		})
	}
}
