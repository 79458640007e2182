package runner

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// Rebuildable checks whether the subscription's table can be rebuilt, and counts the events that the lanes on this node
// would have to process.
func (m *Subscriptions) Rebuildable(ctx context.Context, name string) (events uint64, notes []string, err error) {
	lanes := m.localLanes(name, nil)
	if len(lanes) == 0 {
		return 0, nil, errNoLanes(name)
	}
	for _, r := range inLane(slices.Clone(lanes), new(uint32)) { // lane 0 of each shard
		newest, err := m.newestOffset(ctx, r)
		if err != nil {
			return 0, nil, err
		}
		events += newest - min(r.sub.start(r.lane).Offset, newest)
	}
	err = m.withTxSink(lanes[0], func(sink subscription.TxSink) (err error) {
		of, can := sink.(subscription.Rebuilder)
		if !can {
			return errs.New(errs.Invalid, "subscription %s does not write to a table; use `gesta subscriptions restart` to redeliver events", name)
		}
		if notes, err = of.Rebuildable(ctx); err == nil {
			return m.checkUnshared(ctx, name, lanes[0].sub.spec.To)
		}
		code := errs.Unavailable
		if errs.CodeOf(err) == errs.Invalid {
			code = errs.Invalid
		}
		return errs.New(code, "cannot rebuild the table of subscription %s: %w", name, err)
	})
	return events, notes, err
}

// ExpiredTopics returns the topics of which retention has deleted events that a rebuild of the subscription's lanes on
// this node would read.
func (m *Subscriptions) ExpiredTopics(ctx context.Context, name string) (expired []string, err error) {
	topics, _ := m.topics()
	for _, r := range m.localLanes(name, nil) {
		reads := r.sub.topics(r.lane)
		for topic := range topics[r.lane.Shard].All() {
			if !reads(topic) || slices.Contains(expired, topic) {
				continue
			}
			err := checkTopicRetained(ctx, r.log, []byte(topic), r.sub.start(r.lane).Offset)
			if errs.CodeOf(err) == errs.Trimmed {
				expired = append(expired, topic)
			} else if err != nil {
				return nil, err
			}
		}
	}
	slices.Sort(expired)
	return expired, nil
}

// AbandonRebuild drops a rebuild's shadow table.
func (m *Subscriptions) AbandonRebuild(ctx context.Context, name string) error {
	all := m.localLanes(name, nil)
	if len(all) == 0 {
		return errNoLanes(name)
	}
	return m.withTxSink(all[0], func(sink subscription.TxSink) error {
		return sink.(subscription.Rebuilder).Abandon(ctx, all[0].sub.id)
	})
}

// onlySourceOf returns the name of the source that captures tables into a subscription's topics, or "" unless there is
// exactly one.
func onlySourceOf(s *resource.Subscription, sources []resource.Resource) (name string) {
	for i := range sources {
		if in, err := sources[i].Source(); err == nil && in.CapturesTables() && s.MayRead(in) {
			if name != "" {
				return ""
			}
			name = sources[i].Name
		}
	}
	return name
}

// ValidateRebuild performs the checks for a rebuild that need no database access. all lists the subscriptions.
func ValidateRebuild(live *resource.Resource, all, sources []resource.Resource) error {
	refuse := func(format string, args ...any) error {
		return errs.New(errs.Invalid, "subscription "+live.Name+" "+format, args...)
	}
	spec, err := live.Subscription()
	if err != nil {
		return err
	}
	of := definition{spec: spec}
	switch _, is := subscription.RebuildTarget(live.Name); {
	case is:
		return refuse("is itself a rebuild of another subscription; specify that subscription instead")
	case !of.isTransactional():
		return refuse("does not write to a table; use `gesta subscriptions restart` to redeliver events")
	case of.spec.IsMirror():
		return refuse("is a mirror and cannot be rebuilt; %s", lane.MirrorRepairHint(onlySourceOf(spec, sources)))
	case live.Paused || len(live.PausedLanes) > 0:
		return refuse("is paused: resume it first with `gesta subscriptions resume %s`", live.Name)
	case spec.Disabled:
		return refuse("is disabled (disabled: true)")
	}
	for i := range all {
		other, err := all[i].Subscription()
		if _, rebuild := subscription.RebuildTarget(all[i].Name); err != nil || rebuild || all[i].Name == live.Name {
			continue
		}
		if rowscope.SameTable(spec.To, other.To) {
			return errShared(live.Name, spec.To, all[i].Name, other.To)
		}
	}
	return nil
}

// RebuildOf returns the change that creates the rebuild of a subscription. Applying it does not affect a rebuild that
// is in progress.
func RebuildOf(live *resource.Resource) resource.ChangeSet {
	return resource.ChangeSet{Actor: "rebuild", Salt: strings.ToLower(rand.Text()[:8]), Items: []resource.Item{
		{
			Kind: live.Kind, Name: live.Name + subscription.RebuildSuffix, Spec: live.Version().Spec,
			From: live.From, Scopes: live.Scopes, Started: live.Started,
		},
	}}
}

const (
	// rebuildInterval is how often a rebuild is compared with the live subscription. The interval doubles after each
	// failure, because the attempt may have blocked the live table.
	rebuildInterval    = time.Second
	rebuildMaxInterval = 5 * time.Minute
	// flushTimeout limits the checkpoint write that precedes each comparison.
	flushTimeout = 5 * time.Second
)

// switchTable repeatedly tries to switch from the live table to the rebuilt one.
func (m *Subscriptions) switchTable(ctx context.Context, r *laneRunner, w *worker) {
	end := uint64(math.MaxUint64) // the end of the log when the lane started, once it is known
	for pause := rebuildInterval; retry.Sleep(ctx, pause) == nil; {
		if newest, err := m.newestOffset(ctx, r); err == nil {
			end = min(end, newest)
		}
		err := m.trySwitchTable(ctx, r, w, end)
		if errs.Escalate(ctx, err) {
			return
		}
		if err != nil && ctx.Err() == nil {
			pause = min(2*pause, rebuildMaxInterval)
			r.Set(w, fmt.Errorf("cannot switch to the rebuilt table yet: %w", err))
			continue
		}
		pause = rebuildInterval
		r.Set(w, nil)
	}
}

// isRedefined reports whether a rebuild or its live subscription has changed since the rebuild began.
func isRedefined(rebuild, live *resource.Resource) bool {
	return len(rebuild.Versions) > 1 ||
		!bytes.Equal(rebuild.Version().Spec, live.Version().Spec) ||
		rebuild.Started != live.Started
}

// trySwitchTable makes one attempt to switch the live table to the rebuild that the lane fills. It abandons a rebuild
// that no longer matches the live subscription. It returns nil if the rebuild has not caught up yet. From
// offset end on, the rebuild counts as caught up with the log.
func (m *Subscriptions) trySwitchTable(ctx context.Context, r *laneRunner, w *worker, end uint64) error {
	name, _ := subscription.RebuildTarget(r.name())
	live, declared := m.opts.Store.Resource(resource.KindSubscription, name)
	rebuild, exists := m.opts.Store.Resource(resource.KindSubscription, r.name())
	table, state := w.pipeline.TxSink.(subscription.Rebuilder), w.status(ctx, end).State // also makes the reader report its position
	switch {
	case !exists || rebuild.ID != r.sub.id: // the lane is about to stop
		return nil
	case !declared || isRedefined(&rebuild, &live) || r.sub.outdated(&rebuild) || state == subscription.Ahead:
		return m.restartRebuild(context.WithoutCancel(ctx), table, &rebuild, &live, declared)
	case live.Paused || len(live.PausedLanes) > 0:
		return errs.New(errs.Conflict, "subscription %s is paused: resume it so that the rebuild can finish", name)
	}
	// Flush the checkpoint, because progress over filtered events is otherwise only in memory.
	asked, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	stuck := m.liveAwaitsRebuild(name, r.lane)
	err := w.execute(asked, func(c *lane.Core) error { return c.FlushRebuild(end, stuck) })
	if err != nil || r.lane.Number > 0 {
		return nil // the lane's status reports any error
	}
	done, err := table.Replace(ctx, subscription.Replacement{Live: live.ID, Rebuilt: rebuild.ID, Lanes: r.sub.lanes(), Unused: func(shard uint32) bool {
		return m.isUnused(ctx, r.sub.spec, shard)
	}})
	if err != nil || !done {
		return err
	}
	m.opts.Logger.Info("switched to the rebuilt table", "subscription", name)
	return DeleteRebuild(ctx, m.opts.Store, &rebuild)
}

// liveAwaitsRebuild reports whether the live subscription's counterpart of a lane has stopped at a checkpoint that a
// rebuild may replace.
func (m *Subscriptions) liveAwaitsRebuild(name string, lane subscription.Lane) bool {
	return slices.ContainsFunc(m.localLanes(name, &lane.Shard), func(r *laneRunner) bool {
		w, _ := r.Worker()
		return r.lane.Number == lane.Number && w != nil && w.awaitsRebuild.Load()
	})
}

// isUnused reports whether a shard has none of a subscription's topics. It refreshes the metadata before it says so,
// because another node may already deliver a topic that this node has not seen.
func (m *Subscriptions) isUnused(ctx context.Context, s *resource.Subscription, shard uint32) bool {
	unused := func() bool {
		topics, _ := m.topics()
		return topics != nil && !slices.Contains(topics.shardsOf(s), shard)
	}
	return unused() && m.opts.Store.Refresh(ctx) == nil && unused()
}

// outdated reports whether the schemas of the subscription's topics have changed since the resource was applied.
func (s *definition) outdated(r *resource.Resource) bool {
	return s.schemaFingerprint != 0 && s.schemaView.ChangedSince(s.spec.Reads, r.Version().Change)
}

// restartRebuild abandons a rebuild whose live subscription or schemas have changed, or that is ahead of the log. It
// starts a new rebuild if the live subscription still exists.
func (m *Subscriptions) restartRebuild(ctx context.Context, table subscription.Rebuilder, rebuild, live *resource.Resource, again bool) error {
	if err := table.Abandon(ctx, rebuild.ID); err != nil {
		return err
	}
	if err := DeleteRebuild(ctx, m.opts.Store, rebuild); err != nil || !again {
		return err
	}
	_, _, err := m.opts.Store.ApplyResources(ctx, RebuildOf(live))
	return err
}

// DeleteRebuild deletes a rebuild unless it is already gone. Successive rebuilds share a name, so the deletion is
// conditional on the ID.
func DeleteRebuild(ctx context.Context, s Store, rebuild *resource.Resource) error {
	for {
		_, change, _ := s.Resources(rebuild.Kind)
		if now, exists := s.Resource(rebuild.Kind, rebuild.Name); !exists || now.ID != rebuild.ID {
			return nil
		}
		err := s.DeleteResource(ctx, rebuild.Kind, rebuild.Name, &change)
		if code := errs.CodeOf(err); code == errs.NotFound {
			return nil
		} else if code != errs.Conflict {
			return err
		}
		if err := s.Refresh(ctx); err != nil {
			return err
		}
	}
}
