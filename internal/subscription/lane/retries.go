package lane

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// retries schedules the retries of a lane's holds, and tracks the replays that perform them. It belongs to a Core, for
// one epoch.
type retries struct {
	holds   map[subscription.HoldKey]subscription.Hold // the same map as in the Core's checkpoint
	replays []*replay                                  // in progress
	nextTry time.Time                                  // when to check the holds for due retries
	awaited uint64                                     // the highest offset that the position must reach for a due retry to start
	// messages holds the sink's last message about each held event; see holdmessages.go.
	messages map[subscription.HoldKey]string
}

// maxReplays limits concurrent replays, because each buffers events in memory.
const maxReplays = 64

// replay is a retry in progress. It reads the events of one hold from the log again and queues them for delivery.
type replay struct {
	key   subscription.HoldKey
	queue []*item
	read  ioState
	upTo  uint64 // the offset limit of the last read
	more  bool   // the last read did not return all events
}

// replaysDue starts the replays that are due, and returns a read for each replay that needs more events. The
// checkpoint's position limits the reads.
func (c *Core) replaysDue() (reads []StreamRead) {
	q, position := &c.retries, c.checkpoint.Position
	if len(q.replays) < maxReplays && !q.nextTry.After(c.now) {
		q.beginReplays(c.now, position.Offset, &c.window)
	}
	for _, r := range q.replays {
		if r.read != ioNeeded {
			continue
		}
		h := q.holds[r.key]
		r.read, r.upTo = ioPending, position.Offset
		read := StreamRead{HoldKey: r.key, Revision: h.Revision, UpTo: r.upTo, Epoch: c.epoch, replay: r, Replays: len(q.replays)}
		if h.FirstOffset != 0 {
			read.Before, read.Last = position, h.Offset
			read.Before.Offset = h.FirstOffset - 1
		}
		if h.Deferred() {
			read.Retained = position
			read.Retained.Offset = h.Offset - 1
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
// position has passed it.
func (q *retries) beginReplays(now time.Time, position uint64, w *window) {
	q.nextTry, q.awaited = farFuture, 0
	for _, p := range slices.SortedFunc(maps.Keys(q.holds), subscription.CompareHoldKeys) {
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
		case len(q.replays) == maxReplays:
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

// pickReplay selects the next batch from the replays, which take turns. An event that has failed before is sent on its
// own. Failing streams are omitted unless mayRetry is set.
func (q *retries) pickReplay(batchSize int, strict, mayRetry bool) ([]*item, *replay) {
	for i, r := range q.replays {
		if len(r.queue) == 0 || r.queue[0].stream.inFlight > 0 || r.queue[0].stream.failing && !mayRetry {
			continue
		}
		q.replays = append(slices.Delete(q.replays, i, i+1), r)
		n := min(len(r.queue), batchSize)
		if q.holds[r.key].Attempts > 0 || strict {
			n = 1
		}
		if q.holds[r.key].FirstOffset != 0 {
			n = len(r.queue)
		}
		return r.queue[:n:n], r
	}
	return nil, nil
}

// postponeReplay postpones the replay that a failed delivery belongs to, if any, until the given time. It moves the
// hold past filtered events to the one that failed, so that an operator can skip it.
func (q *retries) postponeReplay(now time.Time, d *Delivery, until time.Time) {
	if d.replay == nil || q.replayOf(d.replay.key) != d.replay {
		return
	}
	h := q.holds[d.replay.key]
	h.Revision = d.items[0].event.View.Revision
	q.holds[d.replay.key] = h
	q.postpone(now, d.replay.key, until.Sub(now))
}

// honorRetryAfter delays the next retry of an event for as long as the sink requested.
func (q *retries) honorRetryAfter(now time.Time, p subscription.HoldKey, after time.Duration) {
	if h, held := q.holds[p]; held && !h.Parked() && after > 0 {
		q.postpone(now, p, after)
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
