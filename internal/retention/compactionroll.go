package retention

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// maxOpenAge is the age at which the open segment is sealed even if little of it can be compacted.
const maxOpenAge = 30 * 24 * time.Hour

// openUsage is a topic's usage of the open segment, and the time at which it last grew.
type openUsage struct {
	segment uint64
	shard.TopicSize
	since time.Time
	first int64 // the recorded time of the topic's first event in the segment
}

// roll seals the open segment if some topic's events in it are old enough and worth compacting. A quiet topic would
// never fill it.
func (c *compactor) roll(ctx context.Context, stats []shard.SegmentStats, policies map[string]*Policy) (rolled bool, err error) {
	open := &stats[len(stats)-1]
	if open.Sealed || open.LastOffset < open.FirstOffset {
		return false, nil
	}
	threshold := c.removalThreshold(stats)
	for topic, r := range policies {
		if event.IsSystem([]byte(topic)) {
			continue
		}
		has, err := c.measureOpen(ctx, topic, open)
		if err != nil {
			return false, err
		}
		if has.Events > 0 && c.shouldRoll(open, has, r, threshold) {
			return true, c.Shard.Remove(ctx, emptyRemoval)
		}
	}
	return false, nil
}

// measureOpen updates a topic's usage of the open segment, continuing from the previous count.
func (c *compactor) measureOpen(ctx context.Context, topic string, open *shard.SegmentStats) (*openUsage, error) {
	has := c.open[topic]
	if has == nil || has.segment != open.Segment {
		has = &openUsage{segment: open.Segment, TopicSize: shard.TopicSize{Next: open.FirstOffset}, since: c.Clock.Now()}
		c.open[topic] = has
	}
	events := has.Events
	for more := has.Next <= open.LastOffset; more; {
		var err error
		if more, err = c.Shard.MeasureTopic([]byte(topic), open.LastOffset, &has.TopicSize); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	if has.Events != events {
		has.since = c.Clock.Now()
	}
	var err error
	if has.Events > 0 && has.first == 0 {
		_, has.first, err = c.Shard.FirstFrom([]byte(topic), open.FirstOffset)
	}
	return has, err
}

// shouldRoll reports whether a topic's events in the open segment are old enough to supersede others, and justify
// sealing it.
func (c *compactor) shouldRoll(open *shard.SegmentStats, has *openUsage, r *Policy, threshold int64) bool {
	if c.forcesRoll(r, has.first) {
		return true
	}
	now := c.Clock.Now()
	c.wakeAtMinAge(r, now.Sub(has.since))
	quiet, age := now.Sub(has.since) >= max(r.After, minAge), now.Sub(time.Unix(0, open.FirstTime))
	if has.Bytes >= threshold {
		return quiet || age >= max(r.After, smallCompactDelay)
	}
	return quiet && r.forcedAfter(open.FirstTime) || age >= max(r.After, maxOpenAge)
}

// wakeAtMinAge schedules a round for when events of the given age reach minAge, if an operator has requested compaction.
func (c *compactor) wakeAtMinAge(r *Policy, age time.Duration) {
	if age < minAge && !r.ForcedAt.IsZero() {
		c.ScheduleRound(minAge - age)
	}
}
