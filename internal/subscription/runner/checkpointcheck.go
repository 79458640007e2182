package runner

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// A transaction notices that its database has been restored, because the checkpoint differs. An idle lane runs no
// transactions, so it verifies the checkpoint periodically, and before Wait succeeds.

const (
	// verifyInterval is how long a lane may be idle before it verifies its checkpoint.
	verifyInterval = 20 * time.Second
	verifyTimeout  = 10 * time.Second
)

// verifyCheckpoint starts a verification if one is due. It returns the time at which to call it again.
func (w *worker) verifyCheckpoint(ctx context.Context) time.Time {
	sink, can := w.pipeline.TxSink.(subscription.Verifier)
	if !can {
		return time.Time{}
	}
	waiters, known := w.verifyWaiters, w.core.Row()
	w.verifyWaiters = nil
	respond := func(valid bool) {
		for _, reply := range waiters {
			reply <- valid
		}
	}
	if idle, valid := w.core.Idle(); !valid || !idle {
		w.verifying.last = time.Now() // the lane is using the sink
		respond(valid)
		return time.Time{}
	}
	if next, due := w.verifying.next(verifyInterval); !due && len(waiters) == 0 {
		return next
	}
	limited, cancel := context.WithTimeout(ctx, verifyTimeout)
	w.runJob(&w.verifying, func() error { return sink.Verify(limited, w.pipeline.Lane, known) }, func(err error) {
		if cancel(); err != nil && subscription.AsFailure(err).Fault != subscription.FaultTransient {
			w.core.Reload() // also reports a sink that is unavailable
		}
		respond(err == nil)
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
	valid, _ := ask(ctx, w, func(reply chan<- bool) { w.verifyWaiters = append(w.verifyWaiters, reply) })
	return valid
}
