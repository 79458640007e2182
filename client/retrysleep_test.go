package client

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestNoRetryStartsJustBeforeTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for delay, retries := range map[time.Duration]bool{900 * time.Millisecond: true, time.Second - time.Millisecond/2: false} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := sleepBeforeRetry(ctx, delay); (err == nil) != retries {
				t.Errorf("a delay of %v within a second returned %v", delay, err)
			}
			cancel()
		}
	})
}
