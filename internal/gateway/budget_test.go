package gateway

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

func TestBudgetEnforcesLimit(t *testing.T) {
	b := newSharedBudget(10)
	if b.Acquire(4) != nil || b.Acquire(6) != nil {
		t.Fatal("rejected within the limit")
	}
	if err := b.Acquire(1); errs.CodeOf(err) != errs.Busy {
		t.Fatal(err)
	}
	b.Release(1)
	if b.Acquire(1) != nil {
		t.Fatal("released bytes were not reusable")
	}
}

func TestBudgetAdmitsOversizedRequestWhenIdle(t *testing.T) {
	b := newSharedBudget(10)
	if b.Acquire(50) != nil {
		t.Fatal("an empty budget rejected a request")
	}
	if b.Acquire(1) == nil {
		t.Fatal("more bytes were admitted alongside the oversized request")
	}
}

func TestBudgetWaits(t *testing.T) {
	b := newSharedBudget(10)
	var wg sync.WaitGroup
	for range 50 {
		wg.Go(func() {
			if err := b.Wait(t.Context(), 7); err != nil {
				t.Error(err)
			}
			b.Release(7)
		})
	}
	wg.Wait()
	if b.used != 0 {
		t.Fatalf("%d left over", b.used)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := b.Acquire(10); err != nil {
		t.Fatal(err)
	}
	if err := b.Wait(ctx, 1); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

// Bytes reserved by one connection are unavailable to the node's other connections.
func TestBudgetsShareParent(t *testing.T) {
	shared := newSharedBudget(10)
	l := limits.Default()
	m := &Memory{Requests: shared}
	one, other := NewBudget(&l, m), NewBudget(&l, m)
	if one.Acquire(7) != nil {
		t.Fatal("rejected within both limits")
	}
	if err := other.Acquire(7); errs.CodeOf(err) != errs.Busy || errs.As(err).Details["limit"] != "memory_limit" {
		t.Fatal(err)
	}
	if other.Used() != 0 {
		t.Fatal("bytes rejected by the shared budget were charged to the connection")
	}
	elapsed := make(chan error, 1)
	go func() { elapsed <- other.Wait(t.Context(), 7) }()
	one.Release(7)
	if err := <-elapsed; err != nil || shared.Used() != 7 {
		t.Fatal(err, shared.Used())
	}
	if err := one.WaitUntil(t.Context(), 7, time.Now()); errs.CodeOf(err) != errs.Busy {
		t.Fatal(err)
	}
}

// Completed epochs do not accumulate behind the current one.
func TestCompletedEpochsAreUnlinked(t *testing.T) {
	g := &topicManager{epoch: newAppendEpoch(nil)}
	for range 100 {
		before := g.startEpoch()
		if err := before.wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		g.dropEpoch(before)
	}
	if g.epoch.prev != nil {
		t.Fatal("completed epochs are still linked")
	}
}
