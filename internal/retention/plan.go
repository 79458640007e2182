package retention

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// minAge is the minimum time for which every event is kept, regardless of policy.
const leastAge = time.Minute

// segmentInfo describes a segment and each topic's usage of it. It omits system topics, which never block deletion.
type part struct {
	shard.Portion
	topics map[string]share
	// others counts the events of topics without a policy, in the open segment only.
	others uint64
	// system counts system events, in sealed segments only.
	own uint64
}

// usage is a topic's event count and size in a segment.
type share struct {
	events uint64
	bytes  int64
}

// logState holds all inputs to the decision of which segments to trim.
type picture struct {
	now time.Time
	// safeNow is a lower bound for the current time, against which ages are measured. It is earlier than now while the
	// clock may be ahead.
	sure  time.Time
	rules map[string]Rule
	// segments lists the log's segments, oldest first. The last one is open and is never trimmed.
	parts    []part
	portions []shard.Portion // for the same segments
	window   event.Settings
}

// Reasons why no more of a topic's segments can be deleted.
const (
	WhyEverything = "keeps everything"
	WhyLimit      = "limit not reached"
	WhyNew        = "rule is new"
	WhyClock      = "clock is not steady"
	WhyWindow     = "ids are remembered"
	WhySegment    = "segment has newer events"
	whyHeld       = "held back by " // followed by the name of the blocker
)

// deletable returns how many leading segments a topic allows to be deleted, and the reason why it allows no more.
func (p *picture) lets(topic string) (n int, why string) {
	rule, ruled := p.rules[topic]
	var rest share
	for i := range p.parts {
		s := p.parts[i].topics[topic]
		rest.events, rest.bytes = rest.events+s.events, rest.bytes+s.bytes
	}
	for i := range p.parts {
		s, has := p.parts[i].topics[topic]
		rest.events, rest.bytes = rest.events-s.events, rest.bytes-s.bytes
		switch {
		case !has:
			continue
		case !ruled || !rule.limited():
			return i, WhyEverything
		}
		if why := p.keeps(&rule, &p.parts[i], s, rest); why != "" {
			return i, why
		}
		if !p.now.Before(rule.From) {
			continue
		}
		if before := rule.Before; before == nil || !before.limited() || p.keeps(before, &p.parts[i], s, rest) != "" {
			return i, WhyNew
		}
	}
	return len(p.parts), ""
}

// keepReason returns the reason why a policy keeps a topic's events in a segment, or "" if they may be deleted. rest is
// the topic's usage in all later segments.
func (p *picture) keeps(r *Rule, s *part, has, rest share) string {
	ended := p.now.Sub(time.Unix(0, s.Ends))
	if ended < leastAge {
		return WhyLimit
	}
	if r.Events > 0 && rest.events >= r.Events || r.Bytes > 0 && rest.bytes >= r.Bytes {
		return ""
	}
	switch {
	case r.Age == 0 || ended < r.Age:
		if p.passed(r, s, share{has.events + rest.events, has.bytes + rest.bytes}) {
			return WhySegment
		}
		return WhyLimit
	case p.sure.Sub(time.Unix(0, s.Ends)) < r.Age:
		return WhyClock
	case p.remembered(s, ended):
		return WhyWindow
	}
	return ""
}

// limitExceededWithin reports whether a limit falls inside a segment. left is the topic's usage in this and all later
// segments.
func (p *picture) passed(r *Rule, s *part, left share) bool {
	return r.Events > 0 && left.events > r.Events || r.Bytes > 0 && left.bytes > r.Bytes || r.Age > 0 && p.now.Sub(time.Unix(0, s.Begins)) >= r.Age
}

// inDedupWindow reports whether a segment's event IDs may still be in the deduplication window. If those events were
// deleted, a late retry would be appended again.
func (p *picture) remembered(s *part, ended time.Duration) bool {
	last := p.parts[len(p.parts)-1].LastOffset
	return ended < p.window.IDWindow && last-min(s.LastOffset, last) < p.window.IDWindowEvents
}

// topics returns the topics that have events.
func (p *picture) topics() map[string]bool {
	all := map[string]bool{}
	for i := range p.parts {
		for name := range p.parts[i].topics {
			all[name] = true
		}
	}
	return all
}

// bytes returns the total size of the segments in [from, to).
func (p *picture) bytes(from, to int) (sum int64) {
	for i := from; i < to; i++ {
		sum += p.parts[i].Bytes
	}
	return sum
}

// trimPlan is the decision on where the log should start.
type cut struct {
	// segments is the number of segments to delete. expired is the number that would be deleted if no reader and no
	// topic without a policy blocked them.
	parts, ruled int
	holders      []Keeper
	why          map[string]string // by topic, the reason why no more is deleted
	forever      bool              // set if some topic keeps all events
}

// Keeper is a topic or reader that blocks the deletion of expired or superseded events.
type Keeper struct {
	// Kind is topic, subscription or source.
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	// Replaced names the topic whose compaction is blocked, in which case the size is not reported. It is empty if
	// whole segments are blocked.
	Replaced string `json:"replaced,omitempty"`
	// Since is the recorded time of the first blocked event. Until is when the reader's retention hold expires, or zero
	// if it never does.
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"`
}

// plan decides where the log should start. Readers block the deletion of events that they have not received.
func (p *picture) decide(readers []reader) cut {
	open := len(p.parts) - 1
	c := cut{parts: open, ruled: open, why: map[string]string{}}
	ends, lets, first := map[string]int{}, map[string]int{}, ""
	stop := func(kind, name string, n int) {
		if n < c.parts {
			c.parts, first = n, kind+" "+name
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.topics())) {
		n, why := p.lets(name)
		if n = min(n, open); why == WhyEverything {
			ends[name], c.forever = n, true
		} else {
			c.ruled, c.why[name], lets[name] = min(c.ruled, n), why, n
		}
		stop("topic", name, n)
	}
	hold := func(h Keeper, n int) {
		stop(h.Kind, h.Name, n)
		if h.Bytes = p.limited(n, c.ruled); h.Bytes > 0 {
			c.holders = append(c.holders, h)
		}
	}
	for name, n := range ends {
		hold(Keeper{Kind: "topic", Name: name, Since: time.Unix(0, p.parts[n].Begins)}, n)
	}
	for i := range readers {
		r := &readers[i]
		n := 0
		for n < open && p.parts[n].LastOffset < r.from {
			n++
		}
		hold(Keeper{Kind: r.Kind, Name: r.Name, Since: r.since, Until: r.until}, n)
	}
	for name, n := range lets {
		if p.has(name, c.parts, n) {
			c.why[name] = whyHeld + first
		}
	}
	return c
}

// limitedBytes returns the total size of the segments in [from, to) that contain a topic with a limit. Other segments
// would not be deleted anyway.
func (p *picture) limited(from, to int) (sum int64) {
	for i := from; i < to; i++ {
		for name := range p.parts[i].topics {
			if rule := p.rules[name]; rule.limited() {
				sum += p.parts[i].Bytes
				break
			}
		}
	}
	return sum
}

// hasEvents reports whether a topic has events in the segments in [from, to).
func (p *picture) has(topic string, from, to int) bool {
	return from < to && slices.ContainsFunc(p.parts[from:to], func(s part) bool { return s.topics[topic].events > 0 })
}
