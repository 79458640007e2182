package system

import (
	"context"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stoppedClockTimeout is the real time for which a scenario's virtual clock may stop. It does not limit the whole
// scenario, which runs at the lowest priority in CI and can get almost no CPU time for minutes.
const stoppedClockTimeout = 5 * time.Minute

// watchdog detects that a virtual clock has stopped.
type watchdog struct{ advanced atomic.Bool }

// feed must run in virtual time.
func (w *watchdog) feed(ctx context.Context) {
	repeatUntilDone(ctx, 100*time.Millisecond, func() { w.advanced.Store(true) })
}

// watch must run in real time.
func (w *watchdog) watch(ctx context.Context, onStop func()) {
	repeatUntilDone(ctx, stoppedClockTimeout, func() {
		if !w.advanced.Swap(false) {
			onStop()
		}
	})
}

func repeatUntilDone(ctx context.Context, interval time.Duration, do func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
			do()
		}
	}
}

func reportStoppedClock() {
	debug.SetTraceback("all")
	panic("the virtual clock has not advanced for " + stoppedClockTimeout.String())
}

func TestWatchdog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const running = 3 * stoppedClockTimeout
		fed, stopFeeding := context.WithTimeout(t.Context(), running)
		defer stopFeeding()
		watched, stopWatching := context.WithTimeout(t.Context(), time.Hour)
		defer stopWatching()
		var w watchdog
		began := time.Now()
		go w.feed(fed)
		w.watch(watched, stopWatching)
		if stopped := time.Since(began) - running; stopped < stoppedClockTimeout || stopped > 2*stoppedClockTimeout {
			t.Errorf("the watchdog fired %v after the last progress, want one to two timeouts", stopped)
		}
	})
}
