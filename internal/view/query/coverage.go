package query

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// This file warns about a past that the log does not cover. The snapshot has the warnings about the present.

// maxUncoveredTopics limits the topics of the table events that the warnings of one query name.
const maxUncoveredTopics = 5

// columnRead is a column of a view that a statement reads. The name is in lower case.
type columnRead struct {
	table *tables.Entry
	name  string
}

// topicShard is a part of the table events. The topic is empty for the whole shard.
type topicShard struct {
	topic string
	shard uint32
}

// addRead records the use of a column. t is nil unless the column is a view's.
func (s *statement) addRead(t *tables.Entry, column string) {
	if t == nil {
		return
	}
	if s.reads == nil {
		s.reads = map[columnRead]bool{}
	}
	s.reads[columnRead{t, strings.ToLower(column)}] = true
}

// addJoinedReads records the columns that joins may compare by name, which SQLite does not report to the authorizer.
func (s *statement) addJoinedReads() {
	inUsing := false
	for _, token := range sqllex.SQLite.Scan(s.sql) {
		inUsing = (inUsing || token.Is("using")) && token.Raw != ")"
		s.joinsNaturally = s.joinsNaturally || token.Is("natural")
		if !inUsing {
			continue
		}
		for _, t := range s.views {
			s.addRead(t, token.Text)
		}
	}
}

// readsOf returns a function that reports whether the statement may read a column of a table.
func (s *statement) readsOf(t *tables.Entry) func(column string) bool {
	return func(column string) bool { return s.joinsNaturally || s.reads[columnRead{t, strings.ToLower(column)}] }
}

// readsVersionTimes reports whether a table is a history table whose times the statement may read.
func (s *statement) readsVersionTimes(t *tables.Entry) bool {
	reads := s.readsOf(t)
	return t.HistoryOf != nil && (reads("valid_from") || reads("valid_to") || reads("recorded"))
}

// readsVersionBounds is like readsVersionTimes, but includes the offsets.
func (s *statement) readsVersionBounds(t *tables.Entry) bool {
	reads := s.readsOf(t)
	return s.readsVersionTimes(t) || t.HistoryOf != nil && (reads("_from") || reads("_to"))
}

func (x *execution) warnOnce(warnings ...notice.Notice) {
	for _, w := range warnings {
		if !slices.Contains(x.pastWarnings, w) {
			x.pastWarnings = append(x.pastWarnings, w)
		}
	}
}

// warnUncovered adds the warning for a finding, unless that is nil.
func (x *execution) warnUncovered(kind, name string, u *coverage.Uncovered) {
	if u != nil {
		x.warnOnce(notice.Notice{Code: notice.PastNotCovered, Text: coveragelog.ExplainPast(kind+" "+name, u)})
	}
}

// pointAt returns the query's point in a shard, given its position there.
func (x *execution) pointAt(p position.Position) coveragelog.Point {
	return coveragelog.Point{Position: p, Time: x.at.Time}
}

// checkViewCoverage checks the past that the statement reads from views. The snapshot has passed the read barriers.
func (x *execution) checkViewCoverage() (err error) {
	for _, t := range x.statement.views {
		switch {
		case x.at != nil && t.HistoryOf == nil:
			err = x.checkPastView(t)
		case x.at == nil && t.HistoryOf != nil:
			err = x.checkHistoryTable(t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (x *execution) checkPastView(t *tables.Entry) error {
	defer x.pause()()
	if len(t.Shards()) == 0 {
		return x.checkLog("view", t.Name, router.FirstShard)
	}
	for _, shard := range t.Shards() {
		p, _ := x.past.In(shard)
		warnings, err := x.Views.CheckCapturedPast(x.ctx, t, x.pointAt(p))
		if err != nil {
			return err
		}
		x.warnOnce(warnings...)
		x.warnOnce(t.CheckPastColumns(p.Offset, x.statement.readsOf(t))...)

		covered := x.Views.Coverage(shard)
		if err := covered.Refresh(x.ctx); err != nil {
			return err
		}
		u, err := covered.CheckTopic(x.ctx, t.Topic, x.pointAt(p))
		if err != nil || u != nil {
			x.warnUncovered("view", t.Name, u)
			return err
		}
	}
	return nil
}

// checkLog checks a time for topics that do not exist, since they may have existed in a discarded history.
func (x *execution) checkLog(kind, name string, shard uint32) error {
	if x.at == nil || x.at.Kind != event.AtTime {
		return nil
	}
	u, err := x.Views.Coverage(shard).CheckLog(x.ctx, x.at.Time)
	x.warnUncovered(kind, name, u)
	return err
}

// checkHistoryTable checks a history table, whose conditions can select any time.
func (x *execution) checkHistoryTable(t *tables.Entry) error {
	x.warnOnce(t.CheckPastColumns(0, x.statement.readsOf(t))...)
	selectsAny := x.statement.selectsAnyVersionTime && x.statement.readsVersionBounds(t)
	if !selectsAny && !x.statement.readsVersionTimes(t) {
		return nil
	}
	x.conn.OnVersionTime(x.checkVersionTime)
	defer x.pause()()
	for _, shard := range t.Shards() {
		u, err := x.Views.Coverage(shard).CheckRecordedTimes(x.ctx, t.Topic)
		needsNoLeader := x.stale || x.after != nil || x.running
		switch {
		case err != nil && needsNoLeader:
			x.warnOnce(notice.New(notice.NoLeader,
				"the times of %s could not be checked for imports, because this node cannot read shard %d", t.Name, shard))
		case err != nil:
			return err
		case u != nil:
			x.warnOnce(notice.New(notice.PastNotCovered,
				"valid_from and valid_to of %s do not cover its whole past: %s", t.Name, coveragelog.Explain(u, true)))
			return nil
		}
	}
	if selectsAny {
		x.checkVersionTime(t.Topic, time.Time{}, time.Time{})
	}
	return nil
}

// checkVersionTime checks the times by which the statement selects versions of a captured table. They are zero if they are
// unknown. A running statement warns only once.
func (x *execution) checkVersionTime(topic string, first, last time.Time) {
	i := slices.IndexFunc(x.statement.views, func(t *tables.Entry) bool {
		return t.HistoryOf != nil && t.Topic == topic && len(t.Shards()) > 0
	})
	if i < 0 {
		return
	}
	t := x.statement.views[i]
	u := x.Views.Coverage(t.Shards()[0]).CheckVersionTimes(topic, first, cmp.Or(last, time.Unix(0, math.MaxInt64)))
	switch {
	case u == nil:
		return
	case last.IsZero():
		x.warnOnce(notice.New(notice.PastNotCovered, "a condition on the times or offsets of %s may select a time "+
			"at which %s; compare valid_from and valid_to directly with a time, or use at", t.Name, coveragelog.Explain(u, true)))
	default:
		x.warnUncovered("table", t.Name, u)
	}
	x.conn.OnVersionTime(nil)
}

// checkCoverage checks the past that a scan of events reads, once for each topic and shard.
func (s *scan) checkCoverage() error {
	x := s.x
	part := topicShard{string(s.spec.Topic), s.spec.Shard}
	if x.at == nil || x.events.checked[part] {
		return nil
	}
	if x.events.checked == nil {
		x.events.checked = map[topicShard]bool{}
	}
	x.events.checked[part] = true
	if _, err := x.losses(part.shard); err != nil { // the scan needs them too, and they include a read barrier
		return err
	}
	defer x.pause()()
	covered := x.Views.Coverage(part.shard)
	if err := covered.Refresh(x.ctx); err != nil {
		return err
	}
	for _, topic := range x.topicsOf(part) {
		u, err := covered.CheckTopic(x.ctx, topic, x.pointAt(s.end.Position))
		switch {
		case err != nil:
			return err
		case u == nil, coveragelog.ConcernsAllTopics(u):
		case x.events.uncovered < maxUncoveredTopics:
			x.events.uncovered++
			x.warnUncovered("topic", topic, u)
		}
	}
	return x.checkLog("table", eventsName, part.shard)
}

// topicsOf returns the topics in a part of the table events.
func (x *execution) topicsOf(part topicShard) (topics []string) {
	if part.topic != "" {
		return []string{part.topic}
	}
	for _, name := range x.Meta.TopicNames() {
		t, exists := x.Topic([]byte(name))
		if exists && slices.Contains(t.Shards(), part.shard) && x.mayRead(name) {
			topics = append(topics, name)
		}
	}
	return topics
}
