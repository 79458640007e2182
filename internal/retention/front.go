package retention

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// front removes whole segments from the log's beginning once every event in them may go.
type front struct {
	*Worker
	weights map[string]map[uint64]*weight // by topic and segment
	trimmed time.Time                     // by this worker
	waited  readers
	last    uint64 // the newest offset in the last round
}

// weight is what a topic has in a segment.
type weight struct {
	shard.Weight
	generation, hides uint64
	whole             bool
}

func trimFront(w *Worker) func(context.Context) error {
	f := &front{Worker: w, weights: map[string]map[uint64]*weight{}}
	return f.round
}

const (
	// hurry is when it is looked again while limits in bytes or events are near, so that a log in full flow stays at its limit.
	hurry = 500 * time.Millisecond
	// mostRolls is into how many segments the log is parted at least, where rolls make them.
	mostRolls = 64
	// worthwhile is which part of the log is removed at least at a time, and patience how long less than that waits.
	worthwhile = 32
	patience   = time.Minute
	// leastRoll is for how many events a segment is ended at least because of a limit by their number.
	leastRoll = 1000
)

func (f *front) round(ctx context.Context) error {
	limited, replaces := false, false
	for _, r := range f.Rules {
		limited, replaces = limited || r.limited(), replaces || r.replaces()
	}
	if !limited && !replaces {
		f.report(nil, cut{})
		return nil
	}
	if err := f.tellTime(ctx); err != nil {
		return err
	}
	p, err := f.look(ctx)
	if err != nil || len(p.parts) == 0 {
		return err
	}
	c := p.decide(nil)
	if f.worth(p, c.parts) || limited && c.parts > 0 { // then it is told who holds back how much
		held, err := f.holding(ctx, p, c.parts)
		if err != nil {
			return err
		}
		c = p.decide(held)
	}
	if !limited {
		c.holders = nil // only what is empty goes
	}
	f.report(p, c)
	if f.worth(p, c.parts) {
		return f.trim(ctx, p, c.parts)
	}
	return f.roll(ctx, p, c.forever)
}

// tellTime notes what time it is, here and in the log.
func (w *Worker) tellTime(ctx context.Context) error {
	if !w.keeper.known {
		if err := w.keeper.read(ctx, w); err != nil {
			return err
		}
	}
	was := w.keeper.note
	w.keeper.look(w.Clock.Now(), time.Now())
	if w.keeper.due(was) {
		return w.keeper.write(ctx, w.Log)
	}
	return nil
}

// look finds out what the log has.
func (f *front) look(ctx context.Context) (*picture, error) {
	portions, err := f.Shard.Portions()
	if err != nil {
		return nil, err
	}
	p := &picture{now: f.keeper.Time, rules: f.Rules, window: f.Shard.Window(), sure: f.sure(), portions: portions}
	limited := slices.ContainsFunc(slices.Collect(maps.Values(f.Rules)), func(r Rule) bool { return r.limited() })
	for _, e := range portions {
		s := part{Portion: e, topics: map[string]share{}}
		if e.Sealed {
			err = f.topicsIn(&e, func(topic string, events uint64) {
				if event.IsSystem([]byte(topic)) {
					s.own += events
				} else if events > 0 {
					s.topics[topic] = share{events: events}
				}
			})
			if err == nil && e.Hides > 0 && limited {
				err = f.visible(ctx, &s)
			}
		} else {
			err = f.openTopics(ctx, &s)
		}
		if err != nil {
			return nil, err
		}
		p.parts = append(p.parts, s)
	}
	return p, f.weigh(ctx, p)
}

// visible leaves out what is gone and still in a segment's file: it holds back nothing, and no limit counts it.
func (f *front) visible(ctx context.Context, s *part) error {
	for topic := range s.topics {
		weigh := f.hasSome
		if rule := f.Rules[topic]; rule.counts() || rule.Before != nil && rule.Before.counts() {
			weigh = f.weightOf
		}
		w, err := weigh(ctx, topic, s)
		if err != nil {
			return err
		}
		if s.topics[topic] = (share{events: w.Events}); w.Events == 0 {
			delete(s.topics, topic)
		}
	}
	return nil
}

// sure is how late it is at least. Who has let events go at once since the clock has jumped says that it is right.
func (f *front) sure() time.Time {
	for _, r := range f.Rules {
		if !r.Said.Before(f.keeper.Doubt) {
			return f.keeper.Time
		}
	}
	return f.keeper.Time.Add(-f.keeper.ahead())
}

// openTopics finds what the topics that have rules have in what is not sealed.
func (f *front) openTopics(ctx context.Context, s *part) error {
	if s.others = s.LastOffset + 1 - s.FirstOffset; s.others == 0 {
		return nil
	}
	weigh := func(topic string) (share, error) {
		w, err := f.weightOf(ctx, topic, s)
		if err != nil {
			return share{}, err
		}
		s.others -= min(w.Events, s.others)
		return share{events: w.Events, bytes: w.Bytes}, nil
	}
	for _, topic := range event.SystemTopics {
		if _, err := weigh(topic); err != nil {
			return err
		}
	}
	for topic := range f.Rules {
		has, err := weigh(topic)
		if err != nil {
			return err
		}
		if has.events > 0 {
			s.topics[topic] = has
		}
	}
	return nil
}

// weigh finds out how many bytes the topics have that are limited by them.
func (f *front) weigh(ctx context.Context, p *picture) error {
	for i := range p.parts {
		s := &p.parts[i]
		for topic, has := range s.topics {
			if rule := f.Rules[topic]; !s.Sealed || rule.Bytes == 0 && (rule.Before == nil || rule.Before.Bytes == 0) {
				continue
			}
			var err error
			if has.bytes, err = f.bytesOf(ctx, topic, s); err != nil {
				return err
			}
			s.topics[topic] = has
		}
	}
	for _, by := range f.weights {
		for segment := range by {
			if segment < p.parts[0].Segment {
				delete(by, segment)
			}
		}
	}
	return nil
}

// bytesOf is what a topic takes of a sealed segment: all that its events do not share with those of others, such as cursors.
func (f *front) bytesOf(ctx context.Context, topic string, s *part) (int64, error) {
	if len(s.topics) == 1 && s.own == 0 && s.Hides == 0 {
		return s.Bytes, nil
	}
	has, err := f.weightOf(ctx, topic, s)
	if err != nil {
		return 0, err
	}
	if len(s.topics) > 1 || s.Hides > 0 {
		return has.Bytes, nil
	}
	all := has.Bytes
	for _, own := range event.SystemTopics {
		w, err := f.weightOf(ctx, own, s)
		if err != nil {
			return 0, err
		}
		all += w.Bytes
	}
	return int64(float64(s.Bytes) * float64(has.Bytes) / float64(max(all, 1))), nil
}

// weightOf adds up what a topic has in a segment. What is known already is not counted again.
func (f *front) weightOf(ctx context.Context, topic string, s *part) (*weight, error) {
	return f.weighed(ctx, topic, s, math.MaxUint64)
}

// hasSome counts no further than to the first events of a topic.
func (f *front) hasSome(ctx context.Context, topic string, s *part) (*weight, error) {
	return f.weighed(ctx, topic, s, 1)
}

func (f *front) weighed(ctx context.Context, topic string, s *part, most uint64) (*weight, error) {
	by := f.weights[topic]
	if by == nil {
		by = map[uint64]*weight{}
		f.weights[topic] = by
	}
	w := by[s.Segment]
	if w == nil || w.generation != s.Generation || w.hides != s.Hides || w.Next > s.LastOffset+1 {
		w = &weight{generation: s.Generation, hides: s.Hides, Weight: shard.Weight{Next: s.FirstOffset, Kept: s.Hides > 0}}
		by[s.Segment] = w
	}
	more := !w.whole && w.Next <= s.LastOffset
	for more && w.Events < most {
		var err error
		if more, err = f.Shard.Weigh([]byte(topic), s.LastOffset, &w.Weight); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	w.whole = s.Sealed && !more
	return w, nil
}

// worth reports whether the first segments are worth a removal: each ends a segment, so many small ones would make many more.
func (f *front) worth(p *picture, parts int) bool {
	some := slices.ContainsFunc(p.parts[:parts], func(s part) bool { return len(s.topics) > 0 })
	if !some && parts < mostRolls {
		return false
	}
	fewer := parts > 1 || len(p.parts) <= mostRolls // each removal would leave one for a later removal
	return p.bytes(0, parts) >= p.bytes(0, len(p.parts))/worthwhile || fewer && p.now.Sub(f.trimmed) >= patience || f.Shard.Status().Refusal != nil
}

// trim removes the first segments.
func (f *front) trim(ctx context.Context, p *picture, parts int) error {
	if open := &p.parts[parts]; open.LastOffset < open.FirstOffset { // the log must begin with some event
		if err := f.keeper.write(ctx, f.Log); err != nil {
			return err
		}
	}
	segment := p.parts[parts].Segment
	if err := f.carry(ctx, segment); err != nil {
		return err
	}
	if current, err := f.current(ctx); !current { // there can be many cursors
		return err
	}
	if err := f.Shard.TrimForgetting(ctx, segment, f.Forgets); err != nil {
		return err
	}
	f.trimmed, f.keeper.Trimmed = p.now, p.now
	events := uint64(0)
	for i := range p.parts[:parts] {
		for _, s := range p.parts[i].topics {
			events += s.events
		}
	}
	f.Logger.Info("deleting expired events", "events", events, "bytes", p.bytes(0, parts), "first_kept_offset", f.Shard.Cut().Offset)
	f.Again(hurry)
	return f.keeper.write(ctx, f.Log)
}

// roll ends the open segment where that lets its events go in time: a quiet topic would never fill it.
func (f *front) roll(ctx context.Context, p *picture, forever bool) error {
	open := &p.parts[len(p.parts)-1]
	if open.Sealed || open.others > 0 || forever {
		return nil // it would stay all the same
	}
	age, every := time.Duration(0), true
	full, grows := false, open.LastOffset > f.last
	f.last = open.LastOffset
	for topic, has := range open.topics {
		rule := f.Rules[topic]
		if !rule.limited() {
			return nil
		}
		age, every = max(age, rule.Age), every && rule.Age > 0
		full = full || rule.Bytes > 0 && has.bytes >= rule.Bytes/4 || rule.Events > 0 && has.events >= max(rule.Events/4, leastRoll)
		if grows && (rule.Bytes > 0 || rule.Events > 0) {
			f.Again(hurry)
		}
	}
	old := every && p.now.Sub(time.Unix(0, open.Begins)) >= max(age/10, leastAge)
	full = full && open.Bytes >= p.bytes(0, len(p.parts))/mostRolls
	if len(open.topics) == 0 || !old && !full {
		return nil
	}
	return f.Shard.Remove(ctx, nothing)
}
