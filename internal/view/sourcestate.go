package view

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/resource"
)

// A runner reads what a source has recorded about a captured table before it advances the table, so a query of the present
// is checked in memory.

// watchSources notifies the queries of captured tables whose caveat has changed. A runner polls, so this is also the timer
// for a source that has stopped writing. A timely heartbeat changes nothing.
func (r *runner) watchSources(ctx context.Context, members []member) error {
	end := position.Position{Shard: r.shard, History: r.mark.History, Offset: r.mark.Offset}
	var updates []*update
	for _, m := range members {
		if m.capture.coverage == nil || m.shards[0] != r.shard {
			continue
		}
		l := m.lane
		if err := r.watchExpiry(ctx, m, end); err != nil {
			return err
		}
		if err := r.followTakeover(ctx, m); err != nil {
			return err
		}
		if err := m.capture.coverage.FollowCapture(ctx, m.plan.Topic, end); err != nil {
			return err
		}
		if l.expiryChecked >= r.mark.Removal {
			m.capture.isExamined.Store(true)
		}
		current := m.sourceCaveat(m.Offset, false)
		switch {
		case l.caveat == nil:
			updates = append(updates, &update{t: m.table})
		case *l.caveat != current:
			updates = append(updates, &update{t: m.table, write: saveProgress})
		}
		l.caveat = &current
	}
	if len(updates) == 0 {
		return nil
	}
	return r.commit(updates...)
}

// watchExpiry updates what table.hasExpiredRows depends on, before the runner applies the removals up to its mark.
func (r *runner) watchExpiry(ctx context.Context, m member, end position.Position) error {
	l := m.lane
	if l.expiryChecked >= r.mark.Removal {
		return nil
	}
	removal, reached, err := r.o.Feed.Removals(ctx, r.shard, r.mark.Removal-1)
	if err != nil || reached < r.mark.Removal { // the next step asks a lagging replica again
		return err
	}
	i := slices.IndexFunc(removal.Topics, func(t event.TopicRemoval) bool {
		expiredOrTrimmed := max(t.ExpiredUpTo, removal.Offset) // erasures and compaction advance only t.Offset
		return t.Topic == m.plan.Topic && min(t.Offset, expiredOrTrimmed) > t.DeletedUpTo
	})
	var upTo uint64
	if i >= 0 {
		topic, _ := r.o.Meta.Resource(resource.KindTopic, m.plan.Topic)
		upTo, err = m.capture.coverage.ExpiredUpTo(ctx, fallback.Removal{
			TopicRemoval: removal.Topics[i], TrimmedUpTo: max(removal.Offset, 1) - 1,
			HadPolicy: topic.HadRetention(), HadLimit: topic.HadRetentionLimit(),
		}, end)
	}
	if err != nil {
		return err
	}
	m.capture.expiredUpTo.Store(upTo)
	l.expiryChecked = r.mark.Removal
	return nil
}
