package timers

import (
	"time"

	"github.com/gesta-db/gesta/internal/event/action"
)

const (
	// interval is the span of due times that share a tag.
	interval = int64(action.Interval)
	// maxIntervals is the largest number of intervals that are read one by one. For a longer span, it is cheaper to
	// scan all timers.
	maxIntervals = 2048
	// Checkpoints are written every activeCheckpointInterval while timers are set or fire, and every
	// waitingCheckpointInterval while timers are only pending.
	activeCheckpointInterval  = 5 * time.Second
	waitingCheckpointInterval = 10 * time.Minute
)

// limits bounds the memory of a core.
type limits struct {
	queue  int // entries in the queue
	firing int // entries in flight
}

// checkpoint is the progress of a shard's timers, as stored in the log. Times are in Unix nanoseconds.
type checkpoint struct {
	// Every pending timer up to Offset is due between Due and Latest, inclusive.
	Offset uint64 `json:"offset"`
	Due    int64  `json:"due"`
	Latest int64  `json:"latest"`
	// Time is the latest trusted reading of the wall clock.
	Time int64 `json:"time"`
}

// initialCheckpoint applies to a shard that has none.
var initialCheckpoint = checkpoint{Due: 1}

// idle reports whether no timer up to the checkpoint's offset is pending.
func (c checkpoint) idle() bool { return c.Due > c.Latest }

// load is a request for the set events up to an offset that do not precede from and are due before to.
type load struct {
	from entry
	to   int64
	upTo uint64
}

// wants reports whether the load requests an entry.
func (l load) wants(e entry) bool { return !e.before(l.from) && e.due < l.to && e.offset <= l.upTo }

// followBatch is a part of the timers topic.
type followBatch struct {
	sets     []entry
	recorded int64  // recorded time of the first of the sets
	offset   uint64 // the end of the part
	live     bool   // the reader has caught up with the log
}

// core decides which of a shard's timers to load and fire during one term. Its methods take two times: now is the
// timers' clock, and wall is the same without the shift of the test clock. At most one load and one batch of firings
// are in progress.
type core struct {
	limits  limits
	queue   queue
	firing  []entry // the batch in flight, in order
	horizon entry   // see the package comment; it includes the load in progress
	load    load    // valid while loading is set
	loading bool
	offset  uint64 // the followed offset
	latest  int64  // the latest due time of any timer up to offset
	live    bool

	trusted int64      // see checkpoint.Time
	saved   checkpoint // the last one that was written
	savedAt int64      // by the wall clock
	active  bool       // timers were set or finished since then
}

// newCore returns a core that resumes from a checkpoint.
func newCore(from checkpoint, l limits) *core {
	return &core{
		limits: l, horizon: entry{due: from.Due}, offset: from.Offset, latest: from.Latest,
		trusted: from.Time, saved: from, savedAt: from.Time,
	}
}

// follow processes the next part of the topic.
func (c *core) follow(f followBatch, now, wall int64) {
	if len(f.sets) > 0 {
		if c.checkpoint().idle() { // a clock jump does not matter while no timer is pending
			c.trusted = max(c.trusted, min(f.recorded, wall))
		}
		c.skipEmptyIntervals(now)
		c.active = true
	}
	for _, e := range f.sets {
		c.latest = max(c.latest, e.due)
		c.add(e)
	}
	c.offset, c.live = max(c.offset, f.offset), c.live || f.live
}

// add queues an entry if it precedes the horizon. A full queue keeps its earliest three quarters.
func (c *core) add(e entry) {
	if !e.before(c.horizon) {
		return
	}
	if c.queue.push(e); len(c.queue) > c.limits.queue {
		c.queue.sort()
		c.horizon = c.queue[max(c.limits.queue*3/4, 1)]
		c.queue.truncate(c.horizon)
	}
}

// lookahead returns the end of the interval after the current one.
func lookahead(now int64) int64 { return (now/interval + 2) * interval }

// skipEmptyIntervals raises the horizon without a load if no timer is due beyond it.
func (c *core) skipEmptyIntervals(now int64) {
	if end := lookahead(now); c.horizon.due > c.latest && c.horizon.due < end {
		c.horizon = entry{due: end}
	}
}

// startLoad returns the load to perform, if one is needed. The caller passes the entries that it wants to add, and
// then calls finishLoad.
func (c *core) startLoad(now int64) (load, bool) {
	c.skipEmptyIntervals(now)
	end := lookahead(now)
	if !c.live || c.loading || c.horizon.due >= end || len(c.queue) > c.limits.queue/2 {
		return load{}, false
	}
	if end/interval-c.horizon.due/interval <= maxIntervals {
		end = (c.horizon.due/interval + 1) * interval
	}
	c.load, c.loading = load{from: c.horizon, to: end, upTo: c.offset}, true
	c.horizon = entry{due: end}
	return c.load, true
}

// finishLoad ends the load in progress. One that is not complete is repeated.
func (c *core) finishLoad(complete bool) {
	if !complete {
		c.horizon = c.completeUpTo()
		c.queue.sort()
		c.queue.truncate(c.horizon)
	}
	c.load, c.loading = load{}, false
}

// completeUpTo returns the horizon without the load in progress.
func (c *core) completeUpTo() entry {
	if c.loading && c.load.from.before(c.horizon) {
		return c.load.from
	}
	return c.horizon
}

// nextDue returns the due time of the timer that startFiring would return first.
func (c *core) nextDue() (int64, bool) {
	if !c.live || len(c.queue) == 0 || !c.queue[0].before(c.completeUpTo()) {
		return 0, false
	}
	return c.queue[0].due, true
}

// startFiring returns the next batch of due timers, or nil. The caller fires those that are still pending, and then
// calls finishFiring.
func (c *core) startFiring(now int64) []entry {
	if len(c.firing) > 0 {
		return nil
	}
	for len(c.firing) < c.limits.firing {
		if due, ok := c.nextDue(); !ok || due > now {
			break
		}
		// An entry is queued twice if a load finds it while a failed firing returns it.
		if e := c.queue.pop(); len(c.firing) == 0 || e != c.firing[len(c.firing)-1] {
			c.firing = append(c.firing, e)
		}
	}
	return c.firing
}

// finishFiring ends the batch in flight. failed lists the timers that may still be pending.
func (c *core) finishFiring(failed []entry) {
	c.active, c.firing = c.active || len(failed) < len(c.firing), nil
	for _, e := range failed {
		c.add(e)
	}
	if len(c.queue) == 0 {
		c.queue = nil // release the memory of a burst
	}
}

// earliest returns the earliest due time of the timers that are queued or in flight, or limit if that is earlier.
func (c *core) earliest(limit int64) int64 {
	if len(c.queue) > 0 {
		limit = min(limit, c.queue[0].due)
	}
	if len(c.firing) > 0 {
		limit = min(limit, c.firing[0].due)
	}
	return limit
}

// checkpoint returns the current progress.
func (c *core) checkpoint() checkpoint {
	return checkpoint{Offset: c.offset, Due: c.earliest(c.completeUpTo().due), Latest: c.latest, Time: c.trusted}
}

// isDormant reports whether the core has nothing to do until a timer is set.
func (c *core) isDormant() bool { return !c.active && c.saved.idle() && c.checkpoint().idle() }

// startCheckpoint returns the checkpoint to write, if one is due. The caller passes it to checkpointSaved if the write
// succeeds.
func (c *core) startCheckpoint(wall int64) (checkpoint, bool) {
	wait := waitingCheckpointInterval
	if c.active {
		wait = activeCheckpointInterval
	}
	if since := time.Duration(wall - c.savedAt); c.isDormant() || since >= 0 && since < wait {
		return checkpoint{}, false
	}
	c.active, c.savedAt = false, wall
	return c.checkpoint(), true
}

// checkpointSaved records that a checkpoint is in the log.
func (c *core) checkpointSaved(cp checkpoint) { c.saved = cp }

// checkClock returns how far the wall clock is past the trusted time if that exceeds limit and timers may be pending.
// Otherwise it trusts the clock and returns 0. confirmed is a time that an operator has confirmed, and a limit of 0
// disables the check.
func (c *core) checkClock(wall, confirmed int64, limit time.Duration) time.Duration {
	c.trusted = max(c.trusted, confirmed)
	if jump := time.Duration(wall - c.trusted); limit > 0 && jump > limit && !c.checkpoint().idle() {
		return jump
	}
	c.trusted = max(c.trusted, wall)
	return 0
}
