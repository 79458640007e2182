package main

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// operation is one call. caller is less than the number of concurrent callers.
type operation func(ctx context.Context, caller int) error

// result describes the calls that completed after the warm-up.
type result struct {
	Rate         float64 `json:"rate"`
	P50          float64 `json:"p50_ms"`
	P99          float64 `json:"p99_ms"`
	Slowest      float64 `json:"slowest_ms"`
	Acknowledged int64   `json:"acknowledged"` // includes the warm-up
}

// repeat runs concurrent callers, each of which waits for one call before it makes the next.
func repeat(ctx context.Context, callers int, warmup, duration time.Duration, op operation) (result, error) {
	start := time.Now().Add(warmup)
	latencies := make([][]time.Duration, callers)
	var acknowledged atomic.Int64
	var g errgroup.Group
	for caller := range callers {
		g.Go(func() error {
			for {
				sent := time.Now()
				if err := op(ctx, caller); err != nil {
					return err
				}
				acknowledged.Add(1)
				now := time.Now()
				if now.After(start) {
					latencies[caller] = append(latencies[caller], now.Sub(sent))
				}
				if now.Sub(start) > duration {
					return nil
				}
			}
		})
	}
	if err := g.Wait(); err != nil {
		return result{}, err
	}
	elapsed := time.Since(start)
	all := slices.Concat(latencies...)
	slices.Sort(all)
	return result{
		Rate:         float64(len(all)) / elapsed.Seconds(),
		P50:          all[len(all)/2].Seconds() * 1000,
		P99:          all[len(all)*99/100].Seconds() * 1000,
		Slowest:      all[len(all)-1].Seconds() * 1000,
		Acknowledged: acknowledged.Load(),
	}, nil
}
