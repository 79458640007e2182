package retention

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// maxOpenAge is the age at which the open segment is sealed even if little of it can be compacted.
const rarely = 30 * 24 * time.Hour

// openUsage is a topic's usage of the open segment, and the time at which it last grew.
type opened struct {
	segment uint64
	shard.Weight
	since time.Time
}

// roll seals the open segment if some topic's events in it are old enough and worth compacting. A quiet topic would
// never fill it.
func (c *replaced) roll(ctx context.Context, portions []shard.Portion, rules map[string]*Rule) (rolled bool, err error) {
	open := &portions[len(portions)-1]
	if open.Sealed || open.LastOffset < open.FirstOffset {
		return false, nil
	}
	least := c.enough(portions)
	for topic, r := range rules {
		if event.IsSystem([]byte(topic)) {
			continue
		}
		has, err := c.opened(ctx, topic, open)
		if err != nil {
			return false, err
		}
		if has.Events > 0 && c.ripe(open, has, r, least) {
			return true, c.Shard.Remove(ctx, nothing)
		}
	}
	return false, nil
}

// measureOpen updates a topic's usage of the open segment, continuing from the previous count.
func (c *replaced) opened(ctx context.Context, topic string, open *shard.Portion) (*opened, error) {
	has := c.open[topic]
	if has == nil || has.segment != open.Segment {
		has = &opened{segment: open.Segment, Weight: shard.Weight{Next: open.FirstOffset}, since: c.Clock.Now()}
		c.open[topic] = has
	}
	events := has.Events
	for more := has.Next <= open.LastOffset; more; {
		var err error
		if more, err = c.Shard.Weigh([]byte(topic), open.LastOffset, &has.Weight); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	if has.Events != events {
		has.since = c.Clock.Now()
	}
	return has, nil
}

// shouldRoll reports whether a topic's events in the open segment are old enough to supersede others, and justify
// sealing it.
func (c *replaced) ripe(open *shard.Portion, has *opened, r *Rule, least int64) bool {
	now := c.Clock.Now()
	quiet, age := now.Sub(has.since) >= max(r.After, leastAge), now.Sub(time.Unix(0, open.Begins))
	if has.Bytes >= least {
		return quiet || age >= max(r.After, foundPatience)
	}
	return quiet && r.Said.UnixNano() > open.Begins || age >= max(r.After, rarely)
}
