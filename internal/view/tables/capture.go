package tables

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// Capture holds what the runner of a captured view has found out about the source's table, so that a query of the
// present is checked in memory.
type Capture struct {
	// Coverage is that of the shard to which the source writes. It is nil for other views, and never changes.
	Coverage *coveragelog.Shard
	// NewestLayout is what the runner has last read about the source's table.
	NewestLayout atomic.Pointer[rowmap.Layout]
	// ExpiredUpTo is the highest offset that the topic has lost to a retention limit, or 0.
	ExpiredUpTo atomic.Uint64
	// IsExamined is set once a runner has determined ExpiredUpTo, which is not stored.
	IsExamined atomic.Bool
}

// SourceOf returns the source that captures the table of a layout. It needs no lock.
func (t *Table) SourceOf(l *rowmap.Layout) (resource.Resource, bool) {
	meta, name, topic := t.o.Meta, l.Source, t.Plan.Topic
	if r, exists := meta.Resource(resource.KindSource, name); exists {
		return r, true
	}
	// After source shop was replaced by shop2, the layout names shop until shop2 writes a definition. Queries would
	// otherwise warn that the source has been deleted.
	all, _, _ := meta.Resources(resource.KindSource)
	for _, r := range all {
		if spec, err := r.Source(); err == nil && spec.Events == nil && spec.MayIngest(topic) {
			return r, true
		}
	}
	return resource.Resource{}, false
}

// Caveat is why a captured view may differ from its table, or the zero value.
type Caveat struct {
	Text string
	// Unread is set if the runner has yet to find out.
	Unread bool
}

// SourceCaveat returns the caveat of the table at an offset. isEnd is set if that is known to be the end of the log.
// It needs no lock.
func (t *Table) SourceCaveat(offset uint64, isEnd bool) Caveat {
	l := t.Capture.NewestLayout.Load()
	if l == nil || t.Capture.Coverage == nil {
		return Caveat{}
	}
	r, exists := t.SourceOf(l)
	u := t.Capture.Coverage.CheckPresent(t.Plan.Topic, offset, isEnd)
	if u == nil && len(l.Takeovers) > 0 {
		u = t.Capture.Coverage.CheckPresentTakeovers(t.Plan.Topic, l.Takeovers, offset)
	}
	// Two views of one topic share its records. After a restart, the first one's runner may have read them before the
	// second has found its expired rows. A query of the second would then not warn.
	if u == nil && !t.Capture.IsExamined.Load() {
		u = &coverage.Uncovered{Span: coverage.Span{Reason: coveragelog.Unread}}
	}
	c := Caveat{Unread: u != nil && u.Reason == coveragelog.Unread}
	switch {
	case l.Caveat != "":
		c.Text = l.Caveat
	case !exists:
		c.Text = fmt.Sprintf("source %s has been deleted", l.Source)
	case r.Paused:
		c.Text = fmt.Sprintf("source %[1]s is paused; run gesta sources resume %[1]s", r.Name)
	case t.hasExpiredRows():
		c.Text = fmt.Sprintf("retention has deleted events of topic %s; use keep: newest instead of a limit, "+
			"and run gesta sources resync %s", t.Plan.Topic, r.Name)
	case u != nil:
		u.Source = cmp.Or(u.Source, r.Name)
		c.Text = coveragelog.Explain(u, false)
		return c
	}
	c.Text = coveragelog.WithNearestTimes(c.Text, u)
	return c
}

// CurrentCaveat returns the caveat of the rows that the table has. marks holds what a query has waited for. The caller
// holds the read lock.
func (t *Table) CurrentCaveat(marks map[uint32]feed.Mark) Caveat {
	if t.Capture.Coverage == nil {
		return Caveat{}
	}
	shard := t.Shards[0]
	isEnd := marks[shard].History != 0 // the mark of Request.After has only an offset
	return t.SourceCaveat(t.progress.Cursors[shard].Offset, isEnd)
}

// DiffersFromTable returns the warning for a captured view.
func DiffersFromTable(view, cause string) notice.Notice {
	return notice.New(notice.ViewIncomplete, "view %s may differ from its table: %s", view, cause)
}

// hasExpiredRows reports whether a captured table may lack rows because of a present or former retention limit.
//
// If a limit of 30 days has deleted the only event of an old row, removing the limit does not restore the row. Only a
// resync does.
func (t *Table) hasExpiredRows() bool {
	upTo := t.Capture.ExpiredUpTo.Load()
	return upTo > 0 && !t.Capture.Coverage.ResyncedAfter(t.Plan.Topic, upTo)
}
