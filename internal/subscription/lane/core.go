package lane

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Core is the state machine of one lane. It has no clock and performs no I/O: its methods receive the time and the
// results of I/O, and Next returns the actions to perform. It is not safe for concurrent use.
//
// Core passes each input to its parts. A part refers only to parts that are listed before it, and never to the Core.
type Core struct {
	*shared
	window      *window
	deliveries  *deliveries
	writes      *writeScheduler
	health      *health
	progress    *progress
	stored      *storedCheckpoint
	retries     *retries
	deadLetters *deadLetters
	failures    *failureHandler
	scheduler   *scheduler

	rate rateMeter
}

// shared is the state that all parts of a Core may use.
type shared struct {
	settings Settings
	mode     Mode      // settings.Mode
	now      time.Time // time of the last input
	seq      uint64    // sequence number for deliveries, writes and failures
	counts   Counts
}

// ioState is the progress of an operation that the worker performs for the core.
type ioState uint8

const (
	ioNeeded ioState = iota
	ioPending
	ioDone
)

// Work lists the actions that the worker must perform for the core.
type Work struct {
	// Load requests that the checkpoint be read and passed to Loaded.
	Load    bool
	Deliver []*Delivery
	// End lists the deliveries to cancel.
	End []*Delivery
	// Write, if not nil, is a checkpoint to write to the log. Pass the result to Written.
	Write *Write
	// Streams lists ranges of streams to read and pass to Replayed.
	Streams []StreamRead
	// Wake is when to call Next again if nothing else happens. Zero means never.
	Wake time.Time
}

// Counts holds a worker's counters. Attempts and Failures count deliveries, and the other fields count events.
type Counts struct {
	Delivered, Attempts, Failures, Parked, Skipped uint64
	// PolicySkips counts the events or commits that the error policy has skipped, as opposed to an operator.
	PolicySkips uint64
}

// NewCore returns a Core that has not yet loaded its checkpoint.
func NewCore(set Settings) *Core {
	c := &Core{
		shared:     &shared{settings: set, mode: set.Mode},
		window:     &window{},
		deliveries: &deliveries{},
		writes:     &writeScheduler{},
		health:     &health{batchSize: set.BatchEvents, concurrency: set.Concurrency},
	}
	c.progress = &progress{shared: c.shared, window: c.window, writes: c.writes}
	c.stored = &storedCheckpoint{shared: c.shared, progress: c.progress}
	c.retries = &retries{
		shared: c.shared, window: c.window, deliveries: c.deliveries, writes: c.writes, progress: c.progress,
	}
	c.deadLetters = &deadLetters{
		shared: c.shared, window: c.window, deliveries: c.deliveries, writes: c.writes, health: c.health,
		progress: c.progress, retries: c.retries,
	}
	c.failures = &failureHandler{
		shared: c.shared, window: c.window, deliveries: c.deliveries, writes: c.writes, health: c.health,
		progress: c.progress, retries: c.retries, deadLetters: c.deadLetters,
	}
	c.scheduler = &scheduler{
		shared: c.shared, window: c.window, deliveries: c.deliveries, writes: c.writes, health: c.health,
		progress: c.progress, stored: c.stored, retries: c.retries, failures: c.failures,
	}
	c.reset(subscription.Checkpoint{})
	return c
}

// reset starts a new epoch at the given checkpoint, discarding buffered events and in-flight deliveries.
func (c *Core) reset(at subscription.Checkpoint) {
	if at.Holds == nil {
		at.Holds = map[subscription.HoldKey]subscription.Hold{}
	}
	c.progress.Checkpoint = at
	c.progress.epoch++
	c.stored.unreadable = false
	c.health.suspect = nil
	c.retries.reset()
	*c.window = newWindow(&at)
	*c.deliveries = deliveries{inFlight: map[uint64]*Delivery{}}
}

// Loaded initializes the core from the stored checkpoint. Call Forked next.
func (c *Core) Loaded(now time.Time, at subscription.Checkpoint, row subscription.Row) {
	c.now, c.stored.ahead = now, nil
	if c.stored.loadFailed {
		c.stored.loadFailed, c.health.sinkDown, c.health.backoffs = false, false, 0
	}
	inDoubt := c.stored.inDoubt
	if c.stored.load, c.stored.inDoubt = ioDone, nil; row.Paused {
		c.health.stop("paused by an operator, according to the checkpoint stored in the sink; resume it with `gesta subscriptions resume`")
	}
	unchanged := row.Counter == c.stored.row.Counter && bytes.Equal(row.Cursor, c.stored.row.Cursor) && !row.Paused && !row.Lost
	if inDoubt != nil && unchanged { // the event may be the cause, for example if it terminates the session every time
		c.settle(inDoubt, &subscription.Failure{Lost: true, Code: subscription.CodeNoResponse, Message: inDoubt.doubt})
		return
	}
	c.reset(at)
	c.stored.row = row
	*c.writes = writeScheduler{lastOffset: at.Position.Offset}
	c.stored.loads++
}

// Reload requests that the checkpoint be read again, because another worker may have moved it.
func (c *Core) Reload() {
	c.stored.load = ioNeeded
	c.reset(c.progress.Checkpoint)
}

// LoadFailed records a failure to read the checkpoint.
func (c *Core) LoadFailed(now time.Time, err error) {
	c.now, c.stored.load, c.stored.loadFailed = now, ioNeeded, true
	c.failures.sinkFailed(subscription.AsFailure(err))
}

// ReadPosition returns the position from which to read the log, and the epoch to pass to Read. ok is false until the
// checkpoint is loaded.
func (c *Core) ReadPosition() (at position.Position, epoch uint64, ok bool) {
	return c.progress.Position, c.progress.epoch, c.stored.load == ioDone
}

// Epoch returns the current epoch.
func (c *Core) Epoch() uint64 { return c.progress.epoch }

// Checkpoint returns a copy of the checkpoint, including changes that have not been stored yet.
func (c *Core) Checkpoint() subscription.Checkpoint { return c.progress.Clone() }

// LastLoaded is like Checkpoint, but returns nil if no checkpoint has ever been loaded.
func (c *Core) LastLoaded() *subscription.Checkpoint {
	if at := c.progress.Clone(); c.stored.loads > 0 {
		return &at
	}
	return nil
}

// Row returns a TxSink's row as of the last transaction.
func (c *Core) Row() subscription.Row { return c.stored.row }

// Idle reports whether the lane is running, with an empty window and nothing in flight. valid is false unless the
// checkpoint is loaded, and is neither lost nor ahead of the log.
func (c *Core) Idle() (idle, valid bool) {
	idle = !c.Busy() && len(c.window.items) == 0 && c.health.stopReason == ""
	valid = c.stored.load == ioDone && !c.stored.row.Lost && c.stored.ahead == nil
	return idle, valid
}

// Counts returns the lane's counters.
func (c *Core) Counts() Counts { return c.counts }

// Buffered returns the size of the window in bytes.
func (c *Core) Buffered() int { return c.window.bytes }

// BufferedSince returns when the window's first event was read. ok is false unless the lane is running and has one.
func (c *Core) BufferedSince() (since time.Time, ok bool) {
	if len(c.window.items) == 0 || c.stored.load != ioDone || c.health.stopReason != "" {
		return since, false
	}
	return c.window.items[0].event.ReadAt, true
}

// SetOutOfMemory records whether the node's memory budget keeps the window from growing.
func (c *Core) SetOutOfMemory(out bool) { c.window.outOfMemory = out }

// HasRoom reports whether the window has room for more events. It is false while the lane is stopped.
func (c *Core) HasRoom() bool { return c.scheduler.hasRoom() }

// Read adds the next matching events to the window, in whole units. upTo is the position up to which the log has been
// scanned. The core takes ownership of the events.
func (c *Core) Read(now time.Time, epoch uint64, events []subscription.Event, upTo position.Position) {
	if c.now = now; epoch != c.progress.epoch {
		return
	}
	c.window.started = true
	items := make([]item, len(events))
	var key subscription.HoldKey
	for i := range events {
		e, it := &events[i], &items[i]
		if !e.Joined {
			c.window.units++
		}
		if key.Key = string(e.View.Key); key.Topic != string(e.View.Topic) {
			key.Topic = string(e.View.Topic)
		}
		s := c.progress.streamOf(key)
		s.items++
		c.window.bytes += len(e.Recorded)
		*it = item{event: e, stream: s, unit: c.window.units, read: now.UnixMilli()}
		if slices.Contains(c.progress.Ahead, e.View.Offset) {
			it.state = itemDone
		}
		if e.Removes() {
			s.deleted = e.View.Offset
			c.deadLetters.unparkDeleted(s.key)
		}
		c.window.items = append(c.window.items, it)
	}
	if c.window.read = max(c.window.read, upTo.Offset); upTo.History != 0 {
		c.progress.Position.History, c.progress.Position.Shard = upTo.History, upTo.Shard
	}
	c.progress.advancePosition()
}

// Next returns the actions to perform now. Call it after every input or batch of delivery results, and at Work.Wake.
func (c *Core) Next(now time.Time) Work {
	var w Work
	c.now = now
	if c.window.outdated && c.Ready() && c.health.stopReason == "" {
		c.Reload()
		c.health.backoffUntil = time.Time{}
	}
	blocked := c.health.isBlocked(now)
	switch {
	case c.stored.load != ioDone && !blocked:
		w.Load = c.stored.load == ioNeeded
		c.stored.load = ioPending
	case c.stored.load == ioDone && !blocked:
		c.health.raiseConcurrency(c.now, c.settings.Concurrency)
		w.Streams = c.retries.replaysDue()
		if w.Deliver = c.scheduler.deliver(); c.health.stopReason == "" && c.scheduler.deferStreams() {
			w.Streams = append(w.Streams, c.retries.replaysDue()...)
		}
	}
	if c.stored.load == ioDone {
		w.Write = c.progress.write()
	}
	w.End, w.Wake = c.deliveries.skipping, c.scheduler.nextWake()
	return w
}

// Delivered records the result of a delivery.
func (c *Core) Delivered(now time.Time, id uint64, err error) {
	c.now = now
	d := c.deliveries.inFlight[id]
	if d == nil {
		return // the delivery belongs to an earlier epoch
	}
	if delete(c.deliveries.inFlight, id); d.retry {
		c.deliveries.retries--
	}
	switch {
	case errors.Is(err, subscription.ErrCheckpointConflict):
		c.Reload()
	case errors.Is(err, subscription.ErrOutcomeUnknown):
		c.stored.load = ioNeeded
		c.stored.inDoubt = d
		d.doubt = err.Error()
		if unknown, ok := errors.AsType[*subscription.UnknownOutcomeError](err); ok {
			d.doubt = unknown.Reason
		}
	default:
		c.settle(d, err)
	}
}

// settle applies the result of a delivery once its outcome is known. err is nil if the sink accepted it.
func (c *Core) settle(d *Delivery, err error) {
	for _, it := range d.items {
		it.stream.inFlight--
		it.state = itemWaiting
		if it.stream.held && (d.replay == nil || d.isLate()) {
			c.retries.scheduleRetry(c.now) // the replay of a deferred stream has waited for this delivery
		}
	}
	if c.mode.IsTransactional() {
		c.writes.end(c.now, c.progress.Position.Offset, err == nil)
	}
	if d.skipped {
		c.deliveries.skipping = slices.DeleteFunc(c.deliveries.skipping, func(other *Delivery) bool { return other == d })
		if c.writes.required = true; d.replay != nil { // the hold already records the outcome
			c.window.forget(d.items[0].stream)
			return
		}
		if err != nil {
			c.deadLetters.skipFirst(d.items[0])
			return
		}
	}
	if err != nil {
		c.failures.handleFailure(d, failureOf(subscription.AsFailure(err), d))
		c.progress.advancePosition() // the position can move past a stream that now has a hold
		return
	}
	if c.mode.IsTransactional() {
		c.stored.row = subscription.Row{Counter: c.stored.row.Counter + 1, Cursor: d.Next}
		c.progress.Reached = reachedAfter(&c.progress.Checkpoint, d)
		c.progress.Applied = c.progress.appliedAfter(d)
	}
	c.succeeded(d)
}

// succeeded marks the events of a delivery as complete.
func (c *Core) succeeded(d *Delivery) {
	for _, it := range d.items {
		it.state = itemDone
		it.stream.failed, it.stream.failing = 0, false
		if d.replay == nil && it.stream.held { // deferred while the event was in flight
			advanceHold(&c.progress.Checkpoint, it.stream.key, it)
		}
		if it.key() == c.health.lastFailed {
			c.health.lastFailed.EventRevision = 0
		}
	}
	if d.replay != nil {
		c.retries.replayed(d.replay, len(d.items))
	}
	c.retries.collectNewer(d.items)
	c.recordStateVersions(d)
	var refused uint64
	if c.progress.affectsRefusals(d) {
		refused = updateRefusals(&c.progress.Checkpoint, d.items, c.mode.Is(Mirror))
	}
	if n := len(d.items); n > 0 {
		c.progress.Reached = reachedAfter(&c.progress.Checkpoint, d)
		c.counts.Delivered += uint64(n) - refused
		c.counts.Parked += refused
		c.rate.add(c.now, n)
		if !c.mode.IsTransactional() { // a TxSink has already stored its checkpoint with the events
			c.writes.completed += n
			c.writes.changed(c.now)
		}
		c.failures.markHealthy(d)
	}
	c.progress.advancePosition()
}
