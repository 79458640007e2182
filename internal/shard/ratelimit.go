package shard

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// NewRateLimiter returns a rate limiter with a fixed rate, shared by all its users. Unused capacity accumulates for at
// most a quarter of a second. A rate of 0 or less means no limit.
func NewRateLimiter(bytesPerSecond int64) RateLimiter {
	if bytesPerSecond <= 0 {
		return nil
	}
	return NewDynamicRateLimiter(func() int64 { return bytesPerSecond })
}

// NewDynamicRateLimiter is like NewRateLimiter, but looks up the rate on every call.
func NewDynamicRateLimiter(bytesPerSecond func() int64) RateLimiter {
	var mu sync.Mutex
	var free time.Time // when all bytes granted so far are paid for
	const spare = time.Second / 4
	return func(ctx context.Context, bytes int) error {
		mu.Lock()
		now := time.Now()
		if free.Before(now.Add(-spare)) {
			free = now.Add(-spare)
		}
		free = free.Add(time.Duration(float64(bytes) / float64(bytesPerSecond()) * float64(time.Second)))
		wait := free.Sub(now)
		mu.Unlock()
		if wait <= 0 {
			return ctx.Err()
		}
		return retry.Sleep(ctx, wait)
	}
}
