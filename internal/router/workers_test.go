package router

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// ledLog accepts appends that are bound to its current term.
type ledLog struct {
	Replica
	term  atomic.Uint64
	taken atomic.Int64
}

func (l *ledLog) Submit(calls []*event.Call) {
	for _, c := range calls {
		if !c.Tenure.Lasts(l.term.Load()) {
			c.Err = errs.New(errs.NoLeader, "over")
		} else {
			l.taken.Add(1)
		}
		c.Done(c)
	}
}

// led makes the router's node the leader of shard 1 in a term.
func led(r *Router, l *ledLog, term uint64) {
	l.term.Store(term)
	r.Leading(1, l, term)
}

func newLeads() *Router { return New(Options{Logger: slog.New(slog.DiscardHandler)}) }

// spans records the terms in which a worker ran, and fails the test if two run concurrently.
type spans struct {
	t       *testing.T
	mu      sync.Mutex
	running int
	terms   []uint64
	leads   []Lead
}

func (s *spans) work(ctx context.Context, lead Lead) {
	s.mu.Lock()
	if s.running++; s.running > 1 {
		s.t.Error("two workers run for one shard")
	}
	s.terms, s.leads = append(s.terms, lead.Term), append(s.leads, lead)
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	s.running--
	s.mu.Unlock()
}

func (s *spans) expect(running int, terms ...uint64) {
	s.t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running != running || !slices.Equal(s.terms, terms) {
		s.t.Fatalf("%d run, and there were terms %v; want %d, %v", s.running, s.terms, running, terms)
	}
}

func writes(t *testing.T, l Lead) error {
	_, err := l.Append(t.Context(), &event.Commit{})
	return err
}

func TestWorkLastsForATerm(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		r, log, early, late := newLeads(), &ledLog{}, &spans{t: t}, &spans{t: t}
		r.Leads(early.work)
		early.expect(0)
		led(r, log, 3)
		early.expect(1, 3)
		r.Leads(late.work)
		late.expect(1, 3)
		if err := writes(t, early.leads[0]); err != nil {
			t.Error(err)
		}
		led(r, log, 0)
		early.expect(0, 3)
		led(r, log, 5)
		early.expect(1, 3, 5)
		led(r, log, 6) // without a notification that term 5 ended
		early.expect(1, 3, 5, 6)
		r.Drain(t.Context())
		led(r, log, 7)
		late.expect(0, 3, 5, 6)
		for _, l := range early.leads {
			log.term.Store(l.Term)
			if err := writes(t, l); errs.CodeOf(err) != errs.NoLeader {
				t.Errorf("the Lead of term %d can still write after the term: %v", l.Term, err)
			}
		}
	})
}

// A leadership transfer waits until the worker has written its checkpoint.
func TestAHandoverWaitsForWorkers(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		r, log := newLeads(), &ledLog{}
		if led(r, log, 2); !r.Yield(1) || !r.Yield(2) {
			t.Error("a transfer waits although there are no workers")
		}
		led(r, log, 0) // otherwise the worker would also start in term 2
		var lead Lead
		r.Leads(func(ctx context.Context, l Lead) {
			lead = l
			<-ctx.Done()
			time.Sleep(handoverWait / 2)
			if err := writes(t, l); err != nil {
				t.Errorf("a worker could not write its checkpoint: %v", err)
			}
		})
		led(r, log, 3)
		synctest.Wait()
		if r.Yield(1) {
			t.Error("a handover does not wait")
		}
		time.Sleep(handoverWait * 3 / 4)
		if !r.Yield(1) {
			t.Error("a handover waits for a worker that has returned")
		}
		if err := writes(t, lead); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a worker that has returned writes: %v", err)
		}
		led(r, log, 0)
	})
}

// A stuck worker delays a transfer only briefly, and cannot write afterward.
func TestHandoverTimesOut(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		r, log, release := newLeads(), &ledLog{}, make(chan struct{})
		var lead Lead
		r.Leads(func(_ context.Context, l Lead) {
			lead = l
			<-release
		})
		led(r, log, 3)
		synctest.Wait()
		for began := time.Now(); !r.Yield(1); time.Sleep(handoverWait / 10) {
			if time.Since(began) > handoverWait {
				t.Fatal("the handover still waits")
			}
		}
		if err := writes(t, lead); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a stuck worker can still write: %v", err)
		}
		began := time.Now()
		if r.Drain(t.Context()); time.Since(began) > handoverWait {
			t.Error("the router waits longer than a handover")
		}
		close(release)
	})
}

// After a failed transfer, the shard's workers restart.
func TestWorkResumesWhenTheLeadershipStays(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		r, log, s := newLeads(), &ledLog{}, &spans{t: t}
		r.Leads(s.work)
		led(r, log, 3)
		s.expect(1, 3)
		for range 20 {
			r.Yield(1)
			time.Sleep(resumeAfter / 4)
		}
		s.expect(0, 3)
		time.Sleep(resumeAfter)
		s.expect(1, 3, 3)
		if err := writes(t, s.leads[0]); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("the first worker can still write after the second has started: %v", err)
		}
		if err := writes(t, s.leads[1]); err != nil {
			t.Error(err)
		}
		r.Drain(t.Context())
	})
}

// A stuck worker cannot write once its successors start, even if the transfer was never retried.
func TestStuckWorkerIsFenced(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		r, log, release := newLeads(), &ledLog{}, make(chan struct{})
		var stuck Lead
		r.Leads(func(_ context.Context, l Lead) {
			stuck = l
			<-release
		})
		led(r, log, 3)
		synctest.Wait()
		if r.Yield(1) {
			t.Fatal("a handover does not wait")
		}
		time.Sleep(2 * resumeAfter)
		if err := writes(t, stuck); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("a stuck worker can still write long after it was stopped: %v", err)
		}
		r.Drain(t.Context())
		close(release)
	})
}

func TestAPanicStaysInItsWorker(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var panics atomic.Int64
		r := New(Options{Logger: slog.New(slog.DiscardHandler), Panicked: func() { panics.Add(1) }})
		log, s := &ledLog{}, &spans{t: t}
		r.Leads(func(context.Context, Lead) { panic("a fault") })
		r.Leads(s.work)
		led(r, log, 3)
		s.expect(1, 3)
		led(r, log, 4)
		s.expect(1, 3, 4)
		if panics.Load() != 2 {
			t.Errorf("%d panics were counted, want one in each term", panics.Load())
		}
		r.Drain(t.Context())
	})
}
