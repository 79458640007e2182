// Package retry provides the waits of retry and polling loops: a sleep that ends with its context, and an exponential
// backoff. It uses the real clock. Code that runs in the simulator takes its time from its caller instead.
package retry

import (
	"context"
	"time"
)

// Sleep waits for d and returns nil, or returns ctx.Err() as soon as ctx is done.
func Sleep(ctx context.Context, d time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Backoff produces delays that start at Min and double up to Max. It is not safe for concurrent use.
type Backoff struct {
	Min, Max time.Duration

	last time.Duration // the previous delay, or 0 before the first
}

// Next returns the delay before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.Min), b.Max)
	return b.last
}

// Wait sleeps for the next delay. It returns ctx.Err() as soon as ctx is done.
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset makes the next delay Min again. Call it after an attempt has succeeded.
func (b *Backoff) Reset() { b.last = 0 }
