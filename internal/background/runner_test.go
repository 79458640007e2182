package background

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/health"
)

const threshold = health.StallThreshold

// fixture runs a worker in virtual time.
type fixture struct {
	t                        *testing.T
	registry                 *health.Registry
	stop                     context.CancelFunc
	starts, panics, messages atomic.Int64
}

func start(t *testing.T, work func(context.Context)) *fixture {
	ctx, cancel := context.WithCancel(t.Context())
	f := &fixture{t: t, registry: health.NewRegistry(clock.System(), threshold), stop: cancel}
	r := Runner{Health: f.registry, Logger: slog.New(slog.NewTextHandler(f, nil)), Panicked: func() { f.panics.Add(1) }}
	var running sync.WaitGroup
	running.Go(func() {
		r.Run(ctx, Worker{Name: "test", Shard: 2, Problem: health.WorkerStalled}, func(ctx context.Context) {
			f.starts.Add(1)
			work(ctx)
		})
	})
	t.Cleanup(running.Wait)
	return f
}

// Write counts the log messages.
func (f *fixture) Write(b []byte) (int, error) {
	f.messages.Add(1)
	return len(b), nil
}

// wantAfter lets time pass, and checks the worker's problem. An empty cause stands for none.
func (f *fixture) wantAfter(d time.Duration, cause string) {
	f.t.Helper()
	<-time.After(d)
	synctest.Wait()
	got := ""
	for _, p := range f.registry.Problems() {
		got += p.Subject + " " + p.Cause
	}
	if strings.TrimPrefix(got, "test/2 ") != cause {
		f.t.Errorf("the problem is %q, want %q", got, cause)
	}
}

func (f *fixture) wantCount(what string, count *atomic.Int64, low, high int64) {
	f.t.Helper()
	if got := count.Load(); got < low || got > high {
		f.t.Errorf("got %d %s, want %d to %d", got, what, low, high)
	}
}

func TestLongStepAndIdleWorkerAreHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Int64
		f := start(t, func(ctx context.Context) {
			job := NewJob(ctx, "scanning")
			job.Watch(ctx, func() (<-chan struct{}, error) {
				steps.Add(1)
				for range 20 {
					<-time.After(threshold / 2)
					job.Advance()
				}
				return nil, nil
			})
		})
		for range 30 {
			f.wantAfter(threshold, "")
		}
		f.wantCount("steps", &steps, 1, 1)
		f.wantCount("log messages", &f.messages, 0, 0)
	})
}

func TestProgressDoesNotHideRepeatedFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var repaired atomic.Bool
		var steps atomic.Int64
		f := start(t, func(ctx context.Context) {
			job, other := NewJob(ctx, "scanning"), NewJob(ctx, "counting")
			job.Retry(ctx, func() error {
				steps.Add(1)
				job.Advance()
				other.Retry(ctx, func() error { return nil })
				if repaired.Load() {
					return nil
				}
				return errors.New("refused")
			})
			<-ctx.Done()
		})
		f.wantAfter(threshold-time.Second, "")
		f.wantAfter(time.Second, "scanning: refused")
		repaired.Store(true)
		f.wantAfter(maxRetryInterval, "")
		f.wantCount("steps", &steps, 30, 40)
		f.wantCount("starts", &f.starts, 1, 1)
		f.wantCount("log messages", &f.messages, 1, 1)
	})
}

func TestPanicInGoroutineRestartsWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var repaired, running atomic.Bool
		f := start(t, func(ctx context.Context) {
			if running.Swap(true) {
				t.Error("the worker restarted before its goroutines had returned")
			}
			Go(ctx, func() {
				<-ctx.Done()
				<-time.After(time.Second)
				running.Store(false)
			})
			Go(ctx, func() {
				if !repaired.Load() {
					panic("bug")
				}
			})
			<-ctx.Done()
		})
		f.wantAfter(0, "the test worker crashed: panic: bug")
		for range 200 {
			f.wantAfter(time.Second, "the test worker crashed: panic: bug")
		}
		repaired.Store(true)
		f.wantAfter(time.Second+maxRestartInterval+threshold, "")
		f.wantCount("panics", &f.panics, 20, 30)
		f.wantCount("log messages", &f.messages, 1, 1)
	})
}

func TestPanicThatStepRecoversIsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, func(ctx context.Context) {
			NewJob(ctx, "scanning").Retry(ctx, func() error { return errs.Guard(func() error { panic("bug") }) })
		})
		f.wantAfter(threshold, "scanning: panic: bug")
		f.wantCount("starts", &f.starts, 1, 1)
		f.wantCount("panics", &f.panics, 30, 40)
	})
}

func TestPanicResetsOnlyItsJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var resets atomic.Int64
		f := start(t, func(ctx context.Context) {
			job := NewJob(ctx, "scanning")
			reset := func() { resets.Add(1) }
			_ = job.DoOrReset(ctx, func() error { panic("bug") }, reset)
			_ = job.DoOrReset(ctx, func() error { return errors.New("refused") }, reset)
			_ = job.DoOrReset(ctx, func() error { return nil }, reset)
			<-ctx.Done()
		})
		f.wantAfter(0, "the test worker crashed: panic: bug")
		f.wantAfter(threshold, "")
		f.wantCount("resets", &resets, 1, 1)
		f.wantCount("starts", &f.starts, 1, 1)
		f.wantCount("panics", &f.panics, 1, 1)
	})
}

func TestWorkerThatDoesNotStopIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, func(context.Context) { _ = retry.Sleep(t.Context(), 4*threshold) })
		f.wantAfter(2*threshold, "")
		f.stop()
		f.wantAfter(threshold, "no progress while stopping the test worker")
		f.wantAfter(threshold, "")
	})
}
