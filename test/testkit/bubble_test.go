package testkit

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// With synctest.Test in place of Bubble, this test crashes the race detector of Go 1.26.
func TestBubbleFiresTimersFromManyGoroutines(t *testing.T) {
	const goroutines, timers = 8, 5_000
	Bubble(t, func(t *testing.T) {
		var fired atomic.Int64
		var wg sync.WaitGroup
		for range goroutines {
			wg.Go(func() {
				for range timers {
					<-time.After(0) // an expired timer fires on the thread that receives from it
					fired.Add(1)
				}
			})
		}
		wg.Wait()
		if got := fired.Load(); got != goroutines*timers {
			t.Errorf("%d timers fired, want %d", got, goroutines*timers)
		}
	})
}
