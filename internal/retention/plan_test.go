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
func logOf(sizes []int, rule Rule) *logState {
	p := &logState{now: noon, rules: map[string]Rule{"beats": rule}, safeNow: noon}
	for i, events := range sizes {
		at := noon.Add(time.Duration(i-len(sizes)) * time.Hour).UnixNano()
		s := segmentInfo{Portion: shard.Portion{Segment: uint64(i + 1), Bytes: int64(100 * events), Begins: at, Ends: at, Sealed: i < len(sizes)-1}, topics: map[string]usage{}}
		if events > 0 {
			s.topics["beats"] = usage{uint64(events), int64(100 * events)}
		}
		p.segments = append(p.segments, s)
	}
	return p
}

// TestLimitsAreKept checks for all sizes that the remaining segments reach the limit, and would not without the first
// of them.
func TestLimitsAreKept(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.SliceOfN(rapid.IntRange(0, 50), 1, 20).Draw(t, "sizes")
		rule := Rule{Events: uint64(rapid.IntRange(0, 300).Draw(t, "events")), Bytes: int64(rapid.IntRange(0, 30_000).Draw(t, "bytes"))}
		if !rule.limited() {
			rule.Events = 1
		}
		p := logOf(sizes, rule)
		left := func(from int) (has usage) {
			for _, s := range p.segments[from:] {
				has.events, has.bytes = has.events+s.topics["beats"].events, has.bytes+s.topics["beats"].bytes
			}
			return has
		}
		enough := func(s usage) bool {
			return rule.Events > 0 && s.events >= rule.Events || rule.Bytes > 0 && s.bytes >= rule.Bytes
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
	for _, c := range []struct {
		name     string
		change   func(*logState)
		rule     Rule
		segments int
		why      string
	}{
		{"by age", nil, Rule{Age: 3*time.Hour + time.Minute}, 3, WhyLimit},
		{"by the first limit exceeded", nil, Rule{Age: day, Events: 20}, 4, WhyLimit},
		{"during the grace period", nil, Rule{Age: time.Hour, From: noon.Add(time.Second)}, 0, WhyNew},
		{"the previous policy still applies", nil, Rule{Age: time.Hour, From: noon.Add(time.Second), Before: &Rule{Age: 5 * time.Hour}}, 2, WhyNew},
		{"the clock has jumped", func(p *logState) { p.safeNow = noon.Add(-365 * day) }, Rule{Age: time.Hour}, 0, WhyClock},
		{"the clock may be two hours ahead", func(p *logState) { p.safeNow = noon.Add(-2 * time.Hour) }, Rule{Age: time.Hour}, 4, WhyClock},
		{"other limits need no clock", func(p *logState) { p.safeNow = noon.Add(-365 * day) }, Rule{Age: time.Hour, Events: 40}, 2, WhyClock},
		{"deduplication window by age", func(p *logState) { p.window = event.Settings{IDWindow: 5 * time.Hour, IDWindowEvents: 1000} }, Rule{Age: time.Hour}, 2, WhyWindow},
		{"deduplication window by count", func(p *logState) {
			p.window = event.Settings{IDWindow: 5 * time.Hour, IDWindowEvents: 20}
			for i := range p.segments {
				p.segments[i].LastOffset = uint64(10 * (i + 1))
			}
		}, Rule{Age: time.Hour}, 4, WhyWindow},
		{"a minute", func(p *logState) {
			for i := range p.segments {
				p.segments[i].Ends = noon.Add(-time.Second).UnixNano()
			}
		}, Rule{Events: 1}, 0, WhyLimit},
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
	p := logOf([]int{10, 10, 10}, Rule{Events: 5})
	p.rules["slow"] = Rule{Age: day}
	p.segments[1].topics["slow"] = usage{1, 100}
	if c := p.plan(nil); c.segments != 1 || c.released["beats"] != 2 || c.reasons["beats"] != WhySegment || c.reasons["slow"] != WhyLimit {
		t.Errorf("%+v", c)
	}
	delete(p.segments[1].topics, "slow")
	if c := p.plan([]blocker{{Waiting: Waiting{Kind: "subscription", Name: "mails"}, topic: "beats"}}); c.segments != 0 || c.reasons["beats"] != "held back by subscription mails" {
		t.Errorf("%+v", c)
	}
	if c := p.plan(nil); c.segments != 2 || c.reasons["beats"] != WhySegment {
		t.Errorf("%+v", c)
	}
	p.rules["beats"] = Rule{Events: 10}
	if c := p.plan(nil); c.segments != 2 || c.reasons["beats"] != WhyLimit {
		t.Errorf("%+v", c)
	}
}

// TestHolders checks who is reported as blocking deletion, and with how many bytes.
func TestHolders(t *testing.T) {
	p := logOf([]int{10, 10, 10, 10, 10, 10}, Rule{Events: 10})
	for i := range p.segments {
		p.segments[i].FirstOffset, p.segments[i].LastOffset = uint64(10*i+1), uint64(10*i+10)
	}
	p.segments[3].topics["orders"] = usage{1, 100}
	c := p.plan([]blocker{{Waiting: Waiting{Kind: "subscription", Name: "slow", Hold: time.Hour}, topic: "beats", from: 15, since: noon, until: noon.Add(time.Hour)}})
	want := []Blocker{{Kind: "subscription", Name: "slow", Topic: "beats", Bytes: 4000, Since: noon, Until: noon.Add(time.Hour)}}
	if c.segments != 1 || c.expired["beats"] != 5 || !slices.Equal(c.holders, want) {
		t.Errorf("%+v", c)
	}
}

// TestTopicDoesNotBlockItself checks that no holder is reported if a topic without a policy is alone in the first
// segments.
func TestTopicDoesNotBlockItself(t *testing.T) {
	p := logOf([]int{0, 0, 10, 10}, Rule{Events: 100})
	for i := range 2 {
		p.segments[i].topics["orders"], p.segments[i].Bytes = usage{10, 1000}, 1000
	}
	if c := p.plan(nil); c.segments != 0 || len(c.holders) > 0 || c.reasons["beats"] != WhyLimit {
		t.Errorf("%+v", c)
	}
}
