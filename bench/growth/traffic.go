//go:build linux

package main

import (
	"context"
	"log"
	"sync"
	"time"
)

// waits summarizes the calls that ran during an operation.
type waits struct {
	Calls, Failed int
	Longest       time.Duration
}

// traffic runs callers in the background.
type traffic struct {
	stopping chan struct{}
	callers  sync.WaitGroup
	mu       sync.Mutex
	waits    waits
}

func newTraffic() *traffic { return &traffic{stopping: make(chan struct{})} }

// add starts a caller that makes a call at an interval.
func (t *traffic) add(ctx context.Context, interval time.Duration, call func(ctx context.Context) error) {
	t.callers.Go(func() {
		tick := time.Tick(interval)
		for ctx.Err() == nil {
			start := time.Now()
			err := call(ctx)
			t.record(time.Since(start), err)
			select {
			case <-t.stopping:
				return
			case <-tick:
			}
		}
	})
}

func (t *traffic) record(wait time.Duration, err error) {
	const maxLogged = 10
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waits.Calls++
	t.waits.Longest = max(t.waits.Longest, wait)
	if err == nil {
		return
	}
	t.waits.Failed++
	if t.waits.Failed <= maxLogged {
		log.Print("a call failed: ", err)
	}
}

// stop waits for the calls in progress.
func (t *traffic) stop() waits {
	close(t.stopping)
	t.callers.Wait()
	return t.waits
}
