package runner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// pauseTimeout limits the time for writing the pause flag to sinks.
const pauseTimeout = 10 * time.Second

// Pause sets the pause flag in transactional sinks, which fences any worker that has not yet seen the pause. Other
// lanes stop as soon as the pause is stored in the resource. A nil lane selects all lanes.
func (m *Subscriptions) Pause(ctx context.Context, name string, lane *uint32) error {
	err := m.setPaused(ctx, inLane(m.localLanes(name, nil), lane), true)
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	running := func(r *laneRunner) bool { return !r.sub.paused } // the caller may restart the subscription immediately
	for slices.ContainsFunc(inLane(m.localLanes(name, nil), lane), running) && retry.Sleep(ctx, MinPollInterval) == nil {
	}
	return err
}

// Resume reverses Pause, and also continues a subscription that stopped after an error. A subscription that an operator
// paused starts as soon as the pause is removed from the resource.
func (m *Subscriptions) Resume(ctx context.Context, name string, lane *uint32) error {
	lanes := m.localLanes(name, nil)
	if len(lanes) == 0 {
		return errNoLanes(name)
	}
	m.retryLogins(lanes)
	lanes = inLane(lanes, lane)
	failed := m.setPaused(ctx, lanes, false)
	if failed != nil && name != "" {
		return failed
	}
	var refused error // reported last, so that the other lanes are still resumed
	for _, r := range lanes {
		if failed != nil && r.sub.isTransactional() {
			continue
		}
		// Do fails if the lane has moved to another node. The caller must then retry, because that node may have read
		// the pause flag before it was cleared.
		err := m.lanes.Do(ctx, r.key(), func(r *laneRunner) error { return r.clearStop(ctx) })
		if errs.CodeOf(err) == errs.Invalid {
			refused = err
		} else if err != nil {
			return err
		}
	}
	return cmp.Or(failed, refused)
}

// ResumeFromFork continues the subscription's lanes that are ahead from the fork. Call Resume first.
func (m *Subscriptions) ResumeFromFork(ctx context.Context, name string, number *uint32) error {
	return m.applyToAny(ctx, name, number, func(r *laneRunner) error { return r.execute(ctx, (*lane.Core).ResumeFromFork) })
}

// clearStop continues a lane that was stopped by a panic, by a delivery error, or by the pause flag in its sink. Even a
// new worker may have read that flag before it was cleared.
func (r *laneRunner) clearStop(ctx context.Context) error {
	w, _ := r.state()
	if r.Resume(); w == nil {
		return nil
	}
	err := w.execute(ctx, func(c *lane.Core) error {
		if c.Recheck() {
			return errCheckpointMoved
		}
		return c.Resume(time.Now())
	})
	if errors.Is(err, errCheckpointMoved) { // the worker reloaded the row, which may have cleared the stop
		err = w.execute(ctx, func(c *lane.Core) error { return c.Resume(time.Now()) })
	}
	return err
}

// setPaused updates the pause flag in the checkpoint rows of as many lanes as possible, and returns the first error.
func (m *Subscriptions) setPaused(ctx context.Context, lanes []*laneRunner, paused bool) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, pauseTimeout)
	defer cancel()
	for _, r := range lanes {
		if !r.sub.isTransactional() {
			continue
		}
		err := m.withTxSink(r, func(sink subscription.TxSink) error { return sink.Pause(ctx, r.lane, paused) })
		if err != nil && failed == nil {
			action := "resumed"
			if paused {
				action = "paused"
			}
			failed = errs.New(errs.Unavailable, "subscription %s is %s in Gesta, but its sink did not respond (%w); "+
				"repeat the command when the sink is available", r.name(), action, err)
		}
	}
	return failed
}

// withTxSink opens the lane's TxSink outside of its worker and calls f with it. A panic stops the lane.
func (m *Subscriptions) withTxSink(r *laneRunner, f func(subscription.TxSink) error) error {
	return r.Guard(func() error {
		_, sink, err := m.openWorker(r, false, m.opts.Logger)
		if err != nil {
			return err
		}
		defer sink.Close()
		return f(sink.TxSink)
	})
}
