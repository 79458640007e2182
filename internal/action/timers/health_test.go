package timers

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
)

var errRefused = errors.New("refused")

// expectProblem checks the cause of the only problem. An empty cause stands for none.
func (f *fixture) expectProblem(cause string) {
	f.Helper()
	got := ""
	for _, p := range f.health.Problems() {
		got += p.Cause
	}
	if got != cause {
		f.Errorf("the problem is %q, want %q", got, cause)
	}
}

func TestFailedCheckpointIsRetried(t *testing.T) {
	run(t, func(f *fixture) {
		f.health = health.NewRegistry(f, time.Minute)
		var repaired, submitting atomic.Bool
		f.log.beforeSubmit = func([]*event.Call) { submitting.Store(true) }
		f.log.fault = func() (bool, error) {
			if submitting.Load() && !repaired.Load() {
				return false, errRefused
			}
			return false, nil
		}
		f.set("a", day)
		f.lead()
		f.advance(2 * time.Minute)
		repaired.Store(true)
		f.advance(time.Minute)
		f.expectProblem("")
		if len(f.log.inTopic(event.Cursors)) == 0 {
			f.Error("the checkpoint was not written")
		}
	})
}

func TestSlowReadAfterOneFailureIsHealthy(t *testing.T) {
	run(t, func(f *fixture) {
		f.health = health.NewRegistry(f, time.Minute)
		for i := range 2000 {
			f.set(fmt.Sprint(i), day)
		}
		var requests atomic.Int64
		f.log.fault = func() (bool, error) {
			<-time.After(10 * time.Second)
			if requests.Add(1) == 6 { // after the checkpoint has been read
				return false, errRefused
			}
			return false, nil
		}
		f.lead()
		f.advance(3 * time.Minute)
		f.expectProblem("")
	})
}
