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
		w.continues(1)
		w.continues(2)
		w.found(1)
		time.Sleep(maxSuccessorWait)
		if !w.continues(1) {
			t.Error("the time spent on a transfer counted as waiting")
		}
		if w.continues(2) {
			t.Error("the wait did not end")
		}
	})
}

func TestSuccessorWaitLeavesTimeForShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w := newSuccessorWait(ctx)
		first := w.continues(1)
		time.Sleep(time.Second / 2)
		if !first || w.continues(1) {
			t.Error("the wait did not end after half of the timeout")
		}
	})
}
