package runner

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// RestartOptions configures Restart.
type RestartOptions struct {
	From event.Point
	// DryRun validates the restart without changing anything.
	DryRun bool
	// Emptied confirms that the tables written by custom statements have been emptied since the subscription was
	// paused. Otherwise, the statements would be applied twice.
	Emptied bool
	// Lane selects one lane. Nil selects all.
	Lane *uint32
}

// Restart moves a subscription to another position, from which events are redelivered. It returns the number of events
// after that position. A paused subscription is moved too, and remains paused.
func (m *Subscriptions) Restart(ctx context.Context, name string, shard *uint32, to RestartOptions) (events uint64, err error) {
	lanes := m.localLanes(name, shard)
	if len(lanes) == 0 {
		return 0, errNoLanes(name)
	}
	for _, r := range inLane(lanes, to.Lane) {
		var n uint64
		err := m.lanes.Do(ctx, r.key(), func(r *laneRunner) error {
			err := r.Guard(func() (err error) {
				n, err = m.restart(ctx, r, to)
				return err
			})
			if err == nil && !to.DryRun {
				r.Resume()
			}
			return err
		})
		if err != nil {
			return 0, err
		}
		events += n
	}
	return events, nil
}

// restart moves one lane. If the lane is paused or was stopped by a panic, it changes the stored checkpoint directly.
func (m *Subscriptions) restart(ctx context.Context, r *laneRunner, to RestartOptions) (events uint64, err error) {
	w, reason := r.state()
	order := func(do func(*lane.Core) error) error { return w.execute(ctx, do) }
	if w == nil && (r.sub.paused || r.Panic() != nil) {
		idle, sink, err := m.openWorker(r, false, m.opts.Logger)
		if err != nil {
			return 0, err
		}
		defer sink.Close()
		w, order = idle, func(do func(*lane.Core) error) error {
			err := idle.runOnce(ctx, do)
			if err == nil {
				r.idleLag.set(idle.core.LastLoaded())
			}
			return err
		}
	}
	if w == nil {
		return 0, r.errNoWorker(reason)
	}
	at, err := resolve(ctx, w.log, w.pipeline.Lane.Shard, to.From)
	if err != nil {
		return 0, err
	}
	accepted, err := expiryAfter(ctx, w.log, &w.pipeline.Spec, at)
	if err != nil {
		return 0, err
	}
	newest, err := m.newestOffset(ctx, r)
	if err != nil {
		return 0, err
	}
	var noRewind error
	if r.sub.spec.IsMirror() {
		if noRewind, err = w.rewindProblem(ctx, r.name(), at); err != nil {
			return 0, err
		}
	}
	if !to.DryRun || r.sub.hasStatements() || noRewind != nil || w.awaitsRebuild.Load() {
		move := lane.Move{To: at, Accepted: accepted, NoRewind: noRewind, Emptied: to.Emptied && r.sub.paused, Dry: to.DryRun}
		err = order(func(c *lane.Core) error { return c.Move(time.Now(), move) })
	}
	return newest - min(at.Offset, newest), err
}

// runOnce executes an operator command for a lane without a running worker. It loads the checkpoint, applies do and
// stores the result.
func (w *worker) runOnce(ctx context.Context, do func(*lane.Core) error) error {
	apply, err := w.load(ctx)
	if err != nil {
		return err
	}
	apply()
	if store, err := w.core.Apply(do); err != nil || !store {
		return err
	}
	if next := w.core.Checkpoint(); w.pipeline.TxSink == nil {
		err = w.checkpointLog.write(ctx, next)
	} else if err = w.pipeline.TxSink.Commit(ctx, w.pipeline.Lane, w.core.Row(), next.Encode(), nil); err == nil && w.pipeline.CopyCheckpoint {
		err = w.writeCopy(ctx, next)
	}
	if err != nil {
		return errs.New(errs.Unavailable, "failed to move the checkpoint (%w); check `gesta subscriptions describe` and retry", err)
	}
	return nil
}

// RestartTimes holds the latest lane.Status.MissedDeletions of any lane, by subscription name and shard. The time is
// zero if no lane has missed any.
type RestartTimes map[string]map[uint32]time.Time

// Add records a restart, unless a later one is known.
func (r RestartTimes) Add(name string, shard uint32, at time.Time) {
	if known, has := r[name][shard]; has && !at.After(known) {
		return
	}
	if r[name] == nil {
		r[name] = map[uint32]time.Time{}
	}
	r[name][shard] = at
}

// RestartTimes returns the restart times of the lanes on this node.
func (m *Subscriptions) RestartTimes(ctx context.Context) RestartTimes {
	all := RestartTimes{}
	for _, s := range m.statuses(ctx, m.localLanes("", nil)) {
		if all.Add(s.Subscription, s.Shard, time.Time{}); s.MissedDeletions != 0 {
			all.Add(s.Subscription, s.Shard, time.UnixMilli(s.MissedDeletions))
		}
	}
	return all
}
