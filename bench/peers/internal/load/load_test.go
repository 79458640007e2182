package load

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestRunCountsEveryAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		call := func(context.Context) error { <-time.After(300 * time.Millisecond); return nil }
		r, err := Run(t.Context(), []Caller{call, call, call}, Time{Warmup: time.Second, Duration: time.Second})
		if err != nil {
			t.Fatal(err)
		}
		// Each caller makes 7 calls, of which 2 start and finish within the measured second.
		if r.Acknowledged != 3*7 || r.Rate != 3*2 {
			t.Errorf("%d calls were acknowledged at a rate of %v, want 21 and 6", r.Acknowledged, r.Rate)
		}
	})
}

func TestRunStopsAtFirstFailure(t *testing.T) {
	broken := errors.New("broken")
	waits := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	fails := func(context.Context) error { return broken }
	if _, err := Run(t.Context(), []Caller{waits, fails}, Time{Duration: time.Hour}); !errors.Is(err, broken) {
		t.Errorf("ended with %v", err)
	}
}

func TestQuantile(t *testing.T) {
	sorted := make([]time.Duration, 101)
	for i := range sorted {
		sorted[i] = time.Duration(i) * time.Millisecond
	}
	if got := quantile(sorted, 0.99); got != 99 {
		t.Errorf("p99 of 0..100 ms is %v", got)
	}
	if got := quantile(nil, 0.5); got != 0 {
		t.Errorf("p50 of nothing is %v", got)
	}
}
