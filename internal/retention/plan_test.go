package retention

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// logOf returns the state of a log with one topic. The last segment is open.
func logOf(sizes []int, policy Policy) *logState {
	p := &logState{now: noon, policies: map[string]Policy{"beats": policy}, safeNow: noon}
	for i, events := range sizes {
		at := noon.Add(time.Duration(i-len(sizes)) * time.Hour).UnixNano()
		s := segmentInfo{SegmentStats: shard.SegmentStats{Segment: uint64(i + 1), Bytes: int64(100 * events), FirstTime: at, LastTime: at, Sealed: i < len(sizes)-1}, topics: map[string]usage{}}
		if events > 0 {
			s.topics["beats"] = usage{uint64(events), int64(100 * events)}
		}
		p.segments = append(p.segments, s)
	}
	return p
}

// TestLimitsAreEnforced checks for all sizes that the remaining segments reach the limit, and would not without the first
// of them.
func TestLimitsAreEnforced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.SliceOfN(rapid.IntRange(0, 50), 1, 20).Draw(t, "sizes")
		policy := Policy{Events: uint64(rapid.IntRange(0, 300).Draw(t, "events")), Bytes: int64(rapid.IntRange(0, 30_000).Draw(t, "bytes"))}
		if !policy.limited() {
			policy.Events = 1
		}
		p := logOf(sizes, policy)
		left := func(from int) (has usage) {
			for _, s := range p.segments[from:] {
				has.events, has.bytes = has.events+s.topics["beats"].events, has.bytes+s.topics["beats"].bytes
			}
			return has
		}
		enough := func(s usage) bool {
			return policy.Events > 0 && s.events >= policy.Events || policy.Bytes > 0 && s.bytes >= policy.Bytes
		}
		n := p.plan(nil).segments
		if n > 0 && left(n) != left(0) && !enough(left(n)) {
			t.Fatalf("%d of %v are deleted, leaving %+v", n, sizes, left(n))
		}
		if n < len(sizes)-1 && enough(left(n+1)) {
			t.Fatalf("%d of %v are deleted, but one more would leave %+v", n, sizes, left(n+1))
		}
	})
}

func TestPlan(t *testing.T) {
	sizes := []int{10, 10, 10, 10, 10, 10} // six hours ago, five hours ago, …
	justWritten := func(p *logState) { p.segments[0].LastTime = noon.UnixNano() }
	for _, c := range []struct {
		name     string
		change   func(*logState)
		rule     Policy
		segments int
		why      string
	}{
		{"by age", nil, Policy{Age: 3*time.Hour + time.Minute}, 3, ReasonLimitNotReached},
		{"by the first limit exceeded", nil, Policy{Age: day, Events: 20}, 4, ReasonLimitNotReached},
		{"during the grace period", nil, Policy{Age: time.Hour, EffectiveFrom: noon.Add(time.Second)}, 0, ReasonNewPolicy},
		{"the previous policy still applies", nil, Policy{Age: time.Hour, EffectiveFrom: noon.Add(time.Second), Previous: &Policy{Age: 5 * time.Hour}}, 2, ReasonNewPolicy},
		{"the clock has jumped", func(p *logState) { p.safeNow = noon.Add(-365 * day) }, Policy{Age: time.Hour}, 0, ReasonClockUntrusted},
		{"the clock may be two hours ahead", func(p *logState) { p.safeNow = noon.Add(-2 * time.Hour) }, Policy{Age: time.Hour}, 4, ReasonClockUntrusted},
		{"other limits need no clock", func(p *logState) { p.safeNow = noon.Add(-365 * day) }, Policy{Age: time.Hour, Events: 40}, 2, ReasonClockUntrusted},
		{"deduplication window by age", func(p *logState) { p.window = event.Settings{IDWindow: 5 * time.Hour, IDWindowEvents: 1000} }, Policy{Age: time.Hour}, 2, ReasonDedupWindow},
		{"deduplication window by count", func(p *logState) {
			p.window = event.Settings{IDWindow: 5 * time.Hour, IDWindowEvents: 20}
			for i := range p.segments {
				p.segments[i].LastOffset = uint64(10 * (i + 1))
			}
		}, Policy{Age: time.Hour}, 4, ReasonDedupWindow},
		{"a minute", func(p *logState) {
			for i := range p.segments {
				p.segments[i].LastTime = noon.Add(-time.Second).UnixNano()
			}
		}, Policy{Events: 1}, 0, ReasonRecentSegment},
		{"limit inside a recent segment", justWritten, Policy{Events: 55}, 0, ReasonNewerEvents},
		{"recent and within the limit", justWritten, Policy{Events: 60}, 0, ReasonLimitNotReached},
	} {
		p := logOf(sizes, c.rule)
		if c.change != nil {
			c.change(p)
		}
		if got := p.plan(nil); got.segments != c.segments || got.reasons["beats"] != c.why {
			t.Errorf("%s: %d segments are deleted, with reason %q", c.name, got.segments, got.reasons["beats"])
		}
	}
}

// TestBlockedReasons checks the reason reported for a topic that exceeds its limit: a reader needs its events, or the
// limit falls inside a segment. Another topic in the same segments is no reason.
func TestBlockedReasons(t *testing.T) {
	p := logOf([]int{10, 10, 10}, Policy{Events: 5})
	p.policies["slow"] = Policy{Age: day}
	p.segments[1].topics["slow"] = usage{1, 100}
	if c := p.plan(nil); c.segments != 1 || c.released["beats"] != 2 || c.reasons["beats"] != ReasonNewerEvents || c.reasons["slow"] != ReasonLimitNotReached {
		t.Errorf("%+v", c)
	}
	delete(p.segments[1].topics, "slow")
	if c := p.plan([]blocker{{LaggingReader: LaggingReader{Kind: "subscription", Name: "mails"}, topic: "beats"}}); c.segments != 0 || c.reasons["beats"] != "held back by subscription mails" {
		t.Errorf("%+v", c)
	}
	if c := p.plan(nil); c.segments != 2 || c.reasons["beats"] != ReasonNewerEvents {
		t.Errorf("%+v", c)
	}
	p.policies["beats"] = Policy{Events: 10}
	if c := p.plan(nil); c.segments != 2 || c.reasons["beats"] != ReasonLimitNotReached {
		t.Errorf("%+v", c)
	}
}

// TestBlockers checks who is reported as blocking deletion, and with how many bytes.
func TestBlockers(t *testing.T) {
	p := logOf([]int{10, 10, 10, 10, 10, 10}, Policy{Events: 10})
	for i := range p.segments {
		p.segments[i].FirstOffset, p.segments[i].LastOffset = uint64(10*i+1), uint64(10*i+10)
	}
	p.segments[3].topics["orders"] = usage{1, 100}
	c := p.plan([]blocker{{LaggingReader: LaggingReader{Kind: "subscription", Name: "slow", Hold: time.Hour}, topic: "beats", from: 15, since: noon, until: noon.Add(time.Hour)}})
	want := []Blocker{{Kind: "subscription", Name: "slow", Topic: "beats", Bytes: 4000, Since: noon, Until: noon.Add(time.Hour)}}
	if c.segments != 1 || c.expired["beats"] != 5 || !slices.Equal(c.blockers, want) {
		t.Errorf("%+v", c)
	}
}

// TestTopicDoesNotBlockItself checks that no holder is reported if a topic without a policy is alone in the first
// segments.
func TestTopicDoesNotBlockItself(t *testing.T) {
	p := logOf([]int{0, 0, 10, 10}, Policy{Events: 100})
	for i := range 2 {
		p.segments[i].topics["orders"], p.segments[i].Bytes = usage{10, 1000}, 1000
	}
	if c := p.plan(nil); c.segments != 0 || len(c.blockers) > 0 || c.reasons["beats"] != ReasonLimitNotReached {
		t.Errorf("%+v", c)
	}
}

func TestEventsOverLimit(t *testing.T) {
	for _, c := range []struct {
		sizes  []int
		policy Policy
		want   uint64
	}{
		{[]int{3000}, Policy{Events: 10}, 3000},
		{[]int{3000}, Policy{Bytes: 1000}, 3000},
		{[]int{3000}, Policy{Age: time.Minute}, 3000},
		{[]int{3000}, Policy{Events: 3000, Age: day}, 0},
		{[]int{50, 3000, 5}, Policy{Events: 10}, 3000},
		{[]int{3000, 10}, Policy{Events: 10}, 0},
	} {
		p := logOf(c.sizes, c.policy)
		if got := p.eventsOverLimit("beats", p.plan(nil).segments); got != c.want {
			t.Errorf("%v with %+v: got %d, want %d", c.sizes, c.policy, got, c.want)
		}
	}
}
