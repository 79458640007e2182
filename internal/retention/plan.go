package retention

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// minAge is the minimum time for which every event is kept, regardless of policy.
const minAge = time.Minute

// segmentInfo describes a segment and each topic's usage of it. It omits system topics; see outbox.go for the one
// that can block deletion.
type segmentInfo struct {
	shard.SegmentStats
	topics map[string]usage
	// others counts the events of topics without a policy, in the open segment only.
	others uint64
	// system counts system events, in sealed segments only.
	system uint64
}

// usage is a topic's event count and size in a segment.
type usage struct {
	events uint64
	bytes  int64
}

// logState holds all inputs to the decision of which events have expired.
type logState struct {
	now time.Time
	// safeNow is a lower bound for the current time, against which ages are measured. It is earlier than now while the
	// clock may be ahead.
	safeNow  time.Time
	policies map[string]Policy
	// segments lists the log's segments, oldest first, except the settled ones (see settledSegments). The last one is
	// open, and nothing is deleted from it.
	segments    []segmentInfo
	allSegments []shard.SegmentStats // all segments
	size        int64                // of all segments
	window      event.Settings       // defines the deduplication window
}

// Reasons why no more of a topic's events can be deleted.
const (
	ReasonKeepsEverything = "keeps everything"
	ReasonLimitNotReached = "limit not reached"
	ReasonNewPolicy       = "rule is new"
	ReasonClockUntrusted  = "clock is not steady"
	ReasonDedupWindow     = "ids are remembered"
	ReasonNewerEvents     = "segment has newer events"
	ReasonRecentSegment   = "segment was written in the last minute"
	reasonBlockedBy       = "held back by " // followed by the name of the blocker
)

// deletable returns the number of leading segments in which a topic's policy keeps no events, and the reason why it
// keeps those in the next.
func (p *logState) deletable(topic string) (n int, reason string) {
	policy, hasPolicy := p.policies[topic]
	var rest usage
	for i := range p.segments {
		s := p.segments[i].topics[topic]
		rest.events, rest.bytes = rest.events+s.events, rest.bytes+s.bytes
	}
	for i := range p.segments {
		s, has := p.segments[i].topics[topic]
		rest.events, rest.bytes = rest.events-s.events, rest.bytes-s.bytes
		switch {
		case !has:
			continue
		case !hasPolicy || !policy.limited():
			return i, ReasonKeepsEverything
		}
		if reason := p.keepReason(&policy, &p.segments[i], s, rest); reason != "" {
			return i, reason
		}
		if !p.now.Before(policy.EffectiveFrom) {
			continue
		}
		if before := policy.Previous; before == nil || !before.limited() || p.keepReason(before, &p.segments[i], s, rest) != "" {
			return i, ReasonNewPolicy
		}
	}
	return len(p.segments), ""
}

// keepReason returns the reason why a policy keeps a topic's events in a segment, or "" if they may be deleted. rest is
// the topic's usage in all later segments.
func (p *logState) keepReason(r *Policy, s *segmentInfo, has, rest usage) string {
	ended := p.now.Sub(time.Unix(0, s.LastTime))
	switch {
	case r.Events > 0 && rest.events >= r.Events || r.Bytes > 0 && rest.bytes >= r.Bytes: // the age limit does not matter
	case r.Age == 0 || ended < r.Age:
		if p.limitExceededWithin(r, s, usage{has.events + rest.events, has.bytes + rest.bytes}) {
			return ReasonNewerEvents
		}
		return ReasonLimitNotReached
	case p.safeNow.Sub(time.Unix(0, s.LastTime)) < r.Age:
		return ReasonClockUntrusted
	case p.inDedupWindow(s, ended):
		return ReasonDedupWindow
	}
	if ended < minAge {
		return ReasonRecentSegment
	}
	return ""
}

// limitExceededWithin reports whether a limit falls inside a segment. left is the topic's usage in this and all later
// segments.
func (p *logState) limitExceededWithin(r *Policy, s *segmentInfo, left usage) bool {
	return r.Events > 0 && left.events > r.Events || r.Bytes > 0 && left.bytes > r.Bytes || r.Age > 0 && p.now.Sub(time.Unix(0, s.FirstTime)) >= r.Age
}

// inDedupWindow reports whether a segment's event IDs may still be in the deduplication window. If those events were
// deleted, a late retry would be appended again.
func (p *logState) inDedupWindow(s *segmentInfo, ended time.Duration) bool {
	last := p.segments[len(p.segments)-1].LastOffset
	return ended < p.window.IDWindow && last-min(s.LastOffset, last) < p.window.IDWindowEvents
}

// topics returns the topics that have events.
func (p *logState) topics() map[string]bool {
	all := map[string]bool{}
	for i := range p.segments {
		for name := range p.segments[i].topics {
			all[name] = true
		}
	}
	return all
}

// bytes returns the total size of the segments in [from, to).
func (p *logState) bytes(from, to int) (sum int64) {
	for i := from; i < to; i++ {
		sum += p.segments[i].Bytes
	}
	return sum
}

// trimPlan is the decision on which events to delete.
type trimPlan struct {
	// expired holds, for each topic, the number of leading segments in which its policy keeps no events. released is
	// the number of those in which no reader needs its events either.
	expired, released map[string]int
	// segments is the number of leading segments that all topics have released, which can be deleted whole.
	segments int
	blockers []Blocker         // the readers that block the deletion of expired events
	reasons  map[string]string // by topic, the reason why no more is deleted
	keepsAll bool              // set if some topic keeps all events
}

// Blocker is a reader that blocks the deletion of expired or superseded events.
type Blocker struct {
	// Kind is subscription or source.
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	// Topic names the topic whose expired events are blocked.
	Topic string `json:"topic,omitempty"`
	// CompactedTopic is set instead of Topic if the topic's compaction is blocked, in which case the size is not
	// reported.
	CompactedTopic string `json:"replaced,omitempty"`
	// Since is the recorded time of the first blocked event. Until is when the reader's retention hold expires, or zero
	// if it never does.
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"`
}

// plan decides which events to delete. Readers block the deletion of events that they have not received.
func (p *logState) plan(readers []blocker) trimPlan {
	open := len(p.segments) - 1
	c := trimPlan{segments: open, expired: map[string]int{}, reasons: map[string]string{}}
	for name := range p.topics() {
		n, reason := p.deletable(name)
		if c.expired[name] = min(n, open); reason == ReasonKeepsEverything {
			c.keepsAll = true
		} else {
			c.reasons[name] = reason
		}
	}
	c.released = maps.Clone(c.expired)
	for i := range readers {
		r := &readers[i]
		n := 0
		for n < open && p.segments[n].LastOffset < r.from {
			n++
		}
		if !p.hasEvents(r.topic, n, c.expired[r.topic]) {
			continue
		}
		c.blockers = append(c.blockers, Blocker{
			Kind: r.Kind, Name: r.Name, Topic: r.topic, Bytes: p.topicBytes(r.topic, n, c.expired[r.topic]), Since: r.since, Until: r.until,
		})
		if n < c.released[r.topic] {
			c.released[r.topic], c.reasons[r.topic] = n, reasonBlockedBy+r.Kind+" "+r.Name
		}
	}
	for _, n := range c.released {
		c.segments = min(c.segments, n)
	}
	p.keepPendingActions(&c, readers)
	return c
}

// expiring returns the sorted topics with released events that a trim cannot delete.
func (p *logState) expiring(c *trimPlan) (topics []string) {
	for name, n := range c.released {
		if p.hasEvents(name, c.segments, n) {
			topics = append(topics, name)
		}
	}
	slices.Sort(topics)
	return topics
}

// affected returns the number of leading segments that a plan deletes, or from which it deletes events.
func (p *logState) affected(c *trimPlan) int {
	n := c.segments
	for _, name := range p.expiring(c) {
		n = max(n, c.released[name])
	}
	return n
}

// topicBytes estimates the size of a topic's events in the segments in [from, to).
func (p *logState) topicBytes(topic string, from, to int) (sum int64) {
	for i := from; i < to; i++ {
		if has, some := p.segments[i].topics[topic]; some {
			sum += cmp.Or(has.bytes, estimateBytes(&p.segments[i], has), 1)
		}
	}
	return sum
}

// hasEvents reports whether a topic has events in the segments in [from, to).
func (p *logState) hasEvents(topic string, from, to int) bool {
	return from < to && slices.ContainsFunc(p.segments[from:to], func(s segmentInfo) bool { return s.topics[topic].events > 0 })
}
