package retention

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/shard"
)

// A trim stops at the first event that must be kept. Beyond it, each topic's expired events are listed in a removal,
// one whole segment at a time. Each event is examined once, when it is selected. The replicas rewrite a file when that
// frees enough space.

// expire deletes the released events of the given topics, oldest first. It leaves the rest of a large backlog to the
// next round, which checks the policies and readers again.
func (f *trimmer) expire(ctx context.Context, p *logState, c *trimPlan, topics []string) error {
	var x shard.Selection
	upTo := map[string]uint64{}
	for i, n := 0, p.affected(c); i < n && x.Len() < maxPendingEvents; i++ {
		s := &p.segments[i]
		due := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return i >= c.released[topic] || s.topics[topic].events == 0 })
		if len(due) == 0 {
			continue
		}
		if err := f.Shard.SelectExpired(ctx, &x, s.Segment, due); err != nil {
			return err
		}
		for _, topic := range due {
			upTo[topic] = s.LastOffset
		}
	}
	if err := f.releaseTombstones(ctx, func(topic string) uint64 { return upTo[topic] }); err != nil {
		return err
	}
	if current, err := f.policiesAreCurrent(ctx); !current {
		return err
	}
	bytes, _ := x.Bytes()
	x.Deferred = bytes < f.removalThreshold(p.allSegments) && !f.mayAddSegment(p) && f.Shard.Status().Rejection == nil
	if err := f.Shard.RemoveSelected(ctx, &x, false); err != nil {
		return err
	}
	f.tracker.Trimmed = p.now
	f.Logger.Info("deleting expired events", "events", x.Len(), "bytes", bytes, "topics", topics)
	f.ScheduleRound(fastRoundInterval)
	return f.tracker.write(ctx, f.Log)
}

// mayAddSegment reports whether the open segment is old enough to be sealed early, given that it may stay in the log
// forever. The wait grows with the number of small segments, up to maxDeletionDelay.
func (f *trimmer) mayAddSegment(p *logState) bool {
	n := time.Duration(f.fragmentation(p.allSegments))
	if n == 0 {
		return true
	}
	open := &p.segments[len(p.segments)-1]
	return open.FirstTime > 0 && p.now.Sub(time.Unix(0, open.FirstTime)) >= min(n*n, maxDeletionDelay/time.Minute)*time.Minute
}

// settledSegments tracks the segments that a round need not examine, so that its cost does not grow with the events
// that are kept forever. They follow the first segment with such an event, so they cannot be trimmed, and they precede
// all events of the topics with a limit.
type settledSegments struct {
	limited map[string]bool // the topics with a limit
	// kept is the first segment with an event that is kept forever, or 0 until the current round has found it. before
	// is the first segment with an event of a topic with a limit, and next is its value in the current round.
	kept, before, next uint64
}

// begin starts a round, and reports whether any topic has a limit.
func (t *settledSegments) begin(policies map[string]Policy) bool {
	limited := map[string]bool{}
	for topic, r := range policies {
		if r.limited() {
			limited[topic] = true
		}
	}
	if !maps.Equal(limited, t.limited) {
		t.limited, t.before = limited, 0
	}
	t.kept, t.next = 0, 0
	return len(limited) > 0
}

// has reports whether a segment is settled.
func (t *settledSegments) has(segment uint64) bool {
	return t.kept > 0 && t.kept < segment && segment < t.before
}

// observe records the next segment that is not settled.
func (t *settledSegments) observe(s *segmentInfo) {
	expires := !s.Sealed
	for topic := range s.topics {
		if t.limited[topic] {
			expires = true
		} else if t.kept == 0 {
			t.kept = s.Segment
		}
	}
	if expires && t.next == 0 {
		t.next = s.Segment
	}
}

// end completes a round that has observed all segments.
func (t *settledSegments) end() { t.before = t.next }
