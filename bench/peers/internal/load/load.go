// Package load generates closed-loop load: each caller starts its next operation when the previous one is acknowledged,
// as in `gesta bench append`. It is independent of the system under test.
package load

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Caller performs one operation and returns when it is acknowledged. Each Caller is used by one goroutine.
type Caller func(ctx context.Context) error

// Time specifies how long a run lasts.
type Time struct {
	Warmup   time.Duration // not measured
	Duration time.Duration // measured
}

// Result is the outcome of a run. The rate and the latencies cover the operations that started and finished within the
// measured interval.
type Result struct {
	Rate         float64 // operations per second
	P50, P99     float64 // milliseconds
	Acknowledged uint64  // total operations, including the warm-up
}

// Run runs the callers until the time is up and their last operations are acknowledged. The first failure ends the
// run.
func Run(ctx context.Context, callers []Caller, t Time) (Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := interval{began: time.Now().Add(t.Warmup)}
	s.ends = s.began.Add(t.Duration)
	stats := make([]callerStats, len(callers))
	var wg sync.WaitGroup
	for i, call := range callers {
		wg.Go(func() {
			if err := stats[i].repeat(ctx, call, s); err != nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	if ctx.Err() != nil {
		return Result{}, context.Cause(ctx)
	}
	return sum(stats, t.Duration), nil
}

// interval is the measured interval.
type interval struct{ began, ends time.Time }

// callerStats holds the results of one caller.
type callerStats struct {
	acknowledged uint64
	took         []time.Duration
}

func (l *callerStats) repeat(ctx context.Context, call Caller, s interval) error {
	for {
		started := time.Now()
		if !started.Before(s.ends) {
			return nil
		}
		if err := call(ctx); err != nil {
			return errors.Join(err, ctx.Err())
		}
		finished := time.Now()
		l.acknowledged++
		if !started.Before(s.began) && finished.Before(s.ends) {
			l.took = append(l.took, finished.Sub(started))
		}
	}
}

func sum(stats []callerStats, measured time.Duration) Result {
	var all []time.Duration
	var r Result
	for _, l := range stats {
		all = append(all, l.took...)
		r.Acknowledged += l.acknowledged
	}
	slices.Sort(all)
	r.Rate = float64(len(all)) / measured.Seconds()
	r.P50, r.P99 = quantile(all, 0.50), quantile(all, 0.99)
	return r
}

// quantile returns a quantile of sorted durations in milliseconds, or 0 if there are none.
func quantile(sorted []time.Duration, q float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return float64(sorted[int(q*float64(len(sorted)-1))]) / float64(time.Millisecond)
}
