package runner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// Lanes returns the status of the subscription's lanes on this node. An empty name selects all subscriptions.
func (m *Subscriptions) Lanes(ctx context.Context, name string) ([]lane.Status, error) {
	led := m.localLanes(name, nil)
	all := m.statuses(ctx, led)
	for i := range all {
		annotateHolds(ctx, led[i], all[i].Held, name != "")
	}
	return all, ctx.Err()
}

// statusConcurrency is how many lanes are queried at once, so that an unresponsive lane does not delay the others.
const statusConcurrency = 64

// statuses returns the status of each lane, in the same order. It queries them concurrently.
func (m *Subscriptions) statuses(ctx context.Context, lanes []*laneRunner) []lane.Status {
	all := make([]lane.Status, len(lanes))
	var asked sync.WaitGroup
	room := make(chan struct{}, statusConcurrency)
	for i, r := range lanes {
		room <- struct{}{}
		asked.Go(func() {
			defer func() { <-room }()
			defer errs.Contain(ctx)
			all[i] = m.status(ctx, r)
		})
	}
	asked.Wait()
	return all
}

// localLanes returns the subscription's lanes on this node, sorted. An empty name or a nil shard selects all.
func (m *Subscriptions) localLanes(name string, shard *uint32) (all []*laneRunner) {
	for _, r := range m.lanes.All() {
		if (name == "" || r.name() == name) && (shard == nil || *shard == r.lane.Shard) {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b *laneRunner) int {
		return cmp.Or(cmp.Compare(a.name(), b.name()), cmp.Compare(a.lane.Shard, b.lane.Shard), a.lane.Number-b.lane.Number)
	})
	return all
}

// status returns a lane's current status, whether or not it has a worker.
func (m *Subscriptions) status(ctx context.Context, r *laneRunner) lane.Status {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	s := lane.Status{State: subscription.Starting}
	head, lost := m.newestOffset(ctx, r)
	if lost == nil {
		r.head.Store(head)
	}
	w, reason := r.state()
	if w != nil {
		s = w.status(ctx, head)
		s.FilterErrors = w.pipeline.filterErrors()
		if r.sub.spec.IsMirror() {
			s.Incomplete = w.tables.Load().incompleteReason()
		}
	}
	if s.Last != nil {
		r.idleLag.set(s.Last)
	}
	if !s.Loaded {
		s.Preparing = r.sub.spec.IsMirror() && !r.sub.paused
		lost = errors.Join(lost, r.Guard(func() error { return m.idleStatus(ctx, r, &s) }))
	} else if (s.State == subscription.Stopped || s.State == subscription.Ahead) && s.Scanned < head {
		_ = r.Guard(func() error { return m.countUnread(ctx, r, &s) }) // on failure, the lag remains an upper bound
	}
	cause := r.Panic()
	if cause != nil {
		_, reason = r.state()
		s.LastError = cause.Error()
	}
	s.Subscription, s.Shard, s.Lane, s.Head = r.name(), r.lane.Shard, r.lane.Number, r.head.Load()
	s.PolicySuspended, s.LagUnknown = r.sub.policySuspended, lost != nil
	switch {
	case reason == subscription.Paused && r.sub.spec.Disabled:
		s.State, s.Reason = subscription.Paused, ErrDisabled(s.Subscription).Error()
	case reason == subscription.Paused && r.sub.autoPaused:
		s.State, s.Reason = subscription.Paused, "paused by a recovery, a restore or --paused; resume it with `gesta subscriptions resume "+s.Subscription+"`"
	case reason == subscription.Paused:
		s.State, s.Reason = subscription.Paused, "paused by an operator; resume it with `gesta subscriptions resume`"
	case cause != nil:
		s.State, s.Reason = subscription.Stopped, reason
	case reason != "":
		s.State, s.Reason = subscription.Retrying, reason
	case lost != nil && s.Reason == "":
		s.Reason = "the log is unavailable: " + lost.Error()
	case s.State == subscription.Running && s.Reason == "" && w != nil:
		if shared, is := w.pipeline.Sink.(*consumer.Sink); is {
			s.Reason = shared.StallReason(time.Now())
		} else {
			s.Reason = s.Incomplete
		}
	}
	m.applyProblems(r, &s)
	return s
}

// newestOffset returns the offset of the shard's newest user event or, for a mirror, table definition. If the shard may
// be led by another node, it asks the leader.
func (m *Subscriptions) newestOffset(ctx context.Context, r *laneRunner) (newest uint64, err error) {
	last := event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.End}, Backwards: true, Stale: !r.remote}
	if r.remote {
		e, err := firstEvent(ctx, r.log, last)
		if newest = e.View.Offset; err != nil {
			return 0, err
		}
	} else {
		newest, _ = m.opts.ShardState(r.lane.Shard)
	}
	if !r.sub.spec.IsMirror() {
		return newest, nil
	}
	last.Scope, last.Topic = event.ScopeTopic, []byte(event.Tables)
	last.Types = [][]byte{[]byte(tabledef.EventType)}
	definition, err := firstEvent(ctx, r.log, last)
	return max(newest, definition.View.Offset), err
}

// ErrDisabled returns the error for resuming a subscription whose definition disables it.
func ErrDisabled(name string) error {
	return errs.New(errs.Conflict, "subscription %s is disabled; apply it without disabled: true to enable it", name)
}
