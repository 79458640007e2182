package cdc

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// Signal wakes the receiver of a channel with a capacity of one. It never blocks.
func Signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Poll calls done at the given interval until it returns true or an error, or ctx ends.
func Poll(ctx context.Context, interval time.Duration, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := retry.Sleep(ctx, interval); err != nil {
			return err
		}
	}
}
