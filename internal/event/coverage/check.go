package coverage

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Point is what a query reads in one shard.
type Point struct {
	// Time is the requested time, the recorded time of a requested position, or the reader's clock for the present.
	Time time.Time
	// Offset is the position up to which the answer includes the topic's events, or 0 if that is unknown.
	Offset uint64
	// Present is set for a query of the current state.
	Present bool
}

// Uncovered explains why the log does not cover a point.
type Uncovered struct {
	// Span contains the point. If several do, it is the one that best explains the others.
	Span
	// Source is the name of the source that captured the topic at that point, if it is known.
	Source string
	// Before and After are the nearest covered times. Each is zero if there is none.
	Before, After time.Time
	// PrecedesRecords is set if no source had begun to record the table's spans by that point, so that the point may be
	// inside the initial snapshot.
	PrecedesRecords bool
}

// precedence lists the reasons from the least to the most significant.
var precedence = []Reason{ReadAhead, Transaction, Behind, ForeignRows, Snapshot, NotFollowed, Gap, Unrecorded, Initial}

// contains reports whether a point is in the span. The present does not depend on clocks, which can differ.
func (s Span) contains(p Point) bool {
	if p.Present {
		return s.IsOpen() || p.Offset < s.UntilOffset
	}
	at := nanoseconds(p.Time)
	precedesEnd := at < s.Until || s.IsOpen()
	if p.Offset != 0 && s.UntilOffset != 0 {
		// A summary can enclose spans that have no offset.
		precedesEnd = p.Offset < s.UntilOffset || precedesEnd && s.Reason == Summarized
	}
	return at >= s.From && precedesEnd
}

// nanoseconds is like Time.UnixNano, but limits the result to the range of spans.
func nanoseconds(t time.Time) int64 { return max(int64(t.Sub(time.Unix(0, 0))), 0) }

// Check returns why a point is not covered, or nil if it is in none of the spans.
func Check(spans []Span, p Point) *Uncovered {
	u := find(p, stream{Record: Record{Spans: spans}})
	if u != nil {
		u.setNearest(slices.Clone(spans), p)
	}
	return u
}

// CheckImports is like Check for the imports into a topic. They never affect the present.
func (x *Index) CheckImports(topic string, p Point) *Uncovered {
	s := x.streams[ImportKey(topic)]
	return Check(slices.Concat(s.earlier, s.Spans), p)
}

// CheckCapture is like Check for the table that is captured into a topic. A topic without records is Unrecorded.
//
// heartbeats holds those of Sources(topic), by ID. The index must have all records up to the commits that wrote them.
func (x *Index) CheckCapture(topic string, heartbeats map[string]Heartbeat, p Point) *Uncovered {
	captures := x.captures(topic, heartbeats)
	if len(captures) == 0 {
		return &Uncovered{Span: Span{Reason: Unrecorded}, PrecedesRecords: true}
	}
	i := len(captures) - 1
	for i > 0 && !p.Present && nanoseconds(p.Time) < captures[i].table.Since {
		i--
	}
	c := &captures[i]
	var lapse stream
	if c.heartbeat.hasLapsed(p) {
		lapse.Spans = []Span{c.heartbeat.Lapse()}
	}
	u := find(p, c.table, c.source, lapse)
	if u != nil {
		u.Source = c.table.Source
		u.PrecedesRecords = !p.Present && nanoseconds(p.Time) < c.table.Since && !c.table.hasInitial()
		u.setNearest(spansOf(captures), p)
	}
	return u
}

// FindInterruption returns a past span in which a captured table's changes were late or missing, or nil. It ignores what
// every healthy source records: split transactions, and the time until the end of the initial snapshot.
func (x *Index) FindInterruption(topic string) *Uncovered {
	var start int64
	for _, c := range x.captures(topic, nil) {
		start = max(start, c.table.Since)
		if i := slices.IndexFunc(c.table.Spans, func(s Span) bool { return s.Reason == Initial }); i >= 0 {
			start = c.table.Spans[i].end()
		}
		for _, spans := range [][]Span{c.table.Spans, c.source.Spans, c.table.earlier, c.source.earlier} {
			if i := slices.IndexFunc(spans, func(s Span) bool { return s.Until > start && s.Reason != Transaction }); i >= 0 {
				return &Uncovered{Span: spans[i], Source: c.table.Source}
			}
		}
	}
	return nil
}

// FindPartial returns an initial snapshot or a split transaction that overlaps the times from first to last, or nil.
func (x *Index) FindPartial(topic string, first, last time.Time) *Uncovered {
	from, to := nanoseconds(first), nanoseconds(last)
	overlaps := func(s Span) bool { return s.From <= to && (from < s.Until || s.IsOpen()) }
	isPartial := func(s Span) bool { return overlaps(s) && (s.Reason == Initial || s.Reason == Transaction) }
	for _, c := range x.captures(topic, nil) {
		for _, s := range []stream{c.table, c.source} {
			spans := s.Spans
			if s.Earlier != nil && overlaps(*s.Earlier) && !slices.ContainsFunc(spans, isPartial) {
				spans = s.earlier
			}
			if i := slices.IndexFunc(spans, isPartial); i >= 0 {
				u := &Uncovered{Span: spans[i], Source: c.table.Source}
				u.setNearest(slices.Concat(c.table.earlier, c.table.Spans, c.source.earlier, c.source.Spans), Point{Time: first})
				return u
			}
		}
	}
	return nil
}

// hasLapsed reports whether the heartbeat fails to vouch for a point.
func (h Heartbeat) hasLapsed(p Point) bool {
	lapse := h.Lapse()
	clockWentBack := time.UnixMilli(h.Resolved).Sub(p.Time) > Window
	return nanoseconds(p.Time) >= lapse.From || p.Present && (lapse.Reason == Unrecorded || clockWentBack)
}

// hasInitial reports whether the source that wrote a table's record has taken its initial snapshot.
func (r Record) hasInitial() bool {
	return slices.ContainsFunc(r.Spans, func(s Span) bool { return s.Reason == Initial })
}

// capture is what one source has recorded about a topic.
type capture struct {
	table, source stream
	heartbeat     Heartbeat
}

// captures returns the captures of a topic since it was last created, oldest first.
func (x *Index) captures(topic string, heartbeats map[string]Heartbeat) (all []capture) {
	for _, id := range x.sources[topic] {
		c := capture{x.streams[CaptureKey(topic, id)], x.streams[SourceKey(id)], heartbeats[id]}
		c.heartbeat.Resolved = cmp.Or(c.heartbeat.Resolved, c.source.Resolved)
		if c.table.hasInitial() {
			all = nil
		}
		all = append(all, c)
	}
	return all
}

// spansOf returns the spans of successive captures, each limited to the time in which its source had the topic.
func spansOf(captures []capture) (all []Span) {
	for i, c := range captures {
		lapse := []Span{c.heartbeat.Lapse()}
		for _, s := range slices.Concat(c.table.earlier, c.table.Spans, c.source.earlier, c.source.Spans, lapse) {
			if i > 0 {
				s.From = max(s.From, c.table.Since)
			}
			if i+1 < len(captures) {
				s.Until = min(s.end(), captures[i+1].table.Since)
			}
			all = append(all, s)
		}
	}
	return all
}

// end returns Until, or the highest time for an open span.
func (s Span) end() int64 { return cmp.Or(s.Until, math.MaxInt64) }

// find returns the most significant span that contains a point. For a recent point, it examines only the newest records.
func find(p Point, streams ...stream) (u *Uncovered) {
	examine := func(spans []Span) {
		for _, s := range spans {
			if s.contains(p) && (u == nil || slices.Index(precedence, s.Reason) > slices.Index(precedence, u.Reason)) {
				u = &Uncovered{Span: s}
			}
		}
	}
	for i := range streams {
		s := &streams[i]
		examine(s.Spans)
		if s.Earlier != nil && s.Earlier.contains(p) {
			examine(s.earlier)
		}
	}
	return u
}

// setNearest sets Before and After to the times around the run of adjoining spans that contains p. It reorders spans.
func (u *Uncovered) setNearest(spans []Span, p Point) {
	at := max(min(nanoseconds(p.Time), u.end()-1), u.From) // p can be in u because of its offset alone
	slices.SortFunc(spans, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	var from, until int64
	for _, s := range spans {
		if s.From > until {
			if s.From > at {
				break
			}
			from = s.From
		}
		until = max(until, s.From, s.end())
	}
	if from > 0 {
		u.Before = time.Unix(0, from-1).UTC()
	}
	if until < math.MaxInt64 {
		u.After = time.Unix(0, until).UTC()
	}
}
