package retention

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/shard"
)

// laggingReaders lists the readers of a shard that may not have received all events, as of one round.
type laggingReaders struct {
	all []LaggingReader
	now time.Time // a lower bound for the current time
}

// eachDue calls f for every topic with readers and every segment that would be due for a scan if no reader blocked it,
// oldest segment first.
func (c *compactor) eachDue(policies map[string]*Policy, stats []shard.SegmentStats, f func(topic string, e *shard.SegmentStats)) error {
	due := func(topic string, e *shard.SegmentStats) bool {
		policy := policies[topic]
		return policy != nil && hasReaders(topic) && c.due(topic, policy, e, laggingReaders{}) != nil
	}
	for i := range stats {
		e, some := &stats[i], false
		for topic := range policies {
			some = some || e.Sealed && due(topic, e)
		}
		if !some {
			continue
		}
		if err := c.topicsIn(e, func(topic string, events uint64) {
			if events > 0 && due(topic, e) {
				f(topic, e)
			}
		}); err != nil {
			return err
		}
	}
	return nil
}

// readersOfDue returns the readers that have not received the segments that are due for a scan.
func (c *compactor) readersOfDue(ctx context.Context, policies map[string]*Policy, stats []shard.SegmentStats) (r laggingReaders, err error) {
	r.now = c.Clock.Now().Add(-c.tracker.maxAhead())
	upTo := uint64(0)
	err = c.eachDue(policies, stats, func(_ string, e *shard.SegmentStats) { upTo = max(upTo, e.LastOffset) })
	if err == nil && upTo > 0 {
		err = c.loadReaders(ctx, &r, upTo, stats)
	}
	return r, err
}

// loadReaders stores in r the readers that have not processed all events up to an offset.
func (c *compactor) loadReaders(ctx context.Context, r *laggingReaders, upTo uint64, stats []shard.SegmentStats) (err error) {
	if r.all, err = c.Readers(ctx, c.Number, c.Log, upTo); err != nil {
		return err
	}
	for i := range r.all {
		reader := &r.all[i]
		expired := func(recorded int64) bool { return !r.holdApplies(reader, recorded) }
		for _, h := range reader.Parked {
			if !expired(h.Recorded) {
				continue
			}
			next, some, err := c.nextParked(h, stats, expired)
			if err != nil {
				return err
			}
			if some {
				reader.Parked = append(reader.Parked, next)
			}
		}
	}
	return nil
}

// readersOfSelected returns the readers that have not received the segments that produced the current selection.
func (c *compactor) readersOfSelected(ctx context.Context, stats []shard.SegmentStats) (r laggingReaders, err error) {
	upTo := uint64(0)
	for _, e := range c.selectedBy {
		upTo = max(upTo, e.LastOffset)
	}
	if upTo == 0 {
		return r, nil
	}
	r.now = c.Clock.Now().Add(-c.tracker.maxAhead())
	err = c.loadReaders(ctx, &r, upTo, stats)
	return r, err
}

// selectionIsBlocked reports whether a reader needs selected events, because it was created or restarted after the
// scan.
func (c *compactor) selectionIsBlocked(r *laggingReaders) bool {
	for topic, e := range c.selectedBy {
		if r.anyBlocks(topic, &e) {
			return true
		}
	}
	return false
}

// anyBlocks reports whether any reader with an unexpired hold needs an event of the topic in or before segment e.
func (r *laggingReaders) anyBlocks(topic string, e *shard.SegmentStats) bool {
	return slices.ContainsFunc(r.all, func(reader LaggingReader) bool {
		_, _, waits := r.blocks(&reader, topic, e)
		return waits
	})
}

// blocks is like anyBlocks for one reader. It also returns the recorded times of the first and last events that
// determine the hold.
func (r *laggingReaders) blocks(reader *LaggingReader, topic string, e *shard.SegmentStats) (first, last int64, waits bool) {
	if !reader.Reads(topic) {
		return 0, 0, false
	}
	if reader.Position < e.LastOffset && r.holdApplies(reader, e.LastTime) {
		return e.FirstTime, e.LastTime, true
	}
	for _, h := range reader.Parked {
		if h.Topic == topic && h.Offset <= e.LastOffset && r.holdApplies(reader, h.Recorded) {
			return h.Recorded, h.Recorded, true
		}
	}
	return 0, 0, false
}

// holdApplies reports whether a reader's hold still covers an event with the given recorded time.
func (r *laggingReaders) holdApplies(reader *LaggingReader, recorded int64) bool {
	return reader.Actions || r.now.Sub(reader.holdStart(recorded)) < reader.Hold
}

// findBlockers returns the readers that block compaction: for each topic, those that need its first unscanned segment.
func (c *compactor) findBlockers(policies map[string]*Policy, r *laggingReaders, stats []shard.SegmentStats) (all []Blocker, err error) {
	if len(r.all) == 0 {
		return nil, nil
	}
	logged := map[string]bool{}
	err = c.eachDue(policies, stats, func(topic string, e *shard.SegmentStats) {
		if logged[topic] {
			return
		}
		logged[topic] = true
		for i := range r.all {
			reader := &r.all[i]
			if first, last, waits := r.blocks(reader, topic, e); waits {
				b := Blocker{Kind: reader.Kind, Name: reader.Name, CompactedTopic: topic, Since: reader.holdStart(first)}
				if !reader.Actions {
					b.Until = reader.holdStart(last).Add(reader.Hold)
				}
				all = append(all, b)
			}
		}
	})
	return all, err
}

// lossWarning records the last data loss warning for a topic: the policy, and the readers that had not received the
// deleted events.
type lossWarning struct {
	policy  Policy
	readers map[string]bool
}

// warnOfLoss warns once per policy and reader that superseded events were deleted before the reader received them.
func (c *compactor) warnOfLoss(r *laggingReaders) {
	for topic := range c.selectedBy {
		newest, logged := c.selected.Newest(topic), c.lossWarnings[topic]
		now := lossWarning{c.scanned[topic].policy, map[string]bool{}}
		for i := range r.all {
			reader := &r.all[i]
			name := reader.Kind + " " + reader.Name
			late := reader.Position < newest || slices.ContainsFunc(reader.Parked, func(h ParkedEvent) bool { return h.Topic == topic && h.Offset <= newest })
			if !late || !reader.Reads(topic) || now.readers[name] {
				continue
			}
			if now.readers[name] = true; !logged.readers[name] || !logged.policy.sameCompaction(&now.policy) {
				c.Logger.Warn("compacting undelivered events: a reader has lagged or kept them parked for longer than its retention hold",
					"topic", topic, "reader", name, "hold", reader.Hold.String())
			}
		}
		c.lossWarnings[topic] = now
	}
}
