package retention

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// trimmer is the job that enforces age, size and count limits. It deletes whole segments from the start of the log once
// all their events may be deleted. Expired events that share the log with older retained ones are deleted by topic; see
// expire.go.
type trimmer struct {
	*Worker
	usages   map[string]map[uint64]*cachedUsage // by topic and segment
	trimmed  time.Time                          // when this worker last trimmed
	settled  settledSegments
	warnings warnState
	last     uint64 // the last offset in the previous round

	timerCopies   timerCopies
	unclaimedUpTo uint64 // no segment up to this one has live claims
}

// cachedUsage is the cached event count and size of a topic in one segment.
type cachedUsage struct {
	shard.TopicSize
	generation, hiddenRemoval uint64 // the segment's Generation and HiddenRemoval when it was measured
	whole                     bool   // the segment is sealed and has been measured to its end
}

// newTrimJob returns the job that enforces age, size and count limits.
func newTrimJob(w *Worker) func(context.Context) error {
	f := &trimmer{Worker: w, usages: map[string]map[uint64]*cachedUsage{}}
	return f.round
}

const (
	// fastRoundInterval is the interval between rounds while a size or count limit is near, so that a busy log stays
	// close to its limit.
	fastRoundInterval = 500 * time.Millisecond
	// maxRolls bounds the number of segments that early rolls create: a segment is rolled for a size or count limit
	// only if it holds at least 1/maxRolls of the log.
	maxRolls = 64
	// A trim removes at least 1/minTrimDivisor of the log. A smaller one waits for smallTrimDelay.
	minTrimDivisor = 32
	smallTrimDelay = time.Minute
	// minRollEvents is the minimum number of events in a segment that is rolled because of a count limit.
	minRollEvents = 1000
)

// round trims the segments that may be deleted, or else deletes other expired events, or else considers sealing the
// open segment. It also updates the shard's status.
func (f *trimmer) round(ctx context.Context) error {
	limited, compacts := false, false
	for _, r := range f.Rules {
		limited, compacts = limited || r.limited(), compacts || r.compacts()
	}
	if !limited && !compacts {
		f.report(nil, trimPlan{})
		return nil
	}
	if err := f.updateClock(ctx); err != nil {
		return err
	}
	p, err := f.inspect(ctx)
	if err != nil || len(p.segments) == 0 {
		return err
	}
	c := p.plan(nil)
	// The status also reports which readers block deletion, and how many bytes.
	if f.worthTrimming(p, c.segments) || limited && p.affected(&c) > 0 {
		held, err := f.findBlockers(ctx, p, &c)
		if err != nil {
			return err
		}
		c = p.plan(held)
	}
	f.timerCopies.limit(p, &c)
	if err := f.keepClaims(p, &c); err != nil {
		return err
	}
	expiring := p.expiring(&c)
	switch f.report(p, c); {
	case f.worthTrimming(p, c.segments):
		return f.trim(ctx, p, c.segments)
	case len(expiring) > 0:
		return f.expire(ctx, p, &c, expiring)
	}
	return f.roll(ctx, p, c.keepsAll)
}

// updateClock checks the clock for jumps and writes a checkpoint to the log if one is due.
func (w *Worker) updateClock(ctx context.Context) error {
	if !w.tracker.known {
		if err := w.tracker.read(ctx, w); err != nil {
			return err
		}
	}
	was := w.tracker.checkpoint
	w.tracker.observe(w.Clock.Now(), time.Now())
	if w.tracker.due(was) {
		return w.tracker.write(ctx, w.Log)
	}
	return nil
}

// inspect collects the state of the log that a trim decision needs.
func (f *trimmer) inspect(ctx context.Context) (*logState, error) {
	stats, err := f.Shard.SegmentStats()
	if err != nil {
		return nil, err
	}
	p := &logState{now: f.tracker.Time, policies: f.Rules, window: f.Shard.DedupWindow(), safeNow: f.safeNow(), allSegments: stats}
	limited := f.settled.begin(f.Rules)
	for _, e := range stats {
		if p.size += e.Bytes; f.settled.has(e.Segment) {
			continue
		}
		s := segmentInfo{SegmentStats: e, topics: map[string]usage{}}
		if e.Sealed {
			err = f.topicsIn(&e, func(topic string, events uint64) {
				if event.IsSystem([]byte(topic)) {
					s.system += events
				} else if events > 0 {
					s.topics[topic] = usage{events: events}
				}
			})
			if err == nil && e.HiddenRemoval > 0 && limited {
				err = f.excludeHidden(ctx, &s)
			}
		} else {
			err = f.countOpenSegment(ctx, &s)
		}
		if err != nil {
			return nil, err
		}
		p.segments = append(p.segments, s)
		f.settled.observe(&s)
		f.advance()
	}
	f.settled.end()
	return p, f.measureBytes(ctx, p)
}

// excludeHidden discounts the events that were removed but are still in a segment's file. They neither block deletion
// nor count toward a limit.
func (f *trimmer) excludeHidden(ctx context.Context, s *segmentInfo) error {
	for topic := range s.topics {
		if f.Shard.ExpiredUpTo(topic) >= s.FirstOffset { // an expiry covers all of a topic's events in a segment
			delete(s.topics, topic)
			continue
		}
		measure := f.usageOfFirst
		if policy := f.Rules[topic]; policy.hasSizeLimit() || policy.Previous != nil && policy.Previous.hasSizeLimit() {
			measure = f.usageOf
		}
		w, err := measure(ctx, topic, s)
		if err != nil {
			return err
		}
		if s.topics[topic] = (usage{events: w.Events}); w.Events == 0 {
			delete(s.topics, topic)
		}
	}
	return nil
}

// safeNow returns a lower bound for the current time. An operator who has requested immediate deletion since the last
// clock jump has confirmed that the clock is right.
func (f *trimmer) safeNow() time.Time {
	for _, r := range f.Rules {
		if !r.ForcedAt.Before(f.tracker.JumpedAt) {
			return f.tracker.Time
		}
	}
	return f.tracker.Time.Add(-f.tracker.maxAhead())
}

// countOpenSegment counts the events in the unsealed segment for each topic that has a policy.
func (f *trimmer) countOpenSegment(ctx context.Context, s *segmentInfo) error {
	if s.others = s.LastOffset + 1 - s.FirstOffset; s.others == 0 {
		return nil
	}
	measure := func(topic string) (usage, error) {
		w, err := f.usageOf(ctx, topic, s)
		if err != nil {
			return usage{}, err
		}
		s.others -= min(w.Events, s.others)
		return usage{events: w.Events, bytes: w.Bytes}, nil
	}
	for _, topic := range event.SystemTopics {
		if _, err := measure(topic); err != nil {
			return err
		}
	}
	for topic := range f.Rules {
		has, err := measure(topic)
		if err != nil {
			return err
		}
		if has.events > 0 {
			s.topics[topic] = has
		}
	}
	return nil
}

// measureBytes computes the size per segment of each topic that has a size limit.
func (f *trimmer) measureBytes(ctx context.Context, p *logState) error {
	for i := range p.segments {
		s := &p.segments[i]
		for topic, has := range s.topics {
			if policy := f.Rules[topic]; !s.Sealed || policy.Bytes == 0 && (policy.Previous == nil || policy.Previous.Bytes == 0) {
				continue
			}
			var err error
			if has.bytes, err = f.bytesOf(ctx, topic, s); err != nil {
				return err
			}
			s.topics[topic] = has
		}
	}
	for _, by := range f.usages {
		for segment := range by {
			if segment < p.segments[0].Segment || f.settled.has(segment) {
				delete(by, segment)
			}
		}
	}
	return nil
}

// bytesOf returns a topic's share of a sealed segment's size. A topic that is alone in the segment is charged for all
// of it, except the share of system events such as cursors.
func (f *trimmer) bytesOf(ctx context.Context, topic string, s *segmentInfo) (int64, error) {
	if len(s.topics) == 1 && s.system == 0 && s.HiddenRemoval == 0 {
		return s.Bytes, nil
	}
	has, err := f.usageOf(ctx, topic, s)
	if err != nil {
		return 0, err
	}
	if len(s.topics) > 1 || s.HiddenRemoval > 0 {
		return has.Bytes, nil
	}
	all := has.Bytes
	for _, system := range event.SystemTopics {
		w, err := f.usageOf(ctx, system, s)
		if err != nil {
			return 0, err
		}
		all += w.Bytes
	}
	return int64(float64(s.Bytes) * float64(has.Bytes) / float64(max(all, 1))), nil
}

// usageOf returns the event count and size of a topic in a segment, reusing earlier results.
func (f *trimmer) usageOf(ctx context.Context, topic string, s *segmentInfo) (*cachedUsage, error) {
	return f.countUpTo(ctx, topic, s, math.MaxUint64)
}

// usageOfFirst is like usageOf, but stops at the topic's first events. It suffices to learn whether the topic has any.
func (f *trimmer) usageOfFirst(ctx context.Context, topic string, s *segmentInfo) (*cachedUsage, error) {
	return f.countUpTo(ctx, topic, s, 1)
}

// countUpTo measures a topic in a segment until it has counted at least limit events or reached the end. It continues
// from the cached result.
func (f *trimmer) countUpTo(ctx context.Context, topic string, s *segmentInfo, limit uint64) (*cachedUsage, error) {
	by := f.usages[topic]
	if by == nil {
		by = map[uint64]*cachedUsage{}
		f.usages[topic] = by
	}
	w := by[s.Segment]
	if w == nil || w.generation != s.Generation || w.hiddenRemoval != s.HiddenRemoval || w.Next > s.LastOffset+1 {
		w = &cachedUsage{generation: s.Generation, hiddenRemoval: s.HiddenRemoval, TopicSize: shard.TopicSize{Next: s.FirstOffset, RetainedOnly: s.HiddenRemoval > 0}}
		by[s.Segment] = w
	}
	more := !w.whole && w.Next <= s.LastOffset
	for more && w.Events < limit {
		var err error
		if more, err = f.Shard.MeasureTopic([]byte(topic), s.LastOffset, &w.TopicSize); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	w.whole = s.Sealed && !more
	return w, nil
}

// worthTrimming reports whether the first n segments are worth a removal. Each removal seals a segment, so frequent
// small removals would create many small segments.
func (f *trimmer) worthTrimming(p *logState, n int) bool {
	some := slices.ContainsFunc(p.segments[:n], func(s segmentInfo) bool { return len(s.topics) > 0 })
	if !some && n < maxRolls {
		return false
	}
	reducesSegments := n > 1 || len(p.allSegments) <= maxRolls // Otherwise each trim would just create a segment for a later trim.
	return p.bytes(0, n) >= p.size/minTrimDivisor || reducesSegments && p.now.Sub(f.trimmed) >= smallTrimDelay || f.Shard.Status().Rejection != nil
}

// trim deletes the first n segments.
func (f *trimmer) trim(ctx context.Context, p *logState, n int) error {
	if open := &p.segments[n]; open.LastOffset < open.FirstOffset { // The log must start with an event.
		if err := f.tracker.write(ctx, f.Log); err != nil {
			return err
		}
	}
	segment := p.segments[n].Segment
	if err := f.copyTimers(ctx, p, n); err != nil {
		return err
	}
	if err := f.releaseTombstones(ctx, func(string) uint64 { return p.segments[n].FirstOffset - 1 }); err != nil {
		return err
	}
	if current, err := f.policiesAreCurrent(ctx); !current {
		return err
	}
	if err := f.recordTrim(ctx, p.segments[:n]); err != nil { // first, so that the older records need no copies
		return err
	}
	if err := f.carryForward(ctx, segment); err != nil {
		return err
	}
	if current, err := f.policiesAreCurrent(ctx); !current { // Carrying many cursors takes time, so check the policies again.
		return err
	}
	if err := f.Shard.TrimDroppingCursors(ctx, segment, f.IsOrphanedCursor); err != nil {
		return err
	}
	f.trimmed, f.tracker.Trimmed = p.now, p.now
	events := uint64(0)
	for i := range p.segments[:n] {
		for _, s := range p.segments[i].topics {
			events += s.events
		}
	}
	f.Logger.Info("deleting expired events", "events", events, "bytes", p.bytes(0, n), "first_kept_offset", f.Shard.TrimPoint().Offset)
	f.ScheduleRound(fastRoundInterval)
	return f.tracker.write(ctx, f.Log)
}

// roll seals the open segment if that is needed for its events to expire on time. A quiet topic would never fill it.
// forever is set if some topic on the shard keeps all events.
func (f *trimmer) roll(ctx context.Context, p *logState, forever bool) error {
	open := &p.segments[len(p.segments)-1]
	if open.Sealed {
		return nil
	}
	var shortest, longest time.Duration
	shared, every := forever || open.others > 0, true
	full, grows := false, open.LastOffset > f.last
	f.last = open.LastOffset
	for topic, has := range open.topics {
		policy := f.Rules[topic]
		shared, every = shared || !policy.limited(), every && policy.Age > 0
		if policy.Age > 0 {
			shortest, longest = min(cmp.Or(shortest, policy.Age), policy.Age), max(longest, policy.Age)
		}
		full = full || policy.Bytes > 0 && has.bytes >= policy.Bytes/4 || policy.Events > 0 && has.events >= max(policy.Events/4, minRollEvents)
		if grows && policy.hasSizeLimit() {
			f.ScheduleRound(fastRoundInterval)
		}
	}
	old := func(age time.Duration) bool {
		return age > 0 && p.now.Sub(time.Unix(0, open.FirstTime)) >= max(age/10, minAge)
	}
	forTrim := !shared && (every && old(longest) || full && open.Bytes >= p.size/maxRolls)
	forExpiry := (old(shortest) || shared && full) && f.mayAddSegment(p)
	if !forTrim && !forExpiry {
		return nil
	}
	f.ScheduleRound(fastRoundInterval) // the segment's events may have expired already
	return f.Shard.Remove(ctx, emptyRemoval)
}
