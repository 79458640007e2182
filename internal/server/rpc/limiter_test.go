package rpc

import (
	"context"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

// Requests without a slot wait briefly, and are then admitted one at a time unless memory is low.
func TestReceiveLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReceiveLimiter()
		for range receiveSlots {
			if !c.acquire(t.Context()) {
				t.Fatal("there was no place")
			}
		}
		began := time.Now()
		if c.acquire(t.Context()) || time.Since(began) < slotWait {
			t.Fatal("one more did not wait for a place")
		}
		time.AfterFunc(slotWait/2, func() { c.release(true) })
		if !c.acquire(t.Context()) {
			t.Fatal("it did not take the place that became free")
		}

		defer debug.SetMemoryLimit(debug.SetMemoryLimit(1)) // the heap always exceeds this limit
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if c.acquire(ctx) || ctx.Err() == nil {
			t.Fatal("it came in although memory is short")
		}
	})
}
