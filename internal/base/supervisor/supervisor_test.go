package supervisor

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// job is a task whose definition is a number. Its worker is that number, and 0 means paused.
type job struct {
	*Task[int]
	definition int
}

// fixture runs one loop whose workers take a second to start and a second to stop.
type fixture struct {
	Group[string, int, *job]
	beforeStart func() error // may be nil
	workers     atomic.Int32
	starts      atomic.Int32

	mu      sync.Mutex
	want    map[string]int
	version uint64
	changed chan struct{}
}

func (f *fixture) set(want map[string]int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.changed != nil {
		close(f.changed)
	}
	f.want, f.changed = want, make(chan struct{})
}

func (f *fixture) run(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() {
		f.Run(ctx, Loop[string, int, *job]{
			Plan: func() Plan[string, int] {
				f.mu.Lock()
				defer f.mu.Unlock()
				return Plan[string, int]{Want: maps.Clone(f.want), Version: f.version, Resources: f.changed}
			},
			Keep: func(j *job, next int) bool { return j.definition == next },
			New: func(_ string, definition int, _ *job) *job {
				j := &job{definition: definition}
				j.Task = NewTask[int](Config{
					Logger: slog.New(slog.DiscardHandler), Paused: definition == 0,
					Backoff: retry.Backoff{Min: time.Minute, Max: time.Hour},
					Work:    func(ctx context.Context) error { return f.work(ctx, t, j) },
				})
				return j
			},
		})
	})
	stop = func() { cancel(); done.Wait() }
	t.Cleanup(stop)
	return stop
}

func (f *fixture) work(ctx context.Context, t *testing.T, j *job) error {
	f.starts.Add(1)
	if f.workers.Add(1) > 1 {
		t.Error("a worker started before its predecessor had stopped")
	}
	defer f.workers.Add(-1)
	<-time.After(time.Second)
	if f.beforeStart != nil {
		if err := f.beforeStart(); err != nil {
			return err
		}
	}
	j.Set(&j.definition, nil)
	<-ctx.Done()
	<-time.After(time.Second)
	return nil
}

// worker returns the worker that Do finds for the key "a", or 0 and the reason why there is none.
func (f *fixture) worker(ctx context.Context) (n int, err error) {
	err = f.Do(ctx, "a", func(j *job) error {
		w, why := j.Worker()
		if w != nil {
			n = *w
		}
		return why
	})
	return n, err
}

func TestDoWaitsForStartAndReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{}
		f.set(map[string]int{"a": 1})
		stop := f.run(t)
		for _, definition := range []int{1, 2, 0, 3} {
			f.set(map[string]int{"a": definition})
			if synctest.Wait(); len(f.All()) != 1 {
				t.Errorf("definition %d: the task is missing during its replacement", definition)
			}
			if got, err := f.worker(t.Context()); got != definition || err != nil {
				t.Errorf("got worker %d, %v; want %d", got, err, definition)
			}
		}
		go stop()
		synctest.Wait()
		if _, err := f.worker(t.Context()); !errors.Is(err, ErrRemoved) || f.workers.Load() != 0 {
			t.Errorf("after the loop ended: %v, %d workers", err, f.workers.Load())
		}
	})
}

func TestDoRepeatsInterruptedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, calls := &fixture{}, 0
		f.set(map[string]int{"a": 1})
		f.run(t)
		synctest.Wait()
		err := f.Do(t.Context(), "a", func(j *job) error {
			if calls++; j.definition == 2 {
				return nil
			}
			f.set(map[string]int{"a": 2})
			return ErrWorkerStopped
		})
		if err != nil || calls != 2 {
			t.Errorf("%d calls, %v", calls, err)
		}
	})
}

func TestSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{}
		f.set(map[string]int{"a": 1})
		time.AfterFunc(placementTimeout/2, func() { f.run(t) })
		if f.SyncUntil(t.Context(), 0, func() bool { return f.Get("a") != nil }); f.Get("a") == nil {
			t.Fatal("SyncUntil did not wait for the loop to begin")
		}
		f.set(map[string]int{"a": 2})
		if f.Sync(t.Context(), 0); f.Get("a").definition != 2 {
			t.Error("Sync did not wait for a change that kept the version")
		}
		f.mu.Lock()
		f.want, f.version = nil, 1 // the notification is still to come
		f.mu.Unlock()
		if f.Sync(t.Context(), 1); len(f.All()) != 0 || f.workers.Load() != 0 {
			t.Error("Sync did not wait for the version")
		}
	})
}

func TestFailureIsRetriedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		f := &fixture{beforeStart: func() error { return refused }}
		f.set(map[string]int{"a": 1})
		f.run(t)
		<-time.After(10 * time.Minute) // attempts after 0, 1, 3 and 7 minutes
		if _, err := f.worker(t.Context()); !errors.Is(err, refused) || f.starts.Load() != 4 {
			t.Errorf("%d attempts, %v", f.starts.Load(), err)
		}
	})
}

func TestPanicStopsTaskUntilResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{}
		f.beforeStart = func() error {
			if f.starts.Load() == 1 {
				panic("injected bug")
			}
			return nil
		}
		f.set(map[string]int{"a": 1})
		f.run(t)
		<-time.After(24 * time.Hour)
		if _, err := f.worker(t.Context()); errs.AsPanic(err) == nil || f.starts.Load() != 1 {
			t.Fatalf("%d attempts, %v", f.starts.Load(), err)
		}
		f.Get("a").Resume()
		if got, err := f.worker(t.Context()); got != 1 || err != nil {
			t.Errorf("after Resume: worker %d, %v", got, err)
		}
	})
}

func TestPanicOfLoopStopsTheTasksThatItHasCreated(t *testing.T) {
	var g Group[string, int, *job]
	created, stopped := 0, 0
	loop := Loop[string, int, *job]{
		Plan: func() Plan[string, int] { return Plan[string, int]{Want: map[string]int{"a": 1, "b": 1}} },
		New: func(string, int, *job) *job {
			if created == 1 {
				panic("bug")
			}
			created++
			work := func(ctx context.Context) error { return retry.Sleep(ctx, time.Hour) }
			return &job{Task: NewTask[int](Config{Work: work, Stopped: func() { stopped++ }})}
		},
	}
	err := errs.Guard(func() error {
		g.Run(t.Context(), loop)
		return nil
	})
	if errs.AsPanic(err) == nil || stopped != 1 || len(g.All()) != 0 {
		t.Errorf("got %v, %d stopped tasks and %d remaining; want a panic, 1 and 0", err, stopped, len(g.All()))
	}
}
