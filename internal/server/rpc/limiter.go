package rpc

import (
	"context"
	"math"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

const (
	// receiveSlots is how many requests, across all connections, may be received concurrently regardless of memory use.
	receiveSlots = 32
	// slotWait is how long a request waits for a slot before it may be admitted on the basis of free memory. This keeps
	// slow or idle senders from blocking other clients.
	slotWait = 250 * time.Millisecond
	// overflowInterval is the minimum time between such admissions. It lets the memory use of one request show before
	// the next is admitted.
	overflowInterval = 20 * time.Millisecond
	// memoryPressureRatio is the fraction of the memory limit above which no request is admitted without a slot.
	memoryPressureRatio = 0.75
)

// receiveLimiter limits the total memory of partially received requests, which gRPC buffers and no budget counts.
type receiveLimiter struct {
	slots        chan struct{}
	lastOverflow atomic.Int64 // time of the last admission without a slot, in Unix nanoseconds
}

func newReceiveLimiter() *receiveLimiter {
	return &receiveLimiter{slots: make(chan struct{}, receiveSlots)}
}

// acquire waits until a request may be received, and reports whether it took a slot. Pass the result to release.
func (c *receiveLimiter) acquire(ctx context.Context) (hasSlot bool) {
	select {
	case c.slots <- struct{}{}:
		return true
	default:
	}
	timer := time.NewTimer(slotWait)
	defer timer.Stop()
	for {
		select {
		case c.slots <- struct{}{}:
			return true
		case <-ctx.Done():
			return false // the receive call reports the cancellation
		case <-timer.C:
			if c.allowOverflow(time.Now()) && !underMemoryPressure() {
				return false
			}
			timer.Reset(overflowInterval)
		}
	}
}

func (c *receiveLimiter) release(hasSlot bool) {
	if hasSlot {
		<-c.slots
	}
}

// allowOverflow reports whether enough time has passed to admit another request without a slot.
func (c *receiveLimiter) allowOverflow(now time.Time) bool {
	last := c.lastOverflow.Load()
	return now.UnixNano()-last >= int64(overflowInterval) && c.lastOverflow.CompareAndSwap(last, now.UnixNano())
}

// underMemoryPressure reports whether the heap is close to the process's memory limit, if there is one.
func underMemoryPressure() bool {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return false
	}
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return heap[0].Value.Kind() == metrics.KindUint64 && float64(heap[0].Value.Uint64()) > memoryPressureRatio*float64(limit)
}
