package importcmd

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
)

func TestWindowIsBounded(t *testing.T) {
	w := newWindow(8)
	var inside, limit atomic.Int32
	var all sync.WaitGroup
	for range 200 {
		if err := w.acquire(t.Context()); err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			defer w.release()
			n := inside.Add(1)
			for m := limit.Load(); n > m && !limit.CompareAndSwap(m, n); m = limit.Load() {
			}
			inside.Add(-1)
		})
	}
	if err := w.waitIdle(t.Context()); err != nil {
		t.Fatal(err)
	}
	all.Wait()
	if limit.Load() > 8 || w.inFlight != 0 {
		t.Errorf("up to %d in flight, %d remaining", limit.Load(), w.inFlight)
	}
}

func TestWindowHonorsCancellation(t *testing.T) {
	w := newWindow(1)
	ctx, cancel := context.WithCancel(t.Context())
	if err := w.acquire(ctx); err != nil {
		t.Fatal(err)
	}
	full, idle := make(chan error), make(chan error)
	go func() { full <- w.acquire(ctx) }()
	go func() { idle <- w.waitIdle(ctx) }()
	cancel()
	if err := <-full; !errors.Is(err, context.Canceled) {
		t.Errorf("enter gave %v", err)
	}
	if err := <-idle; !errors.Is(err, context.Canceled) {
		t.Errorf("idle gave %v", err)
	}
	w.release()
	if err := w.waitIdle(t.Context()); err != nil {
		t.Error(err)
	}
}
