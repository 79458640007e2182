package runner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// The operator commands in this file apply to the subscription's lanes on this node. If a call returns nil, the change
// is durable and survives the worker. A call returns NotFound if this node runs no lane of the subscription, or none
// that has the given hold. A command waits for a lane that is starting or being replaced.

// Replay immediately retries the events blocked at the given key, or all blocked events if the key is zero.
func (m *Subscriptions) Replay(ctx context.Context, name string, at subscription.HoldKey) error {
	var refused error // reported last, so that the other lanes are still replayed
	err := m.applyToAny(ctx, name, nil, func(r *laneRunner) error {
		err := r.execute(ctx, func(c *lane.Core) error { return c.Replay(time.Now(), at) })
		if errs.CodeOf(err) == errs.Rejected {
			refused, err = err, nil
		}
		return err
	})
	return cmp.Or(err, refused)
}

// Skip skips the failing event of a stream, provided that it has the given revision.
func (m *Subscriptions) Skip(ctx context.Context, name string, at subscription.HoldKey, revision uint64) error {
	return m.applyToAny(ctx, name, nil, func(r *laneRunner) error {
		return r.executeOnce(ctx, func(c *lane.Core) error { return c.Skip(time.Now(), at, revision) })
	})
}

// SkipFailing skips whichever event is failing in the lane.
func (m *Subscriptions) SkipFailing(ctx context.Context, name string, number uint32) error {
	return m.onFailing(ctx, name, number, (*lane.Core).SkipFailing)
}

// onFailing runs a command that makes a lane continue past its failing event.
func (m *Subscriptions) onFailing(ctx context.Context, name string, number uint32, command func(*lane.Core, time.Time) error) error {
	skipped := false
	err := m.applyToAny(ctx, name, &number, func(r *laneRunner) error {
		if r.sub.paused {
			return errs.New(errs.NotFound, "lane %d of subscription %s is paused and has no failing event to skip", number, name)
		}
		err := r.executeOnce(ctx, func(c *lane.Core) error { return command(c, time.Now()) })
		skipped = skipped || err == nil
		return err
	})
	if err != nil && skipped {
		return PartlyApplied(err)
	}
	return err
}

// PartlyApplied returns the error for a skip that succeeded on one shard and failed on another. Its code keeps clients
// from retrying, which would skip a further event.
func PartlyApplied(cause error) error {
	return errs.New(errs.UnknownOutcome, "an event was skipped on one shard, but the command failed on another (%v); "+
		"check `gesta subscriptions describe` before you repeat it", cause)
}

// executeOnce is like execute, for a command that must not be repeated on the next worker once it has been applied.
func (r *laneRunner) executeOnce(ctx context.Context, do func(*lane.Core) error) error {
	var applied atomic.Bool
	err := r.execute(ctx, func(c *lane.Core) error {
		err := do(c)
		applied.Store(err == nil)
		return err
	})
	if errors.Is(err, supervisor.ErrWorkerStopped) && applied.Load() {
		return errs.New(errs.UnknownOutcome, "the worker stopped before it confirmed the command, which may have taken "+
			"effect; check `gesta subscriptions describe`")
	}
	return err
}

// inLane filters all by lane number. A nil lane selects every lane.
func inLane(all []*laneRunner, lane *uint32) []*laneRunner {
	if lane == nil {
		return all
	}
	return slices.DeleteFunc(all, func(r *laneRunner) bool { return uint32(r.lane.Number) != *lane })
}

// applyToAny runs a command on the selected lanes. A lane to which the command does not apply returns NotFound, which
// is an error only if all lanes do.
func (m *Subscriptions) applyToAny(ctx context.Context, name string, lane *uint32, do func(*laneRunner) error) error {
	applied, notFound := false, errNoLanes(name)
	for _, r := range inLane(m.localLanes(name, nil), lane) {
		switch err := m.lanes.Do(ctx, r.key(), do); {
		case err == nil:
			applied = true
		case errs.CodeOf(err) != errs.NotFound:
			return err
		default:
			notFound = err
		}
	}
	if applied {
		return nil
	}
	return notFound
}

// errNoLanes returns the error for a command on a node that runs no lane of the subscription.
func errNoLanes(name string) error {
	return errs.New(errs.NotFound, "this node does not lead any shard that subscription %s reads", name)
}

// The range of intervals at which a wait polls its lanes.
const (
	MinPollInterval = 5 * time.Millisecond
	MaxPollInterval = 200 * time.Millisecond
)

// Wait blocks until all events up to the given positions have been delivered or filtered out. If upTo is empty, it
// waits for the current end of each shard. It ignores shards that this node does not lead, and returns an error if an
// event before a position is parked. If streams are given, it ignores the failures of all others, and the lanes that
// deliver none of them.
func (m *Subscriptions) Wait(ctx context.Context, name string, upTo position.List, streams ...subscription.HoldKey) error {
	lanes := m.localLanes(name, nil)
	if len(lanes) == 0 {
		return errNoLanes(name)
	}
	if _, ok := action.KindOf(name); ok {
		streams = nil // it delivers the outbox's streams, not those of the write that sent the actions
	}
	for _, r := range lanes {
		want, _ := upTo.In(r.lane.Shard)
		if len(upTo) == 0 {
			var err error
			if want.Offset, err = m.newestOffset(ctx, r); err != nil {
				return err
			}
		}
		delivers := func(stream subscription.HoldKey) bool { return r.sub.delivers(r.lane, []byte(stream.Key)) }
		if len(streams) > 0 && (want.Offset == 0 || !slices.ContainsFunc(streams, delivers)) {
			continue
		}
		if err := m.waitFor(ctx, r, want.Offset, streams); err != nil {
			return err
		}
	}
	return nil
}

// waitFor blocks until a lane has completed the events of the streams, or of all streams, up to an offset.
func (m *Subscriptions) waitFor(ctx context.Context, r *laneRunner, want uint64, streams []subscription.HoldKey) error {
	confirmed := r.sub.spec.To.TableMapping() == nil
	for poll := (retry.Backoff{Min: MinPollInterval, Max: MaxPollInterval}); ; {
		current := m.lanes.Get(r.key()) // follows the lane across replacements
		if current == nil {
			return errs.New(errs.NoLeader, "the leader of shard %d, which subscription %s reads, has changed; retry", r.lane.Shard, r.name())
		}
		now := m.status(ctx, current)
		if len(streams) > 0 {
			now.Held = slices.DeleteFunc(slices.Clone(now.Held), func(h lane.Held) bool { return !slices.Contains(streams, h.Stream()) })
		}
		done, err := now.Handled(want)
		if err != nil {
			annotateHolds(ctx, current, now.Held, false)
			_, err = now.Handled(want)
		}
		if done && confirmed || err != nil {
			return err
		}
		if done && current.confirm(ctx) {
			confirmed = true
			continue // the checkpoint may have been reloaded since the status was taken
		}
		if poll.Wait(ctx) != nil {
			return errs.New(errs.Unavailable, "subscription %s has not caught up on shard %d: %s", now.Subscription, now.Shard, now.WaitReason(want))
		}
	}
}

// ParkFailing parks whichever event is failing in the lane.
func (m *Subscriptions) ParkFailing(ctx context.Context, name string, number uint32) error {
	return m.onFailing(ctx, name, number, (*lane.Core).ParkFailing)
}
