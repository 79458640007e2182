package retention

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// An action in the outbox is kept until it has an outcome, without a time limit: it blocks the trimming of its segment,
// and the compaction of the outbox from that segment on. The expired events of other topics are still deleted; see
// expire.go.

// outboxPolicy is the policy of the outbox. Delivered actions are kept for a week, so that they can be sent again if
// the shard of their target is restored.
var outboxPolicy = Policy{Newest: true, After: 7 * 24 * time.Hour}

// hasReaders reports whether readers can block the compaction of a topic.
func hasReaders(topic string) bool { return topic == event.Outbox || !event.IsSystem([]byte(topic)) }

// pendingActions returns a blocker for each reader of the outbox, at its first action without an outcome.
func (p *logState) pendingActions(readers []LaggingReader) (all []blocker) {
	for _, r := range readers {
		if !r.Actions {
			continue
		}
		b := blocker{LaggingReader: r, topic: event.Outbox, from: r.Position + 1}
		for _, h := range r.Parked {
			b.from = min(b.from, h.Offset)
		}
		all = append(all, b)
	}
	return all
}

// keepPendingActions ends a plan's trim before the first segment with a pending action, and lists the readers that it
// waits for.
func (p *logState) keepPendingActions(c *trimPlan, readers []blocker) {
	released := c.segments
	for i := range readers {
		r := &readers[i]
		n := slices.IndexFunc(p.segments[:released], func(s segmentInfo) bool { return s.LastOffset >= r.from })
		if r.topic != event.Outbox || n < 0 {
			continue
		}
		c.segments = min(c.segments, n)
		c.blockers = append(c.blockers, Blocker{Kind: r.Kind, Name: r.Name, Bytes: p.bytes(n, released), Since: time.Unix(0, p.segments[n].FirstTime)})
	}
}
