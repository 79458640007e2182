package view

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// A runner reads what a source has recorded about a captured table before it advances the table, so a query of the present
// is checked in memory.

// sourceOf returns the source that captures a table into a topic. name is the one that it had in the table's definition.
func sourceOf(meta Meta, name, topic string) (resource.Resource, bool) {
	if r, exists := meta.Resource(resource.KindSource, name); exists {
		return r, true
	}
	all, _, _ := meta.Resources(resource.KindSource)
	for _, r := range all {
		if spec, err := r.Source(); err == nil && spec.Events == nil && spec.MayIngest(topic) {
			return r, true
		}
	}
	return resource.Resource{}, false
}

// caveat is why a captured view may differ from its table, or the zero value.
type caveat struct {
	text string
	// unread is set if the runner has yet to find out.
	unread bool
}

// sourceCaveat returns the caveat of the table at an offset. isEnd is set if that is known to be the end of the log.
func (t *table) sourceCaveat(meta Meta, offset uint64, isEnd bool) caveat {
	l := t.newestLayout.Load()
	if l == nil || t.coverage == nil {
		return caveat{}
	}
	r, exists := sourceOf(meta, l.Source, t.plan.topic)
	u := cmp.Or(t.coverage.CheckPresent(t.plan.topic, offset, isEnd), t.checkTakeover(l, offset))
	if u == nil && !t.isExamined.Load() { // the runner of another table has read the records
		u = &coverage.Uncovered{Span: coverage.Span{Reason: coveragelog.Unread}}
	}
	c := caveat{unread: u != nil && u.Reason == coveragelog.Unread}
	switch {
	case l.Caveat != "":
		c.text = l.Caveat
	case !exists:
		c.text = fmt.Sprintf("source %s has been deleted", l.Source)
	case r.Paused:
		c.text = fmt.Sprintf("source %[1]s is paused; run gesta sources resume %[1]s", r.Name)
	case t.hasExpiredRows():
		c.text = fmt.Sprintf("retention has deleted events of topic %s; use keep: newest instead of a limit, "+
			"and run gesta sources resync %s", t.plan.topic, r.Name)
	case u != nil:
		u.Source = cmp.Or(u.Source, r.Name)
		c.text = coveragelog.Explain(u, false)
		return c
	}
	c.text = coveragelog.WithNearestTimes(c.text, u)
	return c
}

// currentCaveat returns the caveat of the rows that the table has. marks holds what a query has waited for. The caller
// holds the read lock.
func (t *table) currentCaveat(meta Meta, marks map[uint32]feed.Mark) caveat {
	if t.coverage == nil {
		return caveat{}
	}
	shard := t.shards[0]
	isEnd := marks[shard].History != 0 // the mark of Request.After has only an offset
	return t.sourceCaveat(meta, t.progress.Cursors[shard].Offset, isEnd)
}

// trailsItsSource reports whether a captured table is behind another of the query's tables that has the same source. Each
// then shows a different state of the database. The caller holds the read lock.
func (n *Snapshot) trailsItsSource(t *table) bool {
	own := t.newestLayout.Load()
	if own == nil || t.coverage == nil {
		return false
	}
	shard := t.shards[0]
	return slices.ContainsFunc(n.tables, func(other *table) bool {
		l := other.newestLayout.Load()
		return l != nil && l.Source == own.Source && other.progress.Cursors[shard].Offset > t.progress.Cursors[shard].Offset
	})
}

// differsFromTable returns the warning for a captured view.
func differsFromTable(view, cause string) notice.Notice {
	return notice.New(notice.ViewIncomplete, "view %s may differ from its table: %s", view, cause)
}

// watchSources notifies the queries of captured tables whose caveat has changed. A runner polls, so this is also the timer
// for a source that has stopped writing. A timely heartbeat changes nothing.
func (r *runner) watchSources(ctx context.Context, members []member) error {
	end := position.Position{Shard: r.shard, History: r.mark.History, Offset: r.mark.Offset}
	var updates []*update
	for _, m := range members {
		if m.coverage == nil || m.shards[0] != r.shard {
			continue
		}
		l := m.lanes[r.shard]
		if err := r.watchExpiry(ctx, m, end); err != nil {
			return err
		}
		if err := r.followTakeover(ctx, m); err != nil {
			return err
		}
		if err := m.coverage.FollowCapture(ctx, m.plan.topic, end); err != nil {
			return err
		}
		if l.expiryChecked >= r.mark.Removal {
			m.isExamined.Store(true)
		}
		current := m.sourceCaveat(r.o.Meta, m.Offset, false)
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

// hasExpiredRows reports whether a captured table may lack rows because of a present or former retention limit.
func (t *table) hasExpiredRows() bool {
	upTo := t.expiredUpTo.Load()
	return upTo > 0 && !t.coverage.ResyncedAfter(t.plan.topic, upTo)
}

// watchExpiry updates what table.hasExpiredRows depends on, before the runner applies the removals up to its mark.
func (r *runner) watchExpiry(ctx context.Context, m member, end position.Position) error {
	l := m.lanes[r.shard]
	if l.expiryChecked >= r.mark.Removal {
		return nil
	}
	removal, reached, err := r.o.Feed.Removals(ctx, r.shard, r.mark.Removal-1)
	if err != nil || reached < r.mark.Removal { // the next step asks a lagging replica again
		return err
	}
	i := slices.IndexFunc(removal.Topics, func(t event.TopicRemoval) bool {
		expiredOrTrimmed := max(t.ExpiredUpTo, removal.Offset) // erasures and compaction advance only t.Offset
		return t.Topic == m.plan.topic && min(t.Offset, expiredOrTrimmed) > t.DeletedUpTo
	})
	var upTo uint64
	if i >= 0 {
		topic, _ := r.o.Meta.Resource(resource.KindTopic, m.plan.topic)
		upTo, err = m.coverage.ExpiredUpTo(ctx, fallback.Removal{
			TopicRemoval: removal.Topics[i], TrimmedUpTo: max(removal.Offset, 1) - 1,
			HadPolicy: topic.HadRetention(), HadLimit: topic.HadRetentionLimit(),
		}, end)
	}
	if err != nil {
		return err
	}
	m.expiredUpTo.Store(upTo)
	l.expiryChecked = r.mark.Removal
	return nil
}
