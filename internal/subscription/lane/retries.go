package lane

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// retries schedules the retries of a lane's holds, and tracks the replays that perform them.
type retries struct {
	*shared
	progress   *progress
	window     *window
	writes     *writeScheduler
	deliveries *deliveries

	replays  []*replay                            // in progress
	nextTry  time.Time                            // when to check the holds for due retries
	awaited  uint64                               // the highest offset that the position must reach for a due retry to start
	notes    map[subscription.HoldKey]failureNote // by held event
	untested map[subscription.HoldKey]uint64      // the holds that await a success, with failureNote.first; see retries.isTested
}

// reset discards the replays and the notes of the previous epoch.
func (q *retries) reset() {
	q.replays = nil
	q.nextTry = time.Time{}
	q.awaited = 0
	q.notes = map[subscription.HoldKey]failureNote{}
	q.untested = map[subscription.HoldKey]uint64{}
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
	newer map[uint64]*subscription.Event // by revision; nil unless retries.reappliesNewer
}

// replaysDue starts the replays that are due, and returns a read for each replay that needs more events. The
// checkpoint's position limits the reads.
func (q *retries) replaysDue() (reads []StreamRead) {
	position := q.progress.Position
	limit := maxReplays
	if q.mode.IsStrict() { // any of them may have the next event; see oldestReplay
		limit = len(q.progress.Holds)
	}
	if len(q.replays) < limit && !q.nextTry.After(q.now) {
		q.beginReplays(limit)
	}
	for _, r := range q.replays {
		guarded := q.mode.guarded && r.key.EventRevision != 0
		if r.read != ioNeeded || guarded && len(q.deliveries.inFlight) > 0 {
			continue
		}
		h := q.progress.Holds[r.key]
		r.read, r.upTo = ioPending, position.Offset
		read := StreamRead{HoldKey: r.key, Revision: h.Revision, UpTo: r.upTo, Epoch: q.progress.epoch, replay: r, Replays: len(q.replays)}
		if r.key.EventRevision != 0 {
			read.UpTo, read.Commit = h.Offset, h.FirstOffset != 0
		}
		if q.reappliesNewer(r.key) {
			read.UpTo, r.newer = max(h.Offset, q.progress.Reached), map[uint64]*subscription.Event{}
		}
		if guarded || q.mode.guarded && h.WasParked {
			read.Applied = &AppliedSince{After: position, UpTo: math.MaxUint64}
			if read.Applied.After.Offset = h.Offset; guarded {
				read.Applied.UpTo, read.Applied.holds = q.progress.Reached, maps.Clone(q.progress.Holds)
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
// position has passed it. In a guarded mode, parked events are replayed one at a time, oldest first.
func (q *retries) beginReplays(limit int) {
	guarded := q.mode.guarded
	q.nextTry, q.awaited = farFuture, 0
	keys := slices.SortedFunc(maps.Keys(q.progress.Holds), subscription.CompareHoldKeys)
	if guarded {
		slices.SortStableFunc(keys, func(a, b subscription.HoldKey) int {
			return cmp.Compare(q.progress.Holds[a].Offset, q.progress.Holds[b].Offset)
		})
	}
	isLate := func(r *replay) bool { return r.key.EventRevision != 0 }
	for _, p := range keys {
		h := q.progress.Holds[p]
		at := time.UnixMilli(h.RetryAt)
		switch {
		case h.Parked() || q.replayOf(p) != nil:
		case at.After(q.now):
			q.scheduleRetry(at)
		case h.Deferred() && q.window.stream(p).inFlight > 0: // the end of that delivery schedules the next check
		case h.Offset > q.progress.Position.Offset:
			q.awaited = max(q.awaited, h.Offset)
			q.scheduleRetry(q.now)
		case len(q.replays) == limit, guarded && p.EventRevision != 0 && slices.ContainsFunc(q.replays, isLate):
			q.scheduleRetry(q.now)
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
func (q *retries) postpone(p subscription.HoldKey, after time.Duration) {
	q.endReplay(p)
	h := q.progress.Holds[p]
	h.RetryAt = q.now.Add(after).UnixMilli()
	q.progress.Holds[p] = h
	q.scheduleRetry(time.UnixMilli(h.RetryAt))
}

// pointAtFailure moves the hold of a failed replay past filtered events to the one that failed, so that an operator can
// skip it.
func (q *retries) pointAtFailure(d *Delivery) {
	if d.replay != nil && q.replayOf(d.replay.key) == d.replay {
		h, e := q.progress.Holds[d.replay.key], d.items[0].event
		h.Revision, h.Offset, h.Recorded, h.Deletion = e.View.Revision, e.View.Offset, e.View.Recorded, e.Removes()
		q.progress.Holds[d.replay.key] = h
	}
}

// retryUntested immediately retries the untested events that first failed before the delivery with the given ID began,
// which has just succeeded.
func (q *retries) retryUntested(id uint64) {
	for p, first := range q.untested {
		if id > first && q.replayOf(p) == nil {
			delete(q.untested, p)
			if !q.progress.Holds[p].Parked() {
				q.postpone(p, 0)
			}
		}
	}
}

// retryOverdue immediately retries the events that have been failing for MinRetryDuration. Another stream has just
// succeeded, so their next failure can be attributed to them.
func (q *retries) retryOverdue() {
	for p, h := range q.progress.Holds {
		if !h.Parked() && q.settings.isOverdue(q.now, h) {
			h.RetryAt = q.now.UnixMilli()
			q.progress.Holds[p] = h
			q.scheduleRetry(q.now)
		}
	}
}
