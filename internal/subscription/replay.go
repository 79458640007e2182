package subscription

import (
	"maps"
	"slices"
	"time"
)

// Retry and replay of a held stream are the same operation. The stream is read from the held revision up to the
// checkpoint position, and delivered concurrently with the other streams. When it has caught up with the position, it
// rejoins the window. This preserves its order and does not affect the position.

const (
	// maxReplays limits concurrent replays, because each buffers events in memory.
	maxReplays = 8
)

type replay struct {
	key   HoldKey
	queue []*item
	read  ioState
	upTo  uint64 // the offset limit of the last read
	more  bool   // the last read did not return all events
}

// StreamRead requests up to one batch of a held stream's matching events, from a revision up to an offset. If the key
// has Alone set, it requests only that event.
type StreamRead struct {
	HoldKey  HoldKey
	Revision uint64
	UpTo     uint64
	Epoch    uint64
}

// replaysDue starts the replays that are due, and returns a read for each replay that needs more events.
func (c *Core) replaysDue() (reads []StreamRead) {
	if len(c.replays) < maxReplays && !c.nextTry.After(c.now) {
		c.beginReplays()
	}
	for _, r := range c.replays {
		if r.read != ioNeeded {
			continue
		}
		r.read, r.upTo = ioPending, c.cursor.Position.Offset
		reads = append(reads, StreamRead{HoldKey: r.key, Revision: c.cursor.Holds[r.key].Revision, UpTo: r.upTo, Epoch: c.epoch})
	}
	return reads
}

func (c *Core) replayOf(p HoldKey) *replay {
	for _, r := range c.replays {
		if r.key == p {
			return r
		}
	}
	return nil
}

func (c *Core) endReplay(p HoldKey) {
	c.replays = slices.DeleteFunc(c.replays, func(r *replay) bool { return r.key == p })
}

// beginReplays starts the replays that are due and computes when the next one is. A hold cannot be replayed until the
// position has passed it.
func (c *Core) beginReplays() {
	c.nextTry = farFuture
	for _, p := range slices.SortedFunc(maps.Keys(c.cursor.Holds), compareHoldKeys) {
		h := c.cursor.Holds[p]
		at := time.UnixMilli(h.Next)
		switch {
		case h.Parked() || c.replayOf(p) != nil:
		case at.After(c.now):
			c.scheduleRetry(at)
		case h.Offset > c.cursor.Position.Offset || len(c.replays) == maxReplays:
			c.scheduleRetry(c.now)
		default:
			c.replays = append(c.replays, &replay{key: p})
		}
	}
}

// scheduleRetry ensures that the holds are checked no later than the given time.
func (c *Core) scheduleRetry(at time.Time) {
	if at.Before(c.nextTry) {
		c.nextTry = at
	}
}

// Replayed supplies the result of a StreamRead. more is true if the stream has further events up to the offset.
func (c *Core) Replayed(now time.Time, ask StreamRead, events []Event, more bool) {
	c.now = now
	r := c.replayOf(ask.HoldKey)
	if ask.Epoch != c.epoch || r == nil {
		return
	}
	r.read, r.more = ioDone, more
	s := c.stream(ask.HoldKey.Stream())
	for _, e := range events {
		r.queue = append(r.queue, &item{event: e, stream: s})
	}
	if len(r.queue) == 0 {
		c.continueReplay(r)
	}
}

// ReplayFailed records that a held stream could not be read. The read is retried later.
func (c *Core) ReplayFailed(now time.Time, ask StreamRead) {
	if c.now = now; ask.Epoch == c.epoch && c.replayOf(ask.HoldKey) != nil {
		c.postpone(ask.HoldKey, time.Second)
	}
}

// postpone ends a hold's replay and schedules the next one.
func (c *Core) postpone(p HoldKey, after time.Duration) {
	c.endReplay(p)
	h := c.cursor.Holds[p]
	h.Next = c.now.Add(after).UnixMilli()
	c.cursor.Holds[p] = h
	c.scheduleRetry(time.UnixMilli(h.Next))
}

// continueReplay handles a replay whose queue is empty. It requests the events that the position has passed in the
// meantime, or releases the hold if the stream has caught up.
func (c *Core) continueReplay(r *replay) {
	if r.more || r.key.Alone == 0 && r.upTo < c.cursor.Position.Offset {
		r.read = ioNeeded
		return
	}
	c.free(r.key)
}

// pickReplay selects the next batch from the replays. An event that has failed before is sent on its own.
func (c *Core) pickReplay() ([]*item, *replay) {
	for _, r := range c.replays {
		if len(r.queue) == 0 || r.queue[0].state == inFlight || r.queue[0].stream.inFlight > 0 {
			continue
		}
		n := min(len(r.queue), c.health.batchSize)
		if c.cursor.Holds[r.key].Tries > 0 || c.set.Strict {
			n = 1
		}
		return r.queue[:n:n], r
	}
	return nil, nil
}

// replayed advances a hold past a successful delivery.
func (c *Core) replayed(d *Delivery) {
	r, last := d.replay, d.items[len(d.items)-1]
	r.queue = r.queue[len(d.items):]
	c.cursor.advance(r.key, last)
	if c.writes.changed(c.now); r.key.Alone != 0 {
		c.free(r.key)
		return
	}
	if len(r.queue) == 0 {
		c.continueReplay(r)
	}
}

// advance moves a hold past a delivered event.
func (c *Cursor) advance(p HoldKey, last *item) {
	if p.Alone != 0 {
		delete(c.Holds, p)
		return
	}
	h := c.Holds[p]
	v := &last.event.View
	c.Holds[p] = Hold{Revision: v.Revision + 1, Offset: v.Offset, Recorded: v.Recorded, Next: h.Next}
}

// free releases a hold, so that its stream rejoins the window.
func (c *Core) free(p HoldKey) {
	delete(c.cursor.Holds, p)
	c.endReplay(p)
	c.writes.changed(c.now)
	if s := c.stream(p.Stream()); p.Alone == 0 {
		s.held = false
		c.forget(s)
	}
}
