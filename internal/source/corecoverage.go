package source

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// This file connects a Core with its recorder, which is nil unless the source captures tables.

// adoptCoverage restarts the recorder from the log.
func (c *Core) adoptCoverage(now time.Time, s storedCheckpoint) {
	r := c.recorder
	if r == nil {
		return
	}
	state := s.at.coreState()
	spans := newSpanSet(s.records, s.end)
	key := coverage.SourceKey(r.sourceID)
	r.unrecorded = state.Recorder != state.Writer
	r.unlinked = r.unrecorded
	// An idle source's heartbeats remain valid after RewriteCheckpoint, unless they depend on a lost record.
	noneLost := spans.get(key).Sequence == r.get(key).Sequence && !r.changed[key]
	switch {
	case s.revision == 0: // the start position will be later than now
		r.resolved = now.UnixMilli()
	case r.unrecorded || !noneLost || r.resolved < state.Resolved:
		r.resolved = state.Resolved
		r.checked = state.Checked
	}
	r.unstamped = r.resolved != state.Resolved
	r.spanSet = spans
	r.history = s.history
	r.aheadUntil = 0
}

// Describe passes the core the feed that has just opened, if that records coverage.
func (c *Core) Describe(feed TableDescriber) {
	r := c.recorder
	r.describer = feed
	r.atOpen = c.checkpoint.only("tables", "resume").clone()
	r.restartResyncs()
	r.end()
	r.request()
	r.recordKeyLinks()
}

// Synced reports the result of Actions.Sync for the open feed. logTime is the recorded time of the checkpoint.
func (c *Core) Synced(point SyncPoint, logTime int64, err error) {
	if err != nil { // the feed reports a lost connection itself
		c.recorder.end()
		return
	}
	c.recorder.synced = &point
	c.recorder.logTime = logTime
}

// isStreaming reports whether the core accepts the batches of its feed.
func (c *Core) isStreaming() bool { return c.feed == feedOpen && !c.mustClose }

// committedRevision returns the revision of the checkpoint that is known to be committed.
func (c *Core) committedRevision() uint64 { return c.revision - uint64(len(c.writes)) }

// hasCommitted reports whether the events of all batches up to a number are in the log.
func (c *Core) hasCommitted(number uint64) bool {
	first := slices.IndexFunc(c.writes, func(w *Write) bool { return w.number != 0 })
	return c.receivedBatch >= number && (first < 0 || c.writes[first].number > number)
}

// stepCoverage completes and starts heartbeats, and queues the records that have changed.
func (c *Core) stepCoverage(now time.Time, do *Actions) {
	r := c.recorder
	if r == nil || r.describer == nil && len(r.records) == 0 {
		return
	}
	if c.isStreaming() && r.describer != nil {
		if r.synced != nil && c.hasCommitted(r.synced.Batch) {
			r.complete(now, c.checkpoint, c.revision)
			r.closeDue(r.untilRevision, c.committedRevision(), now)
		}
		do.Sync, do.Wake = r.start(now)
	}
	c.writeCoverage(r.unstamped && r.isViewed())
}

// writeCoverage queues the changed records. With withHeartbeat, it writes the latest heartbeat even if there are none.
func (c *Core) writeCoverage(withHeartbeat bool) {
	r := c.recorder
	writes := r.takeWrites()
	if len(writes) == 0 && withHeartbeat && r.unstamped {
		writes = []*Write{{internal: true}}
	}
	if len(writes) > 0 && !c.isStreaming() {
		c.discardUnwritten()
	}
	unstamped := r.unstamped
	for i, w := range writes {
		r.unstamped = unstamped && i == len(writes)-1 // a heartbeat must not precede the record of its lapse
		c.enqueue(w, nil)
	}
}

// recordBatch queues the records that must precede a batch. It reports whether spans depend on the batch's write.
func (c *Core) recordBatch(now time.Time, b *Batch) (mustWrite bool, err error) {
	r := c.recorder
	if !r.concerns(b) {
		return false, nil
	}
	if err := r.examineBatch(c.checkpoint, b, moment{now, nextRevision, r.started + 1}); err != nil {
		return false, err
	}
	c.writeCoverage(false)
	for id, revision := range r.untilRevision {
		if id.reason == coverage.NotFollowed {
			// A snapshot's span continues it, so it needs no offset. It must close before that snapshot ends, or a new
			// worker would not know that there was one.
			r.close(id, now, 0)
			delete(r.untilRevision, id)
		} else if revision == nextRevision {
			r.untilRevision[id] = c.revision + 1
		}
	}
	return len(r.changed)+len(r.untilRevision)+len(r.untilHeartbeat) > 0, nil
}

// recordFailure opens the span of a gap.
func (c *Core) recordFailure(err error) {
	if r := c.recorder; r != nil && errors.As(err, new(*GapError)) {
		r.open(r.sourceSpan(coverage.Gap), time.UnixMilli(r.resolved).UnixNano())
	}
}

// recordCommit closes the spans that have waited for a write.
func (c *Core) recordCommit(now time.Time, w *Write) {
	r := c.recorder
	if r == nil {
		return
	}
	if len(w.Events) > 0 || len(w.Tables) > 0 || w.opens {
		r.lastChange = max(r.lastChange, w.Outcome.Position.Offset)
	}
	r.closeDue(r.untilRevision, w.Expect+1, now)
}

// recordStop writes the last heartbeat, with a copy that remains if the source is deleted.
func (c *Core) recordStop() {
	r := c.recorder
	if r == nil || c.mustReload || len(r.records) == 0 {
		return
	}
	if key := coverage.SourceKey(r.sourceID); r.get(key).Resolved != r.resolved {
		r.edit(key).Resolved = r.resolved
	}
	c.writeCoverage(true)
}

// withHeartbeat adds the latest heartbeat to the checkpoint and to its patch, unless it has been written.
func (c *Core) withHeartbeat(patch []byte) []byte {
	if c.recorder == nil || !c.recorder.unstamped {
		return patch
	}
	members := map[string]json.RawMessage{}
	_ = json.Unmarshal(patch, &members) // it has been applied
	core := c.recorder.stamp(c.checkpoint.object(coreMember))
	changes := document{}
	_ = changes.apply(members[coreMember])
	_ = changes.apply(core.encode())
	members[coreMember] = changes.encode()
	patch, _ = json.Marshal(members)
	return patch
}
