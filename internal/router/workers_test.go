package router

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
)

// leaderLog accepts appends that are bound to its current term.
type leaderLog struct {
	Replica
	term  atomic.Uint64
	taken atomic.Int64
}

func (l *leaderLog) Submit(calls []*event.Call) {
	for _, c := range calls {
		if !c.FencingToken.ValidIn(l.term.Load()) {
			c.Err = errs.New(errs.NoLeader, "over")
		} else {
			l.taken.Add(1)
		}
		c.Done(c)
	}
}

// becomeLeader makes the router's node the leader of shard 1 in a term.
func becomeLeader(r *Router, l *leaderLog, term uint64) {
	l.term.Store(term)
	r.SetLeaderTerm(1, l, term)
}

func newWorkerRouter() *Router { return New(Options{}) }

// workerRecorder records the terms in which a worker ran, and fails the test if two run concurrently.
type workerRecorder struct {
	t       *testing.T
	mu      sync.Mutex
	running int
	terms   []uint64
	handles []LeaderHandle
}

func (s *workerRecorder) work(ctx context.Context, handle LeaderHandle) {
	s.mu.Lock()
	if s.running++; s.running > 1 {
		s.t.Error("two workers run for one shard")
	}
	s.terms, s.handles = append(s.terms, handle.Term), append(s.handles, handle)
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	s.running--
	s.mu.Unlock()
}

func (s *workerRecorder) expect(running int, terms ...uint64) {
	s.t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running != running || !slices.Equal(s.terms, terms) {
		s.t.Fatalf("%d run, and there were terms %v; want %d, %v", s.running, s.terms, running, terms)
	}
}

func writes(t *testing.T, l LeaderHandle) error {
	_, err := l.Append(t.Context(), &event.Commit{})
	return err
}

func TestWorkerRunsOncePerTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log, early, late := newWorkerRouter(), &leaderLog{}, &workerRecorder{t: t}, &workerRecorder{t: t}
		r.RegisterWorker("test", health.WorkerStalled, early.work)
		early.expect(0)
		becomeLeader(r, log, 3)
		early.expect(1, 3)
		r.RegisterWorker("test", health.WorkerStalled, late.work)
		late.expect(1, 3)
		if err := writes(t, early.handles[0]); err != nil {
			t.Error(err)
		}
		becomeLeader(r, log, 0)
		early.expect(0, 3)
		becomeLeader(r, log, 5)
		early.expect(1, 3, 5)
		becomeLeader(r, log, 6) // without a notification that term 5 ended
		early.expect(1, 3, 5, 6)
		r.Drain(t.Context())
		becomeLeader(r, log, 7)
		late.expect(0, 3, 5, 6)
		for _, l := range early.handles {
			log.term.Store(l.Term)
			if err := writes(t, l); errs.CodeOf(err) != errs.NoLeader {
				t.Errorf("the Lead of term %d can still write after the term: %v", l.Term, err)
			}
		}
	})
}

// A leadership transfer waits until the worker has written its checkpoint.
func TestTransferWaitsForWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log := newWorkerRouter(), &leaderLog{}
		if becomeLeader(r, log, 2); !r.Yield(1) || !r.Yield(2) {
			t.Error("a transfer waits although there are no workers")
		}
		becomeLeader(r, log, 0) // otherwise the worker would also start in term 2
		var handle LeaderHandle
		r.RegisterWorker("test", health.WorkerStalled, func(ctx context.Context, l LeaderHandle) {
			handle = l
			<-ctx.Done()
			time.Sleep(transferWaitTimeout / 2)
			if err := writes(t, l); err != nil {
				t.Errorf("a worker could not write its checkpoint: %v", err)
			}
		})
		becomeLeader(r, log, 3)
		synctest.Wait()
		if r.Yield(1) {
			t.Error("a handover does not wait")
		}
		time.Sleep(transferWaitTimeout * 3 / 4)
		if !r.Yield(1) {
			t.Error("a handover waits for a worker that has returned")
		}
		if err := writes(t, handle); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a worker that has returned writes: %v", err)
		}
		becomeLeader(r, log, 0)
	})
}

// A stuck worker delays a transfer only briefly, and cannot write afterward.
func TestTransferWaitTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log, release := newWorkerRouter(), &leaderLog{}, make(chan struct{})
		var handle LeaderHandle
		r.RegisterWorker("test", health.WorkerStalled, func(_ context.Context, l LeaderHandle) {
			handle = l
			<-release
		})
		becomeLeader(r, log, 3)
		synctest.Wait()
		for began := time.Now(); !r.Yield(1); time.Sleep(transferWaitTimeout / 10) {
			if time.Since(began) > transferWaitTimeout {
				t.Fatal("the handover still waits")
			}
		}
		if err := writes(t, handle); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a stuck worker can still write: %v", err)
		}
		began := time.Now()
		if r.Drain(t.Context()); time.Since(began) > transferWaitTimeout {
			t.Error("the router waits longer than a handover")
		}
		close(release)
	})
}

// After a failed transfer, the shard's workers restart.
func TestWorkersResumeAfterFailedTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log, s := newWorkerRouter(), &leaderLog{}, &workerRecorder{t: t}
		r.RegisterWorker("test", health.WorkerStalled, s.work)
		becomeLeader(r, log, 3)
		s.expect(1, 3)
		for range 20 {
			r.Yield(1)
			time.Sleep(resumeDelay / 4)
		}
		s.expect(0, 3)
		time.Sleep(resumeDelay)
		s.expect(1, 3, 3)
		if err := writes(t, s.handles[0]); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("the first worker can still write after the second has started: %v", err)
		}
		if err := writes(t, s.handles[1]); err != nil {
			t.Error(err)
		}
		r.Drain(t.Context())
	})
}

// A stuck worker cannot write once its successors start, even if the transfer was never retried.
func TestStuckWorkerIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log, release := newWorkerRouter(), &leaderLog{}, make(chan struct{})
		var stuck LeaderHandle
		r.RegisterWorker("test", health.WorkerStalled, func(_ context.Context, l LeaderHandle) {
			stuck = l
			<-release
		})
		becomeLeader(r, log, 3)
		synctest.Wait()
		if r.Yield(1) {
			t.Fatal("a handover does not wait")
		}
		time.Sleep(2 * resumeDelay)
		if err := writes(t, stuck); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a stuck worker can still write long after it was stopped: %v", err)
		}
		r.Drain(t.Context())
		close(release)
	})
}

func TestWorkerRestartsWithNewHandleAfterPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log, restarted, other := newWorkerRouter(), &leaderLog{}, &workerRecorder{t: t}, &workerRecorder{t: t}
		var crashed LeaderHandle
		r.RegisterWorker("test", health.WorkerStalled, func(ctx context.Context, l LeaderHandle) {
			if crashed.Term == 0 {
				crashed = l
				panic("a fault")
			}
			restarted.work(ctx, l)
		})
		r.RegisterWorker("test", health.WorkerStalled, other.work)
		becomeLeader(r, log, 3)
		time.Sleep(time.Second)
		restarted.expect(1, 3)
		other.expect(1, 3)
		if err := writes(t, crashed); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a write of the crashed worker returned %v, want no_leader", err)
		}
		if err := writes(t, restarted.handles[0]); err != nil {
			t.Errorf("the restarted worker cannot write: %v", err)
		}
		r.Drain(t.Context())
	})
}
