package retention

import (
	"time"

	"github.com/gesta-db/gesta/internal/shard"
)

// An operator can force a compaction policy (Policy.ForcedAt). That does not shorten Policy.After or a reader's hold, but
// it ends the three waits that only save work: for the open segment to fill, for a segment's last event to age, and for
// superseded events to accumulate.

// forcedAfter reports whether the policy was forced after a recorded time.
func (r *Policy) forcedAfter(recorded int64) bool { return r.ForcedAt.After(time.Unix(0, recorded)) }

// forcedCutoff returns the recorded time up to which events were old enough to supersede others when the policy was
// forced.
func (r *Policy) forcedCutoff() time.Time { return r.ForcedAt.Add(-r.After) }

// forcesRoll reports whether to seal the open segment although the topic is still being written. first is the recorded
// time of the topic's first event in it.
func (c *compactor) forcesRoll(r *Policy, first int64) bool {
	now := c.Clock.Now()
	sinceRequest := now.Sub(r.ForcedAt)
	c.wakeAtMinAge(r, sinceRequest)
	return r.forcedAfter(first) && sinceRequest >= minAge && now.Sub(time.Unix(0, first)) >= r.After
}

// forcesPartialScan reports whether a segment that is too new as a whole must still be scanned up to the forced cutoff.
func (c *compactor) forcesPartialScan(r *Policy, at *scanState, e *shard.SegmentStats) bool {
	cutoff := r.forcedCutoff()
	isPending := cutoff.After(at.partialUpTo) && !r.ForcedAt.After(c.Clock.Now())
	return isPending && !cutoff.Before(time.Unix(0, e.FirstTime))
}

// forcesRemoval reports whether a policy was forced after the events that produced the selection were written.
func (c *compactor) forcesRemoval(policies map[string]*Policy) bool {
	for topic, first := range c.selectedFrom {
		if r := policies[topic]; r != nil && r.forcedAfter(first) {
			return true
		}
	}
	return false
}
