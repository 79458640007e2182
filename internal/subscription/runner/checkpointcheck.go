package runner

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A transaction notices that its database has been restored, because the checkpoint differs. An idle lane runs no
// transactions, so it verifies the checkpoint periodically, and before Wait succeeds.

const (
	// verifyInterval is how long a lane may be idle before it verifies its checkpoint.
	verifyInterval = 20 * time.Second
	verifyTimeout  = 10 * time.Second
)

// checkpointCheck is the state of a worker's verifications.
type checkpointCheck struct {
	running bool      // the core is suspended, because a transaction would compete for the row's lock
	at      time.Time // when the lane last used the sink
	waiters []chan<- bool
}

// verifyCheckpoint starts a verification if one is due. It returns the time at which to call it again.
func (w *worker) verifyCheckpoint(ctx context.Context) time.Time {
	sink, can := w.pipeline.TxSink.(subscription.Verifier)
	if !can {
		return time.Time{}
	}
	c, waiters, now := w.core, w.check.waiters, time.Now()
	w.check.waiters = nil
	resp := func(valid bool) {
		for _, got := range waiters {
			got <- valid
		}
	}
	if idle, valid := c.Idle(); !valid || !idle {
		w.check.at = now
		resp(valid)
		return time.Time{}
	}
	if next := w.check.at.Add(verifyInterval); len(waiters) == 0 && next.After(now) {
		return next
	}
	w.check.running = true
	known := c.Row()
	w.spawn(func() {
		limited, cancel := context.WithTimeout(ctx, verifyTimeout)
		defer cancel()
		err := sink.Verify(limited, w.pipeline.Lane, known)
		if errs.Escalate(ctx, err) {
			return
		}
		w.post(func() {
			w.check.running, w.check.at = false, time.Now()
			if f := (*subscription.Failure)(nil); err != nil && !(errors.As(err, &f) && f.Fault == subscription.FaultTransient) {
				c.Reload() // also reports a sink that is unavailable
			}
			resp(err == nil)
		})
	})
	return time.Time{}
}

// confirm reports whether the lane's progress is backed by its sink, as far as that can be checked.
func (r *laneRunner) confirm(ctx context.Context) bool {
	w, reason := r.state()
	if w == nil {
		return reason != "" // otherwise, a worker is about to start
	}
	if _, can := w.pipeline.TxSink.(subscription.Verifier); !can {
		return true
	}
	got := make(chan bool, 1)
	w.post(func() { w.check.waiters = append(w.check.waiters, got) })
	select {
	case valid := <-got:
		return valid
	case <-w.done:
	case <-ctx.Done():
	}
	return false
}
