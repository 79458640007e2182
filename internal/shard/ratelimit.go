package shard

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// Budget returns a rate limiter with a fixed rate, shared by all its users. Unused capacity accumulates for at most a
// quarter of a second. A rate of 0 or less means no limit.
func Budget(bytesPerSecond int64) Pace {
	if bytesPerSecond <= 0 {
		return nil
	}
	return Varying(func() int64 { return bytesPerSecond })
}

// Varying is like Budget, but looks up the rate on every call.
func Varying(bytesPerSecond func() int64) Pace {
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
