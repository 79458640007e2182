package retention

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// compactor is the job that deletes events superseded by newer events or snapshots. It covers the topics with a
// compaction policy and all system topics. It scans each segment once per term, when the segment is old enough and its
// readers have received it. Superseded events accumulate until they are worth a removal, because each removal seals a
// segment.
type compactor struct {
	*Worker
	scanned      map[string]scanState // by topic
	system       systemStreams
	selected     shard.Selection               // superseded events that are not removed yet
	selectedBy   map[string]shard.SegmentStats // by topic with readers, the newest segment whose scan may have selected events
	since        time.Time                     // when the first event was selected
	selectedFrom map[string]int64              // by topic, the first recorded time of the segments scanned for the selection
	open         map[string]*openUsage         // by topic
	lossWarnings map[string]lossWarning        // by topic
	// restored is set once the previous leader's scan progress has been loaded for the users' policies too.
	restored bool
}

// scanState records the last segment scanned for a topic, and the policy and compaction mode used.
type scanState struct {
	segment uint64
	policy  Policy
	mode    *shard.CompactionMode
	// partialUpTo is the recorded time up to which the next segment has been scanned, if any.
	partialUpTo time.Time
}

// sameCompaction reports whether two policies supersede the same events.
func (r *Policy) sameCompaction(other *Policy) bool {
	return r.Newest == other.Newest && r.State == other.State && r.Spares == other.Spares && r.After == other.After
}

// newCompactJob returns the job that deletes superseded events.
func newCompactJob(w *Worker) func(context.Context) error {
	c := &compactor{Worker: w, system: newSystemStreams(), open: map[string]*openUsage{}, lossWarnings: map[string]lossWarning{}}
	c.reset()
	return c.round
}

const (
	// maxPendingEvents is the number of selected events that triggers a removal immediately.
	maxPendingEvents = 4 << 20
	// A removal is worthwhile at 1/compactDivisor of the log's size, clamped between minCompactBytes and
	// maxCompactBytes, or at minSystemBytes of system events.
	minCompactBytes = 1 << 20
	maxCompactBytes = 256 << 20
	compactDivisor  = 8
	minSystemBytes  = 16 << 20
	// smallCompactDelay is how long a smaller selection waits.
	smallCompactDelay = 24 * time.Hour
)

// round scans the segments that are due, and removes the selected events if that is worthwhile.
func (c *compactor) round(ctx context.Context) error {
	stats, err := c.Shard.SegmentStats()
	if err != nil || len(stats) == 0 {
		return err
	}
	c.topics.evictBefore(stats[0].Segment)
	policies, err := c.policies(ctx)
	if err != nil {
		return err
	}
	c.resetIfPoliciesChanged(policies)
	if !c.restored && stats[0].Sealed {
		if err := c.restoreProgress(ctx, policies); err != nil {
			return err
		}
	}
	waiting, err := c.readersOfDue(ctx, policies, stats)
	if err != nil {
		return err
	}
	for i := range stats {
		if err := c.scan(ctx, &stats[i], policies, waiting); err != nil {
			return err
		}
		if c.advance(); c.selected.Len() >= maxPendingEvents {
			if err := c.remove(ctx, stats); err != nil || c.selected.Len() > 0 {
				return err
			}
		}
	}
	if err := c.updateStatus(policies, &waiting, stats); err != nil {
		return err
	}
	if c.restored {
		c.saveProgress()
	}
	if rolled, err := c.roll(ctx, stats, policies); rolled || err != nil {
		c.ScheduleRound(fastRoundInterval) // compact the new segment together with the others
		return err
	}
	if c.worthRemoving(stats, policies) {
		return c.remove(ctx, stats)
	}
	return nil
}

// policies returns the compaction policies that are currently in effect. System topics always have one.
func (c *compactor) policies(ctx context.Context) (map[string]*Policy, error) {
	all := map[string]*Policy{}
	for _, topic := range event.SystemTopics {
		all[topic] = &systemPolicy
	}
	all[event.Outbox] = &outboxPolicy
	now := c.Clock.Now()
	for topic := range c.Rules {
		r := c.Rules[topic]
		if r, some := r.effectiveCompaction(now); some {
			all[topic] = &r
		}
	}
	if len(all) == len(event.SystemTopics) {
		return all, nil
	}
	all[event.Unique] = &claimsPolicy
	return all, c.updateClock(ctx)
}

// resetIfPoliciesChanged discards the selection if a policy that produced it no longer applies, so that those events
// are kept.
func (c *compactor) resetIfPoliciesChanged(policies map[string]*Policy) {
	for topic, at := range c.scanned {
		if r := policies[topic]; r == nil || !r.sameCompaction(&at.policy) {
			c.reset()
			return
		}
	}
}

// reset discards the selection and the scan progress, so that all segments are scanned again.
func (c *compactor) reset() {
	c.clearSelection()
	c.scanned = map[string]scanState{}
}

// clearSelection discards the selected events but keeps the scan progress.
func (c *compactor) clearSelection() {
	c.selected = shard.Selection{}
	c.selectedBy = map[string]shard.SegmentStats{}
	c.selectedFrom = map[string]int64{}
	c.since = time.Time{}
}

// scan selects the events that a segment's events supersede, for the topics that are due.
func (c *compactor) scan(ctx context.Context, e *shard.SegmentStats, policies map[string]*Policy, waiting laggingReaders) error {
	if !e.Sealed {
		return nil
	}
	due := map[string]*shard.CompactionMode{}
	has := false
	err := c.topicsIn(e, func(topic string, events uint64) {
		r := policies[topic]
		if r == nil || events == 0 || keepsAllClaims(topic, r) {
			return
		}
		if mode := c.due(topic, r, e, waiting); mode != nil {
			due[topic], has = mode, true
		}
	})
	if err != nil || !has {
		return err
	}
	err = c.Shard.SelectSuperseded(ctx, e.Segment, slices.Sorted(maps.Keys(due)), func(topic, key []byte) *shard.CompactionMode {
		if mode := due[string(topic)]; mode != &systemMode {
			return mode
		}
		return c.system.modeFor(topic, key)
	}, &c.selected)
	if err != nil {
		return err
	}
	for topic, mode := range due {
		at := scanState{segment: e.Segment, policy: *policies[topic], mode: mode, partialUpTo: mode.UpTo}
		if !mode.UpTo.IsZero() {
			at.segment = c.scanned[topic].segment
		}
		c.scanned[topic] = at
		c.selectedFrom[topic] = cmp.Or(c.selectedFrom[topic], e.FirstTime)
		if hasReaders(topic) {
			c.selectedBy[topic] = *e
		}
	}
	if c.selected.Len() > 0 && c.since.IsZero() {
		c.since = c.Clock.Now()
	}
	return nil
}

// due returns the compaction mode with which to scan a segment for a topic. It returns nil if the segment is too new,
// is still needed by a reader, or was already scanned.
func (c *compactor) due(topic string, r *Policy, e *shard.SegmentStats, waiting laggingReaders) *shard.CompactionMode {
	at, known := c.scanned[topic]
	if !known {
		at.mode = r.mode()
	}
	age, ahead := c.Clock.Now().Sub(time.Unix(0, e.LastTime)), c.tracker.maxAhead()
	if r.ForcedAt.After(c.tracker.JumpedAt) { // an operator has confirmed the clock since the jump
		ahead = 0
	}
	c.wakeAtMinAge(r, age)
	tooNew := r.After > 0 && age-ahead < r.After
	if e.Segment <= at.segment || age < minAge || tooNew && !c.forcesPartialScan(r, &at, e) || waiting.anyBlocks(topic, e) {
		return nil
	}
	if at.mode == &systemMode {
		return at.mode
	}
	at.mode.UpTo = time.Time{}
	if tooNew {
		at.mode.UpTo = r.forcedCutoff()
	}
	if r.Newest {
		at.mode.Needs = neededInSegment(e.FirstOffset)
	}
	return at.mode
}

// mode translates the policy into the shard's compaction mode.
func (r *Policy) mode() *shard.CompactionMode {
	switch {
	case r == &systemPolicy:
		return &systemMode
	case r.Newest:
		return &shard.CompactionMode{Newest: true}
	}
	return &shard.CompactionMode{States: event.SnapshotSelector{Type: r.State.Type, Versions: []uint32{r.State.Version}}, Spares: r.Spares}
}

// remove deletes the selected events, unless a reader now needs them.
func (c *compactor) remove(ctx context.Context, stats []shard.SegmentStats) error {
	if err := c.releaseTombstones(ctx, c.selected.Newest); err != nil {
		return err
	}
	if current, err := c.policiesAreCurrent(ctx); !current {
		return err
	}
	waiting, err := c.readersOfSelected(ctx, stats)
	if err != nil {
		return err
	}
	if c.selectionIsBlocked(&waiting) {
		c.reset()
		return nil
	}
	if err := c.recordCompaction(ctx); err != nil {
		return err
	}
	if err := c.Shard.RemoveSelected(ctx, &c.selected, false); err != nil {
		return err
	}
	c.warnOfLoss(&waiting)
	all, _ := c.selected.Bytes()
	c.Logger.Info("deleting superseded events", "events", c.selected.Len(), "bytes", all)
	c.clearSelection()
	c.saveProgress()
	return c.tracker.write(ctx, c.Log)
}

// worthRemoving reports whether the selection is worth a removal. A request for immediate deletion skips the wait.
func (c *compactor) worthRemoving(stats []shard.SegmentStats, policies map[string]*Policy) bool {
	all, system := c.selected.Bytes()
	if system >= minSystemBytes || all-system >= c.removalThreshold(stats) {
		return true
	}
	return all > system && (c.Clock.Now().Sub(c.since) >= smallCompactDelay || c.forcesRemoval(policies))
}

// updateStatus reports the readers that block compaction, and the policies that name a state that is never written.
func (c *compactor) updateStatus(policies map[string]*Policy, waiting *laggingReaders, stats []shard.SegmentStats) error {
	holders, err := c.findBlockers(policies, waiting, stats)
	if err != nil {
		return err
	}
	reason := map[string]string{}
	for _, h := range holders {
		reason[h.CompactedTopic] = reasonBlockedBy + h.Kind + " " + h.Name
	}
	for topic, r := range policies {
		if mode := c.scanned[topic].mode; r.State != (State{}) && mode != nil && mode.Examined > 0 && mode.Found == 0 {
			reason[topic] = fmt.Sprintf("no state %s/%d is written", r.State.Type, r.State.Version)
		}
	}
	c.parent.setCompactionStatus(c.Number, compactionStatus{holders, reason})
	return nil
}
