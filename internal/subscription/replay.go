package subscription

import (
	"maps"
	"slices"
	"time"
)

// A held stream is tried again, and replayed, in the same way: it is read from the log at its revision, up to the
// cursor's position, and goes out beside the others. When nothing of it is left before the position, it joins them:
// so nothing overtakes, and the position does not know of it.

const (
	// maxReplays is how many places are replayed at once: what they read waits in memory.
	maxReplays = 8
)

type replay struct {
	place Place
	queue []*item
	read  step
	upTo  uint64 // how far the last read went
	more  bool   // it left something out
}

// StreamRead asks for events of a held stream that the subscription wants: from a revision on, up to an offset, as
// many as a batch has; with Alone, for the one event.
type StreamRead struct {
	Place    Place
	Revision uint64
	UpTo     uint64
	Epoch    uint64
}

// replaysDue begins to try again what is due, and reads on where the last read has gone out.
func (c *Core) replaysDue() (reads []StreamRead) {
	if len(c.replays) < maxReplays && !c.nextTry.After(c.now) {
		c.beginReplays()
	}
	for _, r := range c.replays {
		if r.read != wanted {
			continue
		}
		r.read, r.upTo = asked, c.cursor.Position.Offset
		reads = append(reads, StreamRead{Place: r.place, Revision: c.cursor.Holds[r.place].Revision, UpTo: r.upTo, Epoch: c.epoch})
	}
	return reads
}

func (c *Core) replayOf(p Place) *replay {
	for _, r := range c.replays {
		if r.place == p {
			return r
		}
	}
	return nil
}

func (c *Core) endReplay(p Place) {
	c.replays = slices.DeleteFunc(c.replays, func(r *replay) bool { return r.place == p })
}

// beginReplays also finds when the next one is due. What the position has not passed yet is out of a replay's reach.
func (c *Core) beginReplays() {
	c.nextTry = farFuture
	for _, p := range slices.SortedFunc(maps.Keys(c.cursor.Holds), comparePlaces) {
		h := c.cursor.Holds[p]
		at := time.UnixMilli(h.Next)
		switch {
		case h.Parked() || c.replayOf(p) != nil:
		case at.After(c.now):
			c.tryAt(at)
		case h.Offset > c.cursor.Position.Offset || len(c.replays) == maxReplays:
			c.tryAt(c.now)
		default:
			c.replays = append(c.replays, &replay{place: p})
		}
	}
}

// tryAt has held places looked at from a time on.
func (c *Core) tryAt(at time.Time) {
	if at.Before(c.nextTry) {
		c.nextTry = at
	}
}

// Replayed takes what StreamRead asked for; more says that the stream has more up to that offset.
func (c *Core) Replayed(now time.Time, ask StreamRead, events []Event, more bool) {
	c.now = now
	r := c.replayOf(ask.Place)
	if ask.Epoch != c.epoch || r == nil {
		return
	}
	r.read, r.more = have, more
	s := c.stream(ask.Place.Stream())
	for _, e := range events {
		r.queue = append(r.queue, &item{event: e, stream: s})
	}
	if len(r.queue) == 0 {
		c.readUp(r)
	}
}

// ReplayFailed says that a held stream could not be read: it is asked for again later.
func (c *Core) ReplayFailed(now time.Time, ask StreamRead) {
	if c.now = now; ask.Epoch == c.epoch && c.replayOf(ask.Place) != nil {
		c.postpone(ask.Place, time.Second)
	}
}

// postpone ends a replay, and begins it again later.
func (c *Core) postpone(p Place, after time.Duration) {
	c.endReplay(p)
	h := c.cursor.Holds[p]
	h.Next = c.now.Add(after).UnixMilli()
	c.cursor.Holds[p] = h
	c.tryAt(time.UnixMilli(h.Next))
}

// readUp goes on when a replay has nothing left to send: it reads what the position has passed meanwhile, or the
// stream has caught up.
func (c *Core) readUp(r *replay) {
	if r.more || r.place.Alone == 0 && r.upTo < c.cursor.Position.Offset {
		r.read = wanted
		return
	}
	c.free(r.place)
}

// pickReplay chooses what goes out of the replays: an event that has failed before goes alone.
func (c *Core) pickReplay() ([]*item, *replay) {
	for _, r := range c.replays {
		if len(r.queue) == 0 || r.queue[0].state == out || r.queue[0].stream.out > 0 {
			continue
		}
		n := min(len(r.queue), c.health.size)
		if c.cursor.Holds[r.place].Tries > 0 || c.set.Strict {
			n = 1
		}
		return r.queue[:n:n], r
	}
	return nil, nil
}

// replayed moves the place behind what has passed.
func (c *Core) replayed(d *Delivery) {
	r, last := d.replay, d.items[len(d.items)-1]
	r.queue = r.queue[len(d.items):]
	c.cursor.advance(r.place, last)
	if c.writes.changed(c.now); r.place.Alone != 0 {
		c.free(r.place)
		return
	}
	if len(r.queue) == 0 {
		c.readUp(r)
	}
}

// advance moves a hold behind an event that has passed.
func (c *Cursor) advance(p Place, last *item) {
	if p.Alone != 0 {
		delete(c.Holds, p)
		return
	}
	h := c.Holds[p]
	v := &last.event.View
	c.Holds[p] = Hold{Revision: v.Revision + 1, Offset: v.Offset, Recorded: v.Recorded, Next: h.Next}
}

// free lets a stream join the others.
func (c *Core) free(p Place) {
	delete(c.cursor.Holds, p)
	c.endReplay(p)
	c.writes.changed(c.now)
	if s := c.stream(p.Stream()); p.Alone == 0 {
		s.held = false
		c.forget(s)
	}
}
