package lane

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// retries schedules the retries of a lane's holds, and tracks the replays that perform them. It belongs to a Core, for
// one epoch.
type retries struct {
	holds    map[subscription.HoldKey]subscription.Hold // the same map as in the Core's checkpoint
	replays  []*replay                                  // in progress
	nextTry  time.Time                                  // when to check the holds for due retries
	awaited  uint64                                     // the highest offset that the position must reach for a due retry to start
	notes    map[subscription.HoldKey]failureNote       // by held event
	untested map[subscription.HoldKey]uint64            // the holds that await a success, with failureNote.first; see Core.isTested
}

// maxReplays limits concurrent replays, because each buffers events in memory.
const maxReplays = 64

// replay is a retry in progress. It reads the events of one hold from the log again and queues them for delivery.
type replay struct {
	key   subscription.HoldKey
	queue []*item
	read  ioState
	upTo  uint64                         // the offset limit of the last read
	more  bool                           // the last read did not return all events
	newer map[uint64]*subscription.Event // by revision; nil unless Core.reappliesNewer
}

// replaysDue starts the replays that are due, and returns a read for each replay that needs more events. The
// checkpoint's position limits the reads.
func (c *Core) replaysDue() (reads []StreamRead) {
	q, position := &c.retries, c.checkpoint.Position
	limit := maxReplays
	if c.mode.IsStrict() { // any of them may have the next event; see oldestReplay
		limit = len(q.holds)
	}
	if len(q.replays) < limit && !q.nextTry.After(c.now) {
		q.beginReplays(c.now, position.Offset, &c.window, limit, c.mode.guarded)
	}
	for _, r := range q.replays {
		guarded := c.mode.guarded && r.key.EventRevision != 0
		if r.read != ioNeeded || guarded && len(c.deliveries.inFlight) > 0 {
			continue
		}
		h := q.holds[r.key]
		r.read, r.upTo = ioPending, position.Offset
		read := StreamRead{HoldKey: r.key, Revision: h.Revision, UpTo: r.upTo, Epoch: c.epoch, replay: r, Replays: len(q.replays)}
		if r.key.EventRevision != 0 {
			read.UpTo, read.Commit = h.Offset, h.FirstOffset != 0
		}
		if c.reappliesNewer(r.key) {
			read.UpTo, r.newer = max(h.Offset, c.checkpoint.Reached), map[uint64]*subscription.Event{}
		}
		if guarded || c.mode.guarded && h.WasParked {
			read.Applied = &AppliedSince{After: position, UpTo: math.MaxUint64}
			if read.Applied.After.Offset = h.Offset; guarded {
				read.Applied.UpTo, read.Applied.holds = c.checkpoint.Reached, maps.Clone(q.holds)
			}
		}
		if read.Commit || h.Deferred() {
			read.After = position
			read.After.Offset = cmp.Or(h.FirstOffset, h.Offset) - 1
		}
		reads = append(reads, read)
	}
	return reads
}

// replayOf returns the replay in progress for a hold, or nil.
func (q *retries) replayOf(p subscription.HoldKey) *replay {
	for _, r := range q.replays {
		if r.key == p {
			return r
		}
	}
	return nil
}

// endReplay discards the replay of a hold, if there is one. The hold remains.
func (q *retries) endReplay(p subscription.HoldKey) {
	q.replays = slices.DeleteFunc(q.replays, func(r *replay) bool { return r.key == p })
}

// beginReplays starts the replays that are due and computes when the next one is. A hold cannot be replayed until the
// position has passed it. If guarded is set, parked events are replayed one at a time, oldest first.
func (q *retries) beginReplays(now time.Time, position uint64, w *window, limit int, guarded bool) {
	q.nextTry, q.awaited = farFuture, 0
	keys := slices.SortedFunc(maps.Keys(q.holds), subscription.CompareHoldKeys)
	if guarded {
		slices.SortStableFunc(keys, func(a, b subscription.HoldKey) int { return cmp.Compare(q.holds[a].Offset, q.holds[b].Offset) })
	}
	isLate := func(r *replay) bool { return r.key.EventRevision != 0 }
	for _, p := range keys {
		h := q.holds[p]
		at := time.UnixMilli(h.RetryAt)
		switch {
		case h.Parked() || q.replayOf(p) != nil:
		case at.After(now):
			q.scheduleRetry(at)
		case h.Deferred() && w.stream(p).inFlight > 0: // the end of that delivery schedules the next check
		case h.Offset > position:
			q.awaited = max(q.awaited, h.Offset)
			q.scheduleRetry(now)
		case len(q.replays) == limit, guarded && p.EventRevision != 0 && slices.ContainsFunc(q.replays, isLate):
			q.scheduleRetry(now)
		default:
			q.replays = append(q.replays, &replay{key: p})
		}
	}
}

// scheduleRetry ensures that the holds are checked no later than the given time.
func (q *retries) scheduleRetry(at time.Time) {
	if at.Before(q.nextTry) {
		q.nextTry = at
	}
}

// postpone ends a hold's replay and schedules the next one.
func (q *retries) postpone(now time.Time, p subscription.HoldKey, after time.Duration) {
	q.endReplay(p)
	h := q.holds[p]
	h.RetryAt = now.Add(after).UnixMilli()
	q.holds[p] = h
	q.scheduleRetry(time.UnixMilli(h.RetryAt))
}

// pickReplay fills d with the next batch of the replays, which take turns, and reports whether there is one. An event
// that has failed before is sent on its own. Failing streams are omitted unless mayRetry is set.
func (c *Core) pickReplay(d *Delivery, mayRetry bool) bool {
	q, suspect, only := &c.retries, c.health.suspect, c.guardedReplay()
	for i, r := range q.replays {
		if only != nil && r != only {
			continue
		}
		if len(r.queue) == 0 || r.queue[0].stream.inFlight > 0 || r.queue[0].stream.failing && !mayRetry || suspect != nil && suspect.final && suspect.key == r.key {
			continue
		}
		q.replays = append(slices.Delete(q.replays, i, i+1), r)
		n := min(len(r.queue), c.health.batchSize)
		if h := q.holds[r.key]; h.FirstOffset != 0 {
			n = len(r.queue)
		} else if h.Attempts > 0 {
			n = 1
		}
		d.items, d.replay = r.queue[:n:n], r
		return true
	}
	return false
}

// pointAtFailure moves the hold of a failed replay past filtered events to the one that failed, so that an operator can
// skip it.
func (q *retries) pointAtFailure(d *Delivery) {
	if d.replay != nil && q.replayOf(d.replay.key) == d.replay {
		h, e := q.holds[d.replay.key], d.items[0].event
		h.Revision, h.Offset, h.Recorded, h.Deletion = e.View.Revision, e.View.Offset, e.View.Recorded, e.Removes()
		q.holds[d.replay.key] = h
	}
}

// postponeReplay postpones the replay that a failed delivery belongs to, if any, until the lane's backoff ends.
func (c *Core) postponeReplay(d *Delivery) {
	if d.replay != nil && c.retries.replayOf(d.replay.key) == d.replay {
		c.retries.postpone(c.now, d.replay.key, c.health.backoffUntil.Sub(c.now))
	}
}

// retryUntested immediately retries the untested events that first failed before the delivery with the given ID began,
// which has just succeeded.
func (q *retries) retryUntested(now time.Time, id uint64) {
	for p, first := range q.untested {
		if id > first && q.replayOf(p) == nil {
			if delete(q.untested, p); !q.holds[p].Parked() {
				q.postpone(now, p, 0)
			}
		}
	}
}

// retryOverdue immediately retries the events that have been failing for MinRetryDuration. Another stream has just
// succeeded, so their next failure can be attributed to them.
func (q *retries) retryOverdue(now time.Time, set *Settings) {
	for p, h := range q.holds {
		if !h.Parked() && set.isOverdue(now, h) {
			h.RetryAt = now.UnixMilli()
			q.holds[p] = h
			q.scheduleRetry(now)
		}
	}
}
