package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSuccessorWaitRestartsAfterAFailedTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSuccessorWait(t.Context())
		w.keepWaiting(1)
		w.keepWaiting(2)
		w.reset(1)
		time.Sleep(maxSuccessorWait)
		if !w.keepWaiting(1) {
			t.Error("the time spent on a transfer counted as waiting")
		}
		if w.keepWaiting(2) {
			t.Error("the wait did not end")
		}
	})
}

func TestSuccessorWaitLeavesTimeForShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w := newSuccessorWait(ctx)
		first := w.keepWaiting(1)
		time.Sleep(time.Second / 2)
		if !first || w.keepWaiting(1) {
			t.Error("the wait did not end after half of the timeout")
		}
	})
}
