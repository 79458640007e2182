package timers

import (
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/health"
)

// track records whether the worker has work. It runs on the worker's loop, which performs no I/O, so a read or write
// that hangs leaves the progress waiting.
func (w *worker) track(control Control) {
	now, _ := w.now()
	switch c := w.core; {
	case control.Paused:
		w.progress.Idle()
	case len(c.firing) > 0 || c.earliest(now) < now:
		w.progress.Working("firing timers")
	case !c.live || c.loading:
		w.progress.Working("loading timers")
	default:
		w.progress.Idle()
	}
}

// problems is the worker's health check.
func (w *worker) problems() []health.Problem {
	subject := strconv.Itoa(int(w.shard))
	if control, _ := w.Control(); control.Paused {
		return nil
	}
	for _, p := range []*health.Progress{w.progress, w.following} {
		if problems := p.Problems(health.TimersStalled, subject); problems != nil {
			return problems
		}
	}
	if overdue := time.Duration(w.overdue.Load()); overdue > w.Health.Threshold() {
		cause := fmt.Sprintf("the earliest timer is %s overdue", overdue.Round(time.Second))
		return []health.Problem{{Code: health.TimersStalled, Severity: health.Warning, Subject: subject, Cause: cause, Transient: true}}
	}
	return nil
}

// Problems is the health check that reports a pause of all timers.
func (c *Controller) Problems() []health.Problem {
	state, _ := c.Meta.Timers()
	if state.Paused == "" {
		return nil
	}
	return []health.Problem{{Code: health.TimersPaused, Subject: "timers", Cause: "timers are paused: " + state.Reason()}}
}
