package subscription

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// pauseTimeout bounds how long a receiver is waited for that is to know of a pause.
const pauseTimeout = 10 * time.Second

// Pause has the receivers that keep the cursor let no batch begin: a worker that has not heard of the pause could still
// write. Everything else stands still as soon as the pause is declared. A nil lane stands for all.
func (m *Subscriptions) Pause(ctx context.Context, name string, lane *uint32) error {
	err := m.setPaused(ctx, name, lane, true)
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	for m.working(name, lane) && sleep(ctx, firstLook) { // who pauses a subscription may restart it at once
	}
	return err
}

// working reports whether a lane has not taken up a pause.
func (m *Subscriptions) working(name string, lane *uint32) bool {
	return slices.ContainsFunc(inLane(m.led(name, nil), lane), func(r *running) bool { return !r.of.paused })
}

// Resume ends what Pause did, and lets a subscription go on that has stopped by itself. One that a person has paused
// begins as soon as that is not declared any more.
func (m *Subscriptions) Resume(ctx context.Context, name string, lane *uint32) error {
	err := m.resume(ctx, name, lane)
	for errors.Is(err, errEnded) && sleep(ctx, firstLook) { // what was declared just now has another worker begin
		err = m.resume(ctx, name, lane)
	}
	return err
}

func (m *Subscriptions) resume(ctx context.Context, name string, lane *uint32) error {
	failed := m.setPaused(ctx, name, lane, false)
	if failed != nil && name != "" {
		return failed
	}
	for _, r := range inLane(m.led(name, nil), lane) { // those that began meanwhile too: they may have read the row before
		w, _ := r.state()
		if failed == nil || !r.of.exact() {
			r.supervisor.Resume()
		}
		if w == nil || failed != nil && r.of.exact() {
			continue
		}
		resume := func(c *Core) error {
			c.Resume(time.Now())
			return nil
		}
		err := w.order(ctx, resume)
		if errors.Is(err, errMeanwhile) { // it has read the row anew, which may have settled the matter
			err = w.order(ctx, resume)
		}
		if err != nil {
			return err
		}
	}
	if failed != nil {
		return failed
	}
	return m.none(name, nil)
}

// setPaused changes the rows of all lanes that it can, and gives the first error.
func (m *Subscriptions) setPaused(ctx context.Context, name string, lane *uint32, paused bool) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, pauseTimeout)
	defer cancel()
	for _, r := range inLane(m.led(name, nil), lane) {
		if !r.of.exact() {
			continue
		}
		err := m.withLedger(r, func(ledger Ledger) error { return ledger.Pause(ctx, r.lane, paused) })
		if err != nil && failed == nil {
			what := "resumed"
			if paused {
				what = "paused"
			}
			failed = errs.New(errs.Unavailable, "subscription %s is %s in Gesta, but its sink did not respond (%w); "+
				"repeat the command when the sink is available", r.name(), what, err)
		}
	}
	return failed
}

// withLedger opens the lane's Ledger outside of its worker and calls f with it. A panic stops the lane.
func (m *Subscriptions) withLedger(r *running, f func(Ledger) error) error {
	return r.supervisor.Guard(func() error {
		w, leave, err := m.idle(r)
		if err != nil {
			return err
		}
		defer leave()
		return f(w.src.Ledger)
	})
}

// idle makes a worker that does not run, to look at a lane's cursor or to change it.
func (m *Subscriptions) idle(r *running) (w *worker, leave func(), err error) {
	of := r.declared()
	src, err := m.reads(&of, r.lane)
	if err != nil {
		return nil, nil, err
	}
	var to Receiver
	if of.exact() {
		if to, err = m.open(&of); err != nil {
			return nil, nil, err
		}
		src.Ledger, src.Copied = to.Ledger, !r.far
	}
	return newWorker(src, of.settings(), r.log, m, m.o.Logger), to.close, nil
}
