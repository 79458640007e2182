package lane

import (
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Retry and replay of a held stream are the same operation. The stream is read from the held revision up to the
// checkpoint position, and delivered concurrently with the other streams. When it has caught up with the position, it
// rejoins the window. This preserves its order and does not affect the position.

// StreamRead requests up to one batch of a held stream's matching events, from a revision up to an offset.
type StreamRead struct {
	HoldKey  subscription.HoldKey
	Revision uint64
	UpTo     uint64
	Epoch    uint64
	// Commit is set for a parked commit. It requests all events of any stream between After and UpTo instead.
	Commit bool
	// After is set for a parked commit or a deferred stream. It is a position that precedes the first event.
	After   position.Position
	Replays int // the number of replays that share the lane's memory
	// Applied is set if the events must not overwrite newer ones; see Core.Superseded.
	Applied *AppliedSince

	replay *replay // the replay that requested the read
}

// Replayed supplies the result of a StreamRead. more is true if the stream has further events up to the offset.
func (c *Core) Replayed(now time.Time, req StreamRead, events []subscription.Event, more bool) {
	c.now = now
	r := c.retries.replayOf(req.HoldKey)
	if req.Epoch != c.progress.epoch || r != req.replay {
		return
	}
	r.read, r.more = ioDone, more
	s := c.window.stream(req.HoldKey.Stream())
	for i := range events {
		r.queue = append(r.queue, &item{event: &events[i], stream: s})
	}
	if r.newer != nil {
		c.deadLetters.splitOffNewer(r)
	}
	if len(r.queue) == 0 {
		c.retries.continueReplay(r)
	}
}

// ReplayFailed records that a held stream could not be read. The read is retried later.
func (c *Core) ReplayFailed(now time.Time, req StreamRead) {
	if c.now = now; req.Epoch == c.progress.epoch && c.retries.replayOf(req.HoldKey) == req.replay {
		c.retries.postpone(req.HoldKey, time.Second)
	}
}

// continueReplay handles a replay whose queue is empty. It requests the events that the position has passed in the
// meantime, or releases the hold if the stream has caught up.
func (q *retries) continueReplay(r *replay) {
	if r.key.EventRevision == 0 && (r.more || r.upTo < q.window.stream(r.key).passed) {
		r.read = ioNeeded
		return
	}
	q.releaseHold(r.key)
}

// replayed advances a hold past the first n events of its replay, which have been delivered.
func (q *retries) replayed(r *replay, n int) {
	advanceHold(&q.progress.Checkpoint, r.key, r.queue[n-1])
	q.writes.changed(q.now)
	if r.queue = r.queue[n:]; len(r.queue) == 0 {
		q.continueReplay(r)
	}
}

// advanceHold moves a hold past a delivered event.
func advanceHold(c *subscription.Checkpoint, p subscription.HoldKey, last *item) {
	if p.EventRevision != 0 {
		delete(c.Holds, p)
		return
	}
	h := c.Holds[p]
	v := &last.event.View
	c.Holds[p] = subscription.Hold{Revision: v.Revision + 1, Offset: v.Offset, Recorded: v.Recorded, RetryAt: h.RetryAt, Newest: h.Newest, WasParked: h.WasParked}
}

// releaseHold releases a hold, so that its stream rejoins the window.
func (q *retries) releaseHold(p subscription.HoldKey) {
	delete(q.progress.Holds, p)
	q.endReplay(p)
	q.writes.changed(q.now)
	if s := q.window.stream(p.Stream()); p.EventRevision == 0 {
		s.held = false
		q.window.forget(s)
	}
}
