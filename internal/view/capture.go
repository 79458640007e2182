package view

import (
	"cmp"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// captureState holds what the runner of a captured view has found out about the source's table, so that a query of the
// present is checked in memory.
type captureState struct {
	// coverage is that of the shard to which the source writes. It is nil for other views, and never changes.
	coverage *coveragelog.Shard
	// newestLayout is what the runner has last read about the source's table.
	newestLayout atomic.Pointer[rowmap.Layout]
	// expiredUpTo is the highest offset that the topic has lost to a retention limit, or 0.
	expiredUpTo atomic.Uint64
	// hasForeignRows is set if the table has rows that a source of another name has left.
	hasForeignRows atomic.Bool
	// isExamined is set once a runner has determined ExpiredUpTo and HasForeignRows, which are not stored.
	isExamined atomic.Bool
	// cleanTakeover is the newest value for Cursor.CleanTakeover, or nil.
	cleanTakeover atomic.Pointer[cleanTakeover]
	// isCaptured is set once a query has found that the table has all rows of an unrecorded initial snapshot.
	isCaptured atomic.Bool
}

// sourceOf returns the source that captures the table of a layout. It needs no lock.
func (t *table) sourceOf(l *rowmap.Layout) (resource.Resource, bool) {
	meta, name, topic := t.o.Meta, l.Source, t.plan.Topic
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
func (t *table) sourceCaveat(offset uint64, isEnd bool) caveat {
	l := t.capture.newestLayout.Load()
	if l == nil || t.capture.coverage == nil {
		return caveat{}
	}
	r, exists := t.sourceOf(l)
	u := cmp.Or(t.capture.coverage.CheckPresent(t.plan.Topic, offset, isEnd), t.checkTakeover(l, offset))
	if u == nil && !t.capture.isExamined.Load() { // the runner of another table has read the records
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
			"and run gesta sources resync %s", t.plan.Topic, r.Name)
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
func (t *table) currentCaveat(marks map[uint32]feed.Mark) caveat {
	if t.capture.coverage == nil {
		return caveat{}
	}
	shard := t.shards[0]
	isEnd := marks[shard].History != 0 // the mark of Request.After has only an offset
	return t.sourceCaveat(t.progress.Cursors[shard].Offset, isEnd)
}

// differsFromTable returns the warning for a captured view.
func differsFromTable(view, cause string) notice.Notice {
	return notice.New(notice.ViewIncomplete, "view %s may differ from its table: %s", view, cause)
}

// hasExpiredRows reports whether a captured table may lack rows because of a present or former retention limit.
func (t *table) hasExpiredRows() bool {
	upTo := t.capture.expiredUpTo.Load()
	return upTo > 0 && !t.capture.coverage.ResyncedAfter(t.plan.Topic, upTo)
}

// cleanTakeover states that the table has no rows of a former source from the offset Since until the next takeover.
type cleanTakeover struct {
	Takeover uint64 `json:"takeover"`
	Since    uint64 `json:"since"`
}

// isClean reports whether a takeover is known to have left no rows at an offset.
func (c *captureState) isClean(o rowmap.Takeover, offset uint64) bool {
	clean := c.cleanTakeover.Load()
	return clean != nil && clean.Takeover == o.Offset && clean.Since <= offset
}

// checkTakeover returns a finding if the table has rows at an offset that an unrecorded takeover has left, or nil.
func (t *table) checkTakeover(l *rowmap.Layout, offset uint64) *coverage.Uncovered {
	if !t.capture.hasForeignRows.Load() || len(l.Takeovers) == 0 || offset < l.Takeovers[0].Offset {
		return nil
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}}
}

// CheckPastColumns returns a warning for each captured column that a statement depends on, but that the table did not have
// with its current type at an offset. reads reports whether the statement reads one of the view's columns.
func (t *Table) CheckPastColumns(offset uint64, reads func(column string) bool) (warnings []notice.Notice) {
	l := t.t.capture.newestLayout.Load()
	if l == nil {
		return nil
	}
	for _, origin := range l.Origins {
		if offset >= origin.Offset || !t.t.plan.DependsOn(origin.Name, reads) {
			continue
		}
		change := "did not exist"
		if origin.Retyped {
			change = "had another type"
		}
		since := coveragelog.FormatTime(time.Unix(0, origin.Time))
		cause := "column " + origin.Name + " " + change + " before " + since + "; omit it, or query a later time"
		warnings = append(warnings, differsFromTable(cmp.Or(t.HistoryOf, t).Name, cause))
	}
	return warnings
}
