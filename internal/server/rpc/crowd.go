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
	// arrivingTogether is how many requests of all connections may be on their way in at once, whatever memory there
	// is.
	arrivingTogether = 32
	// crowdPatience is how long others wait for one of those places before free memory decides: so clients that send
	// slowly, or nothing, do not keep the others out.
	crowdPatience = 250 * time.Millisecond
	// crowdStep is how often one more is let in then: what came of the one before shows by the next.
	crowdStep = 20 * time.Millisecond
	// crowdedPart is the part of the memory limit above which nobody more is let in.
	crowdedPart = 0.75
)

// crowd bounds what requests that are on their way in take together. gRPC keeps what came of each, which no budget
// counts before it is whole.
type crowd struct {
	places chan struct{}
	last   atomic.Int64 // when one was let in beyond the places, in Unix nanoseconds
}

func newCrowd() *crowd { return &crowd{places: make(chan struct{}, arrivingTogether)} }

// enter waits until a request may come in, and reports whether it has a place to leave.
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
			return false // receiving says so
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

// oneMore reports whether it is time to let somebody in without a place.
func (c *crowd) oneMore(now time.Time) bool {
	last := c.last.Load()
	return now.UnixNano()-last >= int64(crowdStep) && c.last.CompareAndSwap(last, now.UnixNano())
}

// memoryIsShort reports whether what the process holds comes near its memory limit, if it has one.
func memoryIsShort() bool {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return false
	}
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return heap[0].Value.Kind() == metrics.KindUint64 && float64(heap[0].Value.Uint64()) > crowdedPart*float64(limit)
}
