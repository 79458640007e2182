package subscription

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
)

// The operator commands in this file apply to the subscription's lanes on this node. If a call returns nil, the change
// is durable and survives the worker. A call returns NotFound if this node runs no lane of the subscription, or none
// that has the given hold.

// Replay immediately retries the events blocked at the given key, or all blocked events if the key is zero.
func (m *Subscriptions) Replay(ctx context.Context, name string, at HoldKey) error {
	return m.applyToHold(ctx, name, at, func(c *Core) error { return c.Replay(time.Now(), at) })
}

// Skip skips the failing event of a stream, provided that it has the given revision.
func (m *Subscriptions) Skip(ctx context.Context, name string, at HoldKey, revision uint64) error {
	return m.applyToHold(ctx, name, at, func(c *Core) error { return c.Skip(time.Now(), at, revision) })
}

// SkipFailing skips whichever event is failing in the lane.
func (m *Subscriptions) SkipFailing(ctx context.Context, name string, lane uint32) error {
	missing, skipped := m.checkLeads(name, nil), false
	for _, r := range inLane(m.localLanes(name, nil), &lane) {
		if r.sub.paused {
			missing = errs.New(errs.NotFound, "lane %d of subscription %s is paused and has no failing event to skip", lane, name)
			continue
		}
		switch err := r.execute(ctx, func(c *Core) error { return c.SkipFailing(time.Now()) }); {
		case err == nil:
			skipped = true
		case errs.CodeOf(err) != errs.NotFound:
			return err
		default:
			missing = err
		}
	}
	if skipped {
		return nil
	}
	return missing
}

// inLane filters all by lane number. A nil lane selects every lane.
func inLane(all []*laneRunner, lane *uint32) []*laneRunner {
	if lane == nil {
		return all
	}
	return slices.DeleteFunc(all, func(r *laneRunner) bool { return uint32(r.lane.Number) != *lane })
}

// applyToHold runs a command for one stream on every lane. The lanes that do not own the stream return NotFound.
func (m *Subscriptions) applyToHold(ctx context.Context, name string, at HoldKey, do func(*Core) error) error {
	done, missing := at == (HoldKey{}), m.checkLeads(name, nil)
	for _, r := range m.localLanes(name, nil) {
		switch err := r.execute(ctx, do); {
		case err == nil:
			done = true
		case errs.CodeOf(err) != errs.NotFound:
			return err
		default:
			missing = err
		}
	}
	if done && len(m.localLanes(name, nil)) > 0 {
		return nil
	}
	return missing
}

// checkLeads returns NotFound if this node runs no lane of the subscription.
func (m *Subscriptions) checkLeads(name string, shard *uint32) error {
	if len(m.localLanes(name, shard)) > 0 {
		return nil
	}
	return errs.New(errs.NotFound, "this node does not lead any shard that subscription %s reads", name)
}

func (r *laneRunner) execute(ctx context.Context, do func(*Core) error) error {
	w, why := r.state()
	if w == nil {
		return errIdle(r, why)
	}
	return w.execute(ctx, do)
}

func errIdle(r *laneRunner, why string) error {
	if why == "" {
		return errs.New(errs.Unavailable, "subscription %s is starting on shard %d; retry shortly", r.name(), r.lane.Shard)
	}
	return errs.New(errs.Unavailable, "subscription %s is not running on shard %d (%s); fix that first", r.name(), r.lane.Shard, why)
}

const (
	minPollInterval = 5 * time.Millisecond
	maxPollInterval = 200 * time.Millisecond
)

// Wait blocks until all events up to the given positions have been delivered or filtered out. If upTo is empty, it
// waits for the current end of each shard. It ignores shards that this node does not lead, and returns an error if an
// event before a position is parked.
func (m *Subscriptions) Wait(ctx context.Context, name string, upTo position.List) error {
	for _, r := range m.localLanes(name, nil) {
		want := startIn(upTo, r.lane.Shard).Offset
		if len(upTo) == 0 {
			var err error
			if want, err = m.newest(ctx, r); err != nil {
				return err
			}
		}
		if err := m.waitFor(ctx, r, want); err != nil {
			return err
		}
	}
	return m.checkLeads(name, nil)
}

// has reports whether the lane still runs on this node.
func (m *Subscriptions) has(r *laneRunner) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lanes[laneKey{r.lane.Subscription, r.lane.Shard, r.lane.Number}] == r
}

// waitFor blocks until a lane has completed all events up to an offset.
func (m *Subscriptions) waitFor(ctx context.Context, r *laneRunner, want uint64) error {
	for pause := minPollInterval; ; pause = min(2*pause, maxPollInterval) {
		if !m.has(r) {
			return errs.New(errs.NoLeader, "the leader of shard %d, which subscription %s reads, has changed; retry", r.lane.Shard, r.name())
		}
		now := m.status(ctx, r)
		if done, err := now.handled(want); done || err != nil {
			return err
		}
		if !sleep(ctx, pause) {
			return errs.New(errs.Unavailable, "subscription %s has not caught up on shard %d: %s", now.Subscription, now.Shard, now.waitReason(want))
		}
	}
}

func (s *Status) handled(upTo uint64) (bool, error) {
	waits := false
	for _, h := range s.Held {
		if h.Offset > upTo {
			continue
		}
		if h.Parked() {
			return false, errs.New(errs.Rejected, "%s is parked at revision %d (%s): replay it, or skip the event", h.HoldKey, h.Revision, h.Reason)
		}
		waits = true
	}
	return !waits && s.Position.Offset >= upTo, nil
}

// waitReason explains why the lane has not reached the offset.
func (s *Status) waitReason(upTo uint64) string {
	for _, h := range s.Held {
		if h.Offset <= upTo {
			return fmt.Sprintf("%s failed at revision %d (%s) and is being retried", h.HoldKey, h.Revision, h.Reason)
		}
	}
	if s.Reason != "" {
		return s.Reason
	}
	return fmt.Sprintf("it is at offset %d of %d", s.Position.Offset, upTo)
}
