package lane

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Core is the state machine of one lane. It schedules deliveries, interprets failures and computes the checkpoint. It
// has no clock and performs no I/O: its methods receive the time and the results of I/O, and Next returns the actions
// to perform. It is not safe for concurrent use.
type Core struct {
	settings Settings
	mode     Mode // settings.Mode
	now      time.Time

	checkpoint subscription.Checkpoint // the checkpoint, including changes that have not been stored yet
	storedRow  subscription.Row        // for a TxSink, the row as of the last transaction
	inDoubt    *Delivery               // a transaction whose commit was not acknowledged; reloading the row reveals the outcome
	ahead      *aheadOfLog             // nil unless the lane is in the state Ahead
	unreadable bool                    // the log could not be read from this epoch's checkpoint
	epoch      uint64                  // incremented to invalidate earlier reads and deliveries
	load       ioState                 // progress of loading the checkpoint
	loads      int                     // number of times that the checkpoint was replaced by the stored one
	loadFailed bool                    // the last attempt to load the checkpoint failed

	window     window
	retries    retries
	deliveries deliveries
	health     health
	writes     writeScheduler

	sent       uint64 // the highest offset that has been sent
	seq        uint64 // sequence number for deliveries and failures
	replayTurn bool   // alternates between replays and the window
	counts     Counts
	rate       rateMeter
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
}

// NewCore returns a Core that has not yet loaded its checkpoint.
func NewCore(set Settings) *Core {
	c := &Core{settings: set, mode: set.Mode}
	c.health = health{batchSize: set.BatchEvents, concurrency: set.Concurrency}
	c.reset(subscription.Checkpoint{})
	return c
}

// reset starts a new epoch at the given checkpoint, discarding buffered events and in-flight deliveries.
func (c *Core) reset(at subscription.Checkpoint) {
	if at.Holds == nil {
		at.Holds = map[subscription.HoldKey]subscription.Hold{}
	}
	c.checkpoint, c.unreadable = at, false
	c.epoch++
	c.window, c.retries = newWindow(&at), retries{holds: at.Holds, notes: map[subscription.HoldKey]failureNote{}, untested: map[subscription.HoldKey]uint64{}}
	c.deliveries, c.health.suspect = deliveries{inFlight: map[uint64]*Delivery{}}, nil
}

// Loaded initializes the core from the stored checkpoint. Call Forked next.
func (c *Core) Loaded(now time.Time, at subscription.Checkpoint, row subscription.Row) {
	c.now, c.ahead = now, nil
	if c.loadFailed {
		c.loadFailed, c.health.sinkDown, c.health.backoffs = false, false, 0
	}
	inDoubt := c.inDoubt
	if c.load, c.inDoubt = ioDone, nil; row.Paused {
		c.health.stop("paused by an operator, according to the checkpoint stored in the sink; resume it with `gesta subscriptions resume`")
	}
	unchanged := row.Counter == c.storedRow.Counter && bytes.Equal(row.Cursor, c.storedRow.Cursor) && !row.Paused && !row.Lost
	if inDoubt != nil && unchanged { // the event may be the cause, for example if it terminates the session every time
		c.settle(inDoubt, &subscription.Failure{Lost: true, Code: subscription.CodeNoResponse, Message: inDoubt.doubt})
		return
	}
	c.reset(at)
	c.storedRow, c.writes = row, writeScheduler{lastOffset: at.Position.Offset}
	c.loads++
}

// Reload requests that the checkpoint be read again, because another worker may have moved it.
func (c *Core) Reload() {
	c.load = ioNeeded
	c.reset(c.checkpoint)
}

// LoadFailed records a failure to read the checkpoint.
func (c *Core) LoadFailed(now time.Time, err error) {
	c.now, c.load, c.loadFailed = now, ioNeeded, true
	c.sinkFailed(subscription.AsFailure(err))
}

// ReadPosition returns the position from which to read the log, and the epoch to pass to Read. ok is false until the
// checkpoint is loaded.
func (c *Core) ReadPosition() (at position.Position, epoch uint64, ok bool) {
	return c.checkpoint.Position, c.epoch, c.load == ioDone
}

// Epoch returns the current epoch.
func (c *Core) Epoch() uint64 { return c.epoch }

// Checkpoint returns a copy of the checkpoint, including changes that have not been stored yet.
func (c *Core) Checkpoint() subscription.Checkpoint { return c.checkpoint.Clone() }

// LastLoaded is like Checkpoint, but returns nil if no checkpoint has ever been loaded.
func (c *Core) LastLoaded() *subscription.Checkpoint {
	if at := c.checkpoint.Clone(); c.loads > 0 {
		return &at
	}
	return nil
}

// Row returns a TxSink's row as of the last transaction.
func (c *Core) Row() subscription.Row { return c.storedRow }

// Idle reports whether the lane is running, with an empty window and nothing in flight. valid is false unless the
// checkpoint is loaded, and is neither lost nor ahead of the log.
func (c *Core) Idle() (idle, valid bool) {
	return !c.Busy() && len(c.window.items) == 0 && c.health.stopReason == "", c.load == ioDone && !c.storedRow.Lost && c.ahead == nil
}

// Counts returns the lane's counters.
func (c *Core) Counts() Counts { return c.counts }

// Buffered returns the size of the window in bytes.
func (c *Core) Buffered() int { return c.window.bytes }

// BufferedSince returns when the window's first event was read. ok is false unless the lane is running and has one.
func (c *Core) BufferedSince() (since time.Time, ok bool) {
	if len(c.window.items) == 0 || c.load != ioDone || c.health.stopReason != "" {
		return since, false
	}
	return c.window.items[0].event.ReadAt, true
}

// SetOutOfMemory records whether the node's memory budget keeps the window from growing.
func (c *Core) SetOutOfMemory(out bool) { c.window.outOfMemory = out }

// HasRoom reports whether the window has room for more events. It is false while the lane is stopped.
func (c *Core) HasRoom() bool {
	return c.load == ioDone && c.health.stopReason == "" && c.window.bytes < c.settings.WindowBytes && len(c.window.items) < c.settings.WindowEvents
}

// Read adds the next matching events to the window, in whole units. upTo is the position up to which the log has been
// scanned. The core takes ownership of the events.
func (c *Core) Read(now time.Time, epoch uint64, events []subscription.Event, upTo position.Position) {
	if c.now = now; epoch != c.epoch {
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
		s := c.streamOf(key)
		s.items++
		c.window.bytes += len(e.Recorded)
		*it = item{event: e, stream: s, unit: c.window.units, read: now.UnixMilli()}
		if slices.Contains(c.checkpoint.Ahead, e.View.Offset) {
			it.state = itemDone
		}
		if e.Removes() {
			s.deleted = e.View.Offset
			c.unparkDeleted(s.key)
		}
		c.window.items = append(c.window.items, it)
	}
	if c.window.read = max(c.window.read, upTo.Offset); upTo.History != 0 {
		c.checkpoint.Position.History, c.checkpoint.Position.Shard = upTo.History, upTo.Shard
	}
	c.advancePosition()
}

// streamOf returns the stream state for a new item. A mirror delivers in log order, so its items need not share the
// state of a stream without a hold.
func (c *Core) streamOf(key subscription.HoldKey) *stream {
	if c.mode.Is(Mirror) && c.window.streams[key] == nil {
		return &stream{key: key}
	}
	return c.window.stream(key)
}

// advancePosition moves the checkpoint position to the edge and drops the window items before it.
func (c *Core) advancePosition() {
	n, offset := c.window.edge(c.checkpoint.Position.Offset, false)
	for _, it := range c.window.items[:n] {
		if it.stream.held {
			c.passHeld(it)
		}
	}
	c.window.drop(n)
	c.checkpoint.Position.Offset = offset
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
	case c.load != ioDone && !blocked:
		w.Load = c.load == ioNeeded
		c.load = ioPending
	case c.load == ioDone && !blocked:
		c.health.raiseConcurrency(c.now, c.settings.Concurrency)
		w.Streams = c.replaysDue()
		if w.Deliver = c.deliver(); c.health.stopReason == "" && c.deferStreams() {
			w.Streams = append(w.Streams, c.replaysDue()...)
		}
	}
	if c.load == ioDone {
		w.Write = c.write()
	}
	w.End, w.Wake = c.deliveries.skipping, c.nextWake()
	return w
}

// deliver returns all deliveries that can start now.
func (c *Core) deliver() (all []*Delivery) {
	for c.mayDeliver() {
		if d := c.nextDelivery(); d != nil {
			all = append(all, d)
		} else if c.window.notDue = 0; !c.expireSuspect() {
			break
		}
	}
	c.window.notDue = 0
	return all
}

// mayDeliver reports whether another delivery may start, given those in flight and any checkpoint write that must
// precede it.
func (c *Core) mayDeliver() bool {
	switch {
	case c.mode.IsTransactional():
		return len(c.deliveries.inFlight) == 0
	case c.mode.IsStrict():
		return len(c.deliveries.inFlight) == 0 && c.writes.settled()
	}
	if at := c.nextSlot(); !at.IsZero() && !at.After(c.now) {
		return c.writes.settled()
	}
	return len(c.deliveries.inFlight) < c.health.concurrency && c.writes.settled()
}

// nextWake returns the next time at which the core has work without new input, or zero if there is none.
func (c *Core) nextWake() (at time.Time) {
	consider := func(t time.Time, counts bool) {
		if counts && t.After(c.now) && t.Before(farFuture) && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	consider(c.health.backoffUntil, c.health.stopReason == "")
	consider(c.health.retryFailingAt, c.health.stopReason == "")
	consider(c.nextSlot(), true)
	consider(c.deferralTime(), true)
	if s := c.health.suspect; s != nil {
		consider(s.deadline, true)
	}
	consider(c.retries.nextTry, c.load == ioDone)
	consider(c.writes.since.Add(CheckpointInterval), c.writes.dirty)
	consider(c.writes.retryAt, c.load == ioDone)
	return at
}

// nextDelivery builds the next delivery from the window or from a replay. It returns nil if there is nothing to send.
func (c *Core) nextDelivery() *Delivery {
	d, mayRetry := &Delivery{failures: c.health.failures, lastSuccess: c.health.lastSuccess, successAt: c.health.lastSuccessAt}, c.mayRetry()
	oldest, behind := c.oldestReplay()
	switch c.replayTurn = !c.replayTurn; {
	case c.guardedReplay() != nil:
		c.pickReplay(d, mayRetry)
	case oldest != nil:
		d.items, d.replay = oldest.queue[:1:1], oldest
	case behind:
	case c.replayTurn && !c.needsSample() && c.pickReplay(d, mayRetry):
	case c.pickFromWindow(d, mayRetry):
	default:
		c.pickReplay(d, mayRetry)
	}
	if d.items == nil && !(c.mode.IsTransactional() && c.writes.due(c.now, c.checkpoint.Position.Offset)) {
		return nil
	}
	c.send(d)
	return d
}

// pickFromWindow fills d with the next batch of the window, and reports whether there is one.
func (c *Core) pickFromWindow(d *Delivery, mayRetry bool) bool {
	w, h, inFlight := &c.window, &c.health, len(c.deliveries.inFlight)
	w.scan++
	switch {
	case c.mode.Is(Mirror):
		if !c.writes.required { // it stores a command's effect on its own, because its next batch may fail indefinitely
			d.items = w.pickInOrder(h.batchSize, c.settings.BatchBytes)
		}
	case c.mode.IsStrict():
		d.items, d.atomic = c.pickFirst(), c.mode.whole
	case h.batchSize == 1 && h.probing():
		// For a SQL sink, an event from another unit would split that unit, so the first witness is the next event.
		if !h.retryFailingAt.IsZero() || h.suspect != nil && !c.mode.HasUnits() {
			d.items = w.pickUntried(h.failures + inFlight)
		}
		if d.items == nil {
			d.items = w.pickProbe(h.suspect != nil, mayRetry)
		}
	default:
		if inFlight > 0 && h.timeoutsUntil.After(c.now) { // the next streams in log order may hang too
			d.items, d.sample = w.pickUntried(c.settings.Concurrency-inFlight-1), true
		}
		if d.items == nil {
			d.items = w.pick(h.batchSize, c.settings.BatchBytes, mayRetry)
		}
	}
	return d.items != nil
}

// send marks a delivery as in flight and fills in the fields that the sink needs.
func (c *Core) send(d *Delivery) {
	c.seq++
	d.ID, d.sentAt = c.seq, c.now
	c.deliveries.inFlight[d.ID] = d
	d.Events = slices.Grow(d.Events, len(d.items))
	for _, it := range d.items {
		it.state = itemInFlight
		it.stream.inFlight++
		d.retry = d.retry || it.stream.failing
		it.event.Restart, it.event.Epoch, it.event.Rewound = restartAt(&c.checkpoint, it.offset()), c.checkpoint.Restart, c.checkpoint.Rewound
		it.event.Repeated = it.offset() <= c.checkpoint.Repeated
		if d.replay != nil {
			h := c.checkpoint.Holds[d.replay.key]
			it.event.Late, it.event.Failures = d.replay.key.EventRevision != 0, h.Attempts
			if h.Revision == it.event.View.Revision {
				it.event.LastFailure = h.Reason
			}
		}
		c.sent = max(c.sent, it.offset())
		d.Events = append(d.Events, *it.event)
	}
	if len(d.items) > 0 {
		c.counts.Attempts++
	}
	if d.retry {
		c.deliveries.retries++
	}
	if d.isLate() {
		d.Events = append(d.Events, d.replay.newerEvents()...)
	}
	if c.mode.Is(Mirror) {
		moveDefinitionsFirst(d.Events)
	}
	if c.mode.IsTransactional() {
		d.Known, d.Next = c.storedRow, c.checkpointAfter(d)
		c.writes.begin(d.ID)
	}
}

// checkpointAfter returns the encoded checkpoint that results if d succeeds.
func (c *Core) checkpointAfter(d *Delivery) []byte {
	next := c.checkpoint
	n, offset := c.window.edge(c.checkpoint.Position.Offset, true)
	next.Position.Offset, next.Ahead, next.Reached = offset, c.window.ahead(n, c.checkpoint.Ahead), reachedAfter(&c.checkpoint, d)
	next.Applied = c.appliedAfter(d)
	if d.replay != nil {
		next = next.Clone()
		advanceHold(&next, d.replay.key, d.items[len(d.items)-1])
	}
	if c.affectsRefusals(d) {
		next = next.Clone()
		updateRefusals(&next, d.items, c.mode.Is(Mirror))
	}
	return next.Encode()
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
		c.load, c.inDoubt, d.doubt = ioNeeded, d, strings.TrimPrefix(err.Error(), subscription.ErrOutcomeUnknown.Error()+": ")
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
		c.writes.end(c.now, c.checkpoint.Position.Offset, err == nil)
	}
	if d.skipped {
		c.deliveries.skipping = slices.DeleteFunc(c.deliveries.skipping, func(other *Delivery) bool { return other == d })
		if c.writes.required = true; d.replay != nil { // the hold already records the outcome
			c.window.forget(d.items[0].stream)
			return
		}
		if err != nil {
			c.skipFirst(d.items[0])
			return
		}
	}
	if err != nil {
		c.handleFailure(d, failureOf(subscription.AsFailure(err), d))
		c.advancePosition() // the position can move past a stream that now has a hold
		return
	}
	if c.mode.IsTransactional() {
		c.storedRow, c.checkpoint.Reached = subscription.Row{Counter: c.storedRow.Counter + 1, Cursor: d.Next}, reachedAfter(&c.checkpoint, d)
		c.checkpoint.Applied = c.appliedAfter(d)
	}
	c.succeeded(d)
}

// succeeded marks the events of a delivery as complete.
func (c *Core) succeeded(d *Delivery) {
	for _, it := range d.items {
		it.state = itemDone
		it.stream.failed, it.stream.failing = 0, false
		if d.replay == nil && it.stream.held { // deferred while the event was in flight
			advanceHold(&c.checkpoint, it.stream.key, it)
		}
		if it.key() == c.health.lastFailed {
			c.health.lastFailed.EventRevision = 0
		}
	}
	if d.replay != nil {
		c.replayed(d.replay, len(d.items))
	}
	c.collectNewer(d.items)
	var refused uint64
	if c.affectsRefusals(d) {
		refused = updateRefusals(&c.checkpoint, d.items, c.mode.Is(Mirror))
	}
	if n := len(d.items); n > 0 {
		c.checkpoint.Reached = reachedAfter(&c.checkpoint, d)
		c.counts.Delivered += uint64(n) - refused
		c.counts.Parked += refused
		c.rate.add(c.now, n)
		if !c.mode.IsTransactional() { // a TxSink has already stored its checkpoint with the events
			c.writes.completed += n
			c.writes.changed(c.now)
		}
		c.markHealthy(d)
	}
	c.advancePosition()
}

// reachedAfter returns the offset of the newest delivered event, assuming that d succeeds.
func reachedAfter(c *subscription.Checkpoint, d *Delivery) uint64 {
	newest := c.Reached
	for _, it := range d.items {
		newest = max(newest, it.offset())
	}
	return newest
}
