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
				t.Fatal("no slot was available")
			}
		}
		began := time.Now()
		if c.acquire(t.Context()) || time.Since(began) < slotWait {
			t.Fatal("a request beyond the limit did not wait for a slot")
		}
		time.AfterFunc(slotWait/2, func() { c.release(true) })
		if !c.acquire(t.Context()) {
			t.Fatal("the request did not take the freed slot")
		}

		defer debug.SetMemoryLimit(debug.SetMemoryLimit(1)) // the heap always exceeds this limit
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if c.acquire(ctx) || ctx.Err() == nil {
			t.Fatal("a request was admitted under memory pressure")
		}
	})
}
