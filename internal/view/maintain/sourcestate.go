package maintain

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// A runner reads what a source has recorded about a captured table before it advances the table, so a query of the present
// is checked in memory.

// watchSources notifies the queries of captured tables whose caveat has changed. A runner polls, so this is also the timer
// for a source that has stopped writing. A timely heartbeat changes nothing.
func (r *runner) watchSources(ctx context.Context, members []member) error {
	end := position.Position{Shard: r.shard, History: r.mark.History, Offset: r.mark.Offset}
	var updates []*tables.Update
	for _, m := range members {
		if m.Capture.Coverage == nil || m.Shards[0] != r.shard {
			continue
		}
		l := m.lane
		if err := r.watchExpiry(ctx, m, end); err != nil {
			return err
		}
		if err := m.Capture.Coverage.FollowCapture(ctx, m.Plan.Topic, end); err != nil {
			return err
		}
		if l.expiryChecked >= r.mark.Removal {
			m.Capture.IsExamined.Store(true)
		}
		current := m.SourceCaveat(m.Offset, false)
		switch {
		case l.caveat == nil:
			updates = append(updates, &tables.Update{Table: m.Table})
		case *l.caveat != current:
			updates = append(updates, &tables.Update{Table: m.Table, Write: tables.SaveProgress})
		}
		l.caveat = &current
	}
	if len(updates) == 0 {
		return nil
	}
	return r.commit(updates...)
}

// watchExpiry updates what the warning about expired rows depends on, before the runner applies the removals up to its mark.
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
		// Erasures and compaction advance only t.Offset. By that alone, one erasure in a topic whose limit has deleted
		// nothing would make every later query warn.
		expiredOrTrimmed := max(t.ExpiredUpTo, removal.Offset)
		return t.Topic == m.Plan.Topic && min(t.Offset, expiredOrTrimmed) > t.DeletedUpTo
	})
	var upTo uint64
	if i >= 0 {
		topic, _ := r.o.Meta.Resource(resource.KindTopic, m.Plan.Topic)
		upTo, err = m.Capture.Coverage.ExpiredUpTo(ctx, olddata.Removal{
			TopicRemoval: removal.Topics[i], TrimmedUpTo: max(removal.Offset, 1) - 1,
			HadPolicy: topic.HadRetention(), HadLimit: topic.HadRetentionLimit(),
		}, end)
	}
	if err != nil {
		return err
	}
	m.Capture.ExpiredUpTo.Store(upTo)
	l.expiryChecked = r.mark.Removal
	return nil
}
