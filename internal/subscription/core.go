package subscription

import (
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
)

// Policy is the error policy: the action to take on an event that keeps failing through its own fault.
type Policy uint8

// The error policies. The zero value parks the event's stream.
const (
	ParkStream Policy = iota
	ParkEvent
	SkipEvent
	StopAll
	// WaitForIt retries the event indefinitely. It is the default in strict order.
	WaitForIt
)

// Settings configures how a lane delivers events.
type Settings struct {
	// Name is the subscription's name. It appears in the commands that status messages suggest.
	Name string
	// Exact is set for a TxSink. One transaction at a time writes the events and advances the checkpoint.
	Exact bool
	// Strict delivers one event at a time, in log order.
	Strict  bool
	OnError Policy
	// Shared is set for a consumer group. Consumers work at their own pace, so one failure does not slow the others.
	Shared bool
	// Concurrency limits the deliveries in flight. Batch and BatchBytes limit the size of each.
	Concurrency       int
	Batch, BatchBytes int
	// The error policy applies after an event has failed on its own Attempts times over a period of at least AtLeast.
	Attempts int
	AtLeast  time.Duration
	// Every is a fixed retry interval. If it is 0, retries back off exponentially so that together they span AtLeast.
	Every time.Duration
	// WindowBytes and Window limit the events that have been read but are not complete.
	WindowBytes, Window int
}

// Core is the state machine of one lane. It schedules deliveries, interprets failures and computes the checkpoint. It
// has no clock and performs no I/O: its methods receive the time and the results of I/O, and Next returns the actions
// to perform. It is not safe for concurrent use.
type Core struct {
	set Settings
	now time.Time

	cursor     Cursor
	known      Row // with Exact, the row as of the last transaction
	inDoubt    *inDoubt
	read       uint64
	epoch      uint64  // incremented to invalidate earlier reads and deliveries
	load       ioState // progress of loading the checkpoint
	loads      int
	loadFailed bool // the last attempt to load the checkpoint failed
	window     []*item
	bytes      int
	streams    map[HoldKey]*stream
	replays    []*replay
	nextTry    time.Time // when to check the holds for due retries
	inFlight   map[uint64]*Delivery
	sent       uint64 // the highest offset that has been sent

	seq    uint64 // sequence number for deliveries and failures
	health health
	writes writes
	scan   uint64
	turn   bool // alternates between replays and the window
	counts Counts
	rate   rateMeter
	// skipping contains the in-flight deliveries that an operator has skipped.
	skipping []*Delivery
}

// ioState is the progress of an operation that the worker performs for the core.
type ioState uint8

const (
	ioNeeded ioState = iota
	ioPending
	ioDone
)

// item is an event that has been read from the log.
type item struct {
	event  Event
	stream *stream
	state  state
}

type state uint8

const (
	waiting state = iota
	inFlight
	done
)

func (it *item) offset() uint64 { return it.event.View.Offset }

// stream is the state of a stream that has a hold or has events in the window.
type stream struct {
	key      HoldKey
	held     bool
	items    int    // number of events in the window
	inFlight int    // number of events in flight
	failed   uint64 // sequence number of the last failure of a single event
	scanned  uint64 // the last scan that found an event that blocks the stream's later events
}

// Delivery is a batch of events for the sink. With Settings.Exact, Known and Next are the arguments of TxSink.Commit,
// and Events may be empty.
type Delivery struct {
	ID     uint64
	Events []Event
	Known  Row
	Next   []byte

	items    []*item
	replay   *replay
	failures int // the lane's failure count when the delivery was sent
	at       time.Time
	skipped  bool   // an operator has skipped the delivery
	cancel   func() // cancels the call to the sink
}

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
	c := &Core{set: set}
	c.health = health{batchSize: set.Batch, concurrency: set.Concurrency}
	c.reset(Cursor{})
	return c
}

// reset starts a new epoch at the given checkpoint, discarding buffered events and in-flight deliveries.
func (c *Core) reset(at Cursor) {
	if at.Holds == nil {
		at.Holds = map[HoldKey]Hold{}
	}
	c.cursor, c.read = at, at.Position.Offset
	c.epoch++
	c.window, c.bytes = nil, 0
	c.streams, c.replays, c.inFlight = map[HoldKey]*stream{}, nil, map[uint64]*Delivery{}
	c.nextTry, c.health.suspect, c.skipping = time.Time{}, nil, nil
	for p := range at.Holds {
		if p.Alone == 0 {
			c.stream(p).held = true
		}
	}
}

// Loaded initializes the core from the stored checkpoint. history is the log's current history. If it differs from the
// checkpoint's, the restart number increases, so that sinks treat the following events as new even though they reuse
// revisions.
func (c *Core) Loaded(now time.Time, at Cursor, row Row, history uint64) {
	c.now = now
	if c.loadFailed {
		c.loadFailed, c.health.sinkDown, c.health.backoffs = false, false, 0
	}
	inDoubt := c.inDoubt
	if c.load, c.inDoubt = ioDone, nil; row.Paused {
		c.stop("paused by an operator in the sink; resume it with `gesta subscriptions resume`")
	}
	if inDoubt != nil && c.known.same(&row) {
		c.settle(inDoubt.delivery, inDoubt.failure())
		return
	}
	c.reset(at)
	c.known, c.writes = row, writes{at: at.Position.Offset}
	c.loads++
	if h := at.Position.History; h != 0 && h != history {
		c.cursor.Restart = c.restartNumber()
		c.writes.must = true
	}
}

func (c *Core) restartNumber() int64 { return max(c.now.UnixMilli(), c.cursor.Restart+1) }

// reload requests that the checkpoint be read again, because another worker may have moved it.
func (c *Core) reload() {
	c.load = ioNeeded
	c.reset(c.cursor)
}

// LoadFailed records a failure to read the checkpoint.
func (c *Core) LoadFailed(now time.Time, err error) {
	c.now, c.load, c.loadFailed = now, ioNeeded, true
	c.sinkFailed(asFailure(err))
}

// From returns the position from which to read the log, and the epoch to pass to Read. ok is false until the checkpoint
// is loaded.
func (c *Core) From() (at position.Position, epoch uint64, ok bool) {
	return c.cursor.Position, c.epoch, c.load == ioDone
}

// Wants reports whether the window has room for more events. It is false while the lane is stopped.
func (c *Core) Wants() bool {
	return c.load == ioDone && c.health.stopped == "" && c.bytes < c.set.WindowBytes && len(c.window) < c.set.Window
}

// Read adds the next matching events to the window. upTo is the position up to which the log has been scanned.
func (c *Core) Read(now time.Time, epoch uint64, events []Event, upTo position.Position) {
	if c.now = now; epoch != c.epoch {
		return
	}
	for _, e := range events {
		s := c.stream(HoldKey{Topic: string(e.View.Topic), Key: string(e.View.Key)})
		s.items++
		c.bytes += len(e.Recorded)
		it := &item{event: e, stream: s}
		if slices.Contains(c.cursor.Ahead, e.View.Offset) {
			it.state = done
		}
		if e.Removes() {
			c.unparkDeleted(s.key)
		}
		c.window = append(c.window, it)
	}
	if c.read = max(c.read, upTo.Offset); upTo.History != 0 {
		c.cursor.Position.History, c.cursor.Position.Shard = upTo.History, upTo.Shard
	}
	c.advancePosition()
}

func (c *Core) stream(p HoldKey) *stream {
	s := c.streams[p]
	if s == nil {
		s = &stream{key: p}
		c.streams[p] = s
	}
	return s
}

// forget drops the state of a stream that has no buffered events and no hold.
func (c *Core) forget(s *stream) {
	if s.items == 0 && !s.held && s.inFlight == 0 {
		delete(c.streams, s.key)
	}
}

// edge returns the highest offset to which the checkpoint may advance, and the number of window items up to it. No
// other function computes this. The checkpoint stops before the first incomplete event of a stream without a hold. If
// sent is true, in-flight events count as complete.
func (c *Core) edge(sent bool) (passed int, offset uint64) {
	for i, it := range c.window {
		if it.state != done && !it.stream.held && (!sent || it.state != inFlight) {
			return i, max(it.offset()-1, c.cursor.Position.Offset)
		}
	}
	return len(c.window), max(c.read, c.cursor.Position.Offset)
}

// advancePosition moves the checkpoint position to the edge and drops the window items before it.
func (c *Core) advancePosition() {
	n, offset := c.edge(false)
	for _, it := range c.window[:n] {
		it.stream.items--
		c.bytes -= len(it.event.Recorded)
		c.forget(it.stream)
	}
	clear(c.window[:n])
	c.window, c.cursor.Position.Offset = c.window[n:], offset
}

// Next returns the actions to perform now. Call it after every input, and at the time given in Work.Wake.
func (c *Core) Next(now time.Time) Work {
	var w Work
	c.now = now
	blocked := c.health.stopped != "" || c.health.until.After(now)
	switch {
	case c.load != ioDone && !blocked:
		w.Load = c.load == ioNeeded
		c.load = ioPending
	case c.load == ioDone && !blocked:
		c.widen()
		w.Streams = c.replaysDue()
		w.Deliver = c.deliver()
	}
	if c.load == ioDone {
		w.Write = c.write()
	}
	w.End, w.Wake = c.skipping, c.wake()
	return w
}

// deliver returns all deliveries that can start now.
func (c *Core) deliver() (all []*Delivery) {
	for c.mayDeliver() {
		if d := c.next(); d != nil {
			all = append(all, d)
		} else if !c.expireSuspect() {
			break
		}
	}
	return all
}

func (c *Core) mayDeliver() bool {
	switch {
	case c.set.Exact:
		return len(c.inFlight) == 0
	case c.set.Strict:
		return len(c.inFlight) == 0 && c.writes.settled()
	}
	return len(c.inFlight) < c.health.concurrency && c.writes.settled()
}

// wake returns the next time at which the core has work without new input, or zero if there is none.
func (c *Core) wake() (at time.Time) {
	consider := func(t time.Time, counts bool) {
		if counts && t.After(c.now) && t.Before(farFuture) && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	consider(c.health.until, c.health.stopped == "")
	if s := c.health.suspect; s != nil {
		consider(s.until, true)
	}
	consider(c.nextTry, c.load == ioDone)
	consider(c.writes.since.Add(writeAfter), c.writes.dirty)
	consider(c.writes.retry, c.load == ioDone)
	return at
}

// next builds the next delivery from the window or from a replay. It returns nil if there is nothing to send.
func (c *Core) next() *Delivery {
	c.turn = !c.turn
	d := &Delivery{failures: c.health.failures}
	if c.turn {
		d.items, d.replay = c.pickReplay()
	}
	if d.items == nil {
		d.items = c.pick()
	}
	if d.items == nil && !c.turn {
		d.items, d.replay = c.pickReplay()
	}
	if d.items == nil && !(c.set.Exact && c.writes.due(c.now, c.cursor.Position.Offset)) {
		return nil
	}
	c.send(d)
	return d
}

// send marks a delivery as in flight and fills in the fields that the sink needs.
func (c *Core) send(d *Delivery) {
	c.seq++
	d.ID, d.at = c.seq, c.now
	c.inFlight[d.ID] = d
	for _, it := range d.items {
		it.state = inFlight
		it.stream.inFlight++
		it.event.Restart = c.cursor.Restart
		it.event.Repeated = it.offset() <= c.cursor.Repeated
		if d.replay != nil {
			it.event.Late, it.event.Failures = d.replay.key.Alone != 0, c.cursor.Holds[d.replay.key].Tries
		}
		c.sent = max(c.sent, it.offset())
		d.Events = append(d.Events, it.event)
	}
	if len(d.items) > 0 {
		c.counts.Attempts++
	}
	if c.set.Exact {
		d.Known, d.Next = c.known, c.cursorAfter(d)
		c.writes.begin(d.ID)
	}
}

// cursorAfter returns the encoded checkpoint that results if d succeeds.
func (c *Core) cursorAfter(d *Delivery) []byte {
	next := c.cursor
	n, offset := c.edge(true)
	next.Position.Offset, next.Ahead, next.Reached = offset, c.ahead(n), c.reached(d)
	if d.replay != nil {
		next = next.clone()
		next.advance(d.replay.key, d.items[len(d.items)-1])
	}
	return next.Encode()
}

// reached returns the offset of the newest delivered event, assuming that d succeeds.
func (c *Core) reached(d *Delivery) uint64 {
	newest := c.cursor.Reached
	for _, it := range d.items {
		newest = max(newest, it.offset())
	}
	return newest
}

// ahead returns the offsets beyond the edge that are complete or in flight: those in the window from index n, and those
// of the loaded checkpoint that have not been read again yet.
func (c *Core) ahead(n int) (offsets []uint64) {
	if n == len(c.window) && len(c.cursor.Ahead) == 0 {
		return nil
	}
	for _, it := range c.window[n:] {
		if it.state != waiting {
			offsets = append(offsets, it.offset())
		}
	}
	for _, o := range c.cursor.Ahead {
		if o > c.read {
			offsets = append(offsets, o)
		}
	}
	return offsets
}

// Delivered records the result of a delivery.
func (c *Core) Delivered(now time.Time, id uint64, err error) {
	c.now = now
	d := c.inFlight[id]
	if d == nil {
		return // the delivery belongs to an earlier epoch
	}
	delete(c.inFlight, id)
	switch {
	case errors.Is(err, ErrMoved):
		c.reload()
	case errors.Is(err, ErrUnknown):
		c.load, c.inDoubt = ioNeeded, &inDoubt{d, err}
	default:
		c.settle(d, err)
	}
}

// settle applies the result of a delivery once its outcome is known.
func (c *Core) settle(d *Delivery, err error) {
	for _, it := range d.items {
		it.stream.inFlight--
		it.state = waiting
	}
	if c.set.Exact {
		c.writes.end(c.now, c.cursor.Position.Offset, err == nil)
	}
	if d.skipped {
		if c.endSkipped(d); err != nil {
			c.skipItem(d.items[0])
			return
		}
	}
	if err != nil {
		c.failed(d, asFailure(err))
		c.advancePosition() // the position can move past a stream that now has a hold
		return
	}
	if c.set.Exact {
		c.known, c.cursor.Reached = Row{Counter: c.known.Counter + 1, Cursor: d.Next}, c.reached(d)
	}
	c.succeeded(d)
}

// succeeded marks the events of a delivery as complete.
func (c *Core) succeeded(d *Delivery) {
	for _, it := range d.items {
		it.state = done
		it.stream.failed = 0
		if c.health.isLastFailure(it) {
			c.health.revision = 0
		}
	}
	if d.replay != nil {
		c.replayed(d)
	}
	if n := len(d.items); n > 0 {
		c.cursor.Reached = c.reached(d)
		c.counts.Delivered += uint64(n)
		c.rate.add(c.now, n)
		c.handled(n)
		c.markHealthy(d)
	}
	c.advancePosition()
}

// handled records n completed events that the next checkpoint write must cover. A TxSink has already stored its
// checkpoint with them.
func (c *Core) handled(n int) {
	if !c.set.Exact {
		c.writes.handle(c.now, n)
	}
}
