package timers

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/health"
)

// jobs holds the background jobs of a worker.
type jobs struct {
	schedule, follow, load, fire, checkpoint, pause *background.Job
}

// newJobs returns jobs that report no stall while timers are paused.
func (w *worker) newJobs(ctx context.Context) jobs {
	unlessPaused := func(stall health.Problem) []health.Problem {
		if control, _ := w.Control(); control.Paused {
			return nil
		}
		return []health.Problem{stall}
	}
	job := func(activity string) *background.Job { return background.NewJobWithReport(ctx, activity, unlessPaused) }
	return jobs{
		schedule:   job("scheduling timers"),
		follow:     job("reading new timers"),
		load:       job("loading timers"),
		fire:       job("firing timers"),
		checkpoint: job("writing the timer checkpoint"),
		pause:      job("pausing timers after a jump of the clock"),
	}
}

// markIdleJobs ends the failures that the last step has found no reason to retry.
func (w *worker) markIdleJobs() {
	if !w.core.loading {
		w.jobs.load.Idle()
	}
	if len(w.core.firing) == 0 {
		w.jobs.fire.Idle()
	}
	if !w.pausing {
		w.jobs.pause.Idle()
	}
}

// problems is the health check that reports a backlog of overdue timers.
func (w *worker) problems() []health.Problem {
	subject := strconv.Itoa(int(w.shard))
	if control, _ := w.Control(); control.Paused {
		return nil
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
