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
	arrivingTogether = 32
	// slotWait is how long a request waits for a slot before it may be admitted on the basis of free memory. This keeps
	// slow or idle senders from blocking other clients.
	crowdPatience = 250 * time.Millisecond
	// overflowInterval is the minimum time between such admissions. It lets the memory use of one request show before
	// the next is admitted.
	crowdStep = 20 * time.Millisecond
	// memoryPressureRatio is the fraction of the memory limit above which no request is admitted without a slot.
	crowdedPart = 0.75
)

// receiveLimiter limits the total memory of partially received requests, which gRPC buffers and no budget counts.
type crowd struct {
	places chan struct{}
	last   atomic.Int64 // time of the last admission without a slot, in Unix nanoseconds
}

func newCrowd() *crowd { return &crowd{places: make(chan struct{}, arrivingTogether)} }

// acquire waits until a request may be received, and reports whether it took a slot. Pass the result to release.
func (c *crowd) enter(ctx context.Context) (placed bool) {
	select {
	case c.places <- struct{}{}:
		return true
	default:
	}
	timer := time.NewTimer(crowdPatience)
	defer timer.Stop()
	for {
		select {
		case c.places <- struct{}{}:
			return true
		case <-ctx.Done():
			return false // the receive call reports the cancellation
		case <-timer.C:
			if c.oneMore(time.Now()) && !memoryIsShort() {
				return false
			}
			timer.Reset(crowdStep)
		}
	}
}

func (c *crowd) leave(placed bool) {
	if placed {
		<-c.places
	}
}

// allowOverflow reports whether enough time has passed to admit another request without a slot.
func (c *crowd) oneMore(now time.Time) bool {
	last := c.last.Load()
	return now.UnixNano()-last >= int64(crowdStep) && c.last.CompareAndSwap(last, now.UnixNano())
}

// underMemoryPressure reports whether the heap is close to the process's memory limit, if there is one.
func memoryIsShort() bool {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return false
	}
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return heap[0].Value.Kind() == metrics.KindUint64 && float64(heap[0].Value.Uint64()) > crowdedPart*float64(limit)
}
