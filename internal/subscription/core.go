package subscription

import (
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
)

// Policy is what becomes of an event that is to blame for its failures.
type Policy uint8

// The policies. The zero value parks the event's stream.
const (
	ParkStream Policy = iota
	ParkEvent
	SkipEvent
	StopAll
	// WaitForIt tries it again for as long as it takes. With a strict order it is the default.
	WaitForIt
)

// Settings are how events go out.
type Settings struct {
	// Name is the subscription's, for commands that people may copy.
	Name string
	// Exact: the receiver is a Ledger. One transaction at a time has the effects and moves the cursor.
	Exact bool
	// Strict: one event at a time, in the log's order.
	Strict  bool
	OnError Policy
	// Shared: consumers take events at their own pace, so a failure of one slows down none.
	Shared bool
	// Concurrency is how many deliveries may be under way, Batch and BatchBytes how much one has at most.
	Concurrency       int
	Batch, BatchBytes int
	// Attempts alone, over at least AtLeast, give an event up.
	Attempts int
	AtLeast  time.Duration
	// Every is the pause between tries; 0: each is longer than the one before, so that all of them take AtLeast.
	Every time.Duration
	// WindowBytes and Window bound what was read and is not finished.
	WindowBytes, Window int
}

// Core decides for one lane: what goes out when, what a failure means, and where the cursor is. It has no clock and
// does nothing itself: its arguments are what happened, and Next says what to do. It is used by one goroutine.
type Core struct {
	set Settings
	now time.Time

	cursor  Cursor
	known   Row // Exact: the row as the last transaction left it
	doubt   *doubt
	read    uint64
	epoch   uint64 // rises when what was read and sent before counts for nothing
	load    step   // of reading the cursor
	loads   int
	away    bool // the cursor could not be read the last time
	window  []*item
	bytes   int
	streams map[Place]*stream
	replays []*replay
	nextTry time.Time // when held places are to be looked at
	out     map[uint64]*Delivery
	sent    uint64 // the highest offset that went out

	seq    uint64 // numbers deliveries and failures
	health health
	writes writes
	scan   uint64
	turn   bool // replays and the window take turns
	counts Counts
	pace   pace
	// skipping are deliveries that are out, and that a person passes over.
	skipping []*Delivery
}

// step is how far a thing is that is done outside.
type step uint8

const (
	wanted step = iota
	asked
	have
)

// item is an event that was read.
type item struct {
	event  Event
	stream *stream
	state  state
}

type state uint8

const (
	waiting state = iota
	out
	done
)

func (it *item) offset() uint64 { return it.event.View.Offset }

// stream is what is known of a stream that has events in the window, or a hold.
type stream struct {
	place   Place
	held    bool
	items   int    // in the window
	out     int    // events that are out
	failed  uint64 // when an event of it failed alone the last time
	scanned uint64 // the scan that found an event of it that holds back the later ones
}

// Delivery is to be handed to the receiver. With Exact, Known and Next are what Ledger.Commit wants, and Events may
// be empty.
type Delivery struct {
	ID     uint64
	Events []Event
	Known  Row
	Next   []byte

	items    []*item
	replay   *replay
	failures int // how many there had been when it went out
	at       time.Time
	skipped  bool   // a person passes over it
	end      func() // has the receiver let go of it
}

// Work is what is to be done outside.
type Work struct {
	// Load: the cursor is to be read; Loaded takes it.
	Load    bool
	Deliver []*Delivery
	// End are deliveries that nobody waits for any more.
	End []*Delivery
	// Write is a cursor for the log, if not nil; Written takes what became of it.
	Write *Write
	// Streams are parts of streams to be read; Replayed takes them.
	Streams []StreamRead
	// Wake is when Next is to be called though nothing happened; zero: never.
	Wake time.Time
}

// Counts is what happened since the worker began: Attempts are deliveries that went out, Failures those that failed, the
// others are events.
type Counts struct {
	Delivered, Attempts, Failures, Parked, Skipped uint64
}

// NewCore makes one that has not read its cursor yet.
func NewCore(set Settings) *Core {
	c := &Core{set: set}
	c.health = health{size: set.Batch, width: set.Concurrency}
	c.reset(Cursor{})
	return c
}

// reset begins at a cursor: what was read, and what is out, counts for nothing.
func (c *Core) reset(at Cursor) {
	if at.Holds == nil {
		at.Holds = map[Place]Hold{}
	}
	c.cursor, c.read = at, at.Position.Offset
	c.epoch++
	c.window, c.bytes = nil, 0
	c.streams, c.replays, c.out = map[Place]*stream{}, nil, map[uint64]*Delivery{}
	c.nextTry, c.health.suspect, c.skipping = time.Time{}, nil, nil
	for p := range at.Holds {
		if p.Alone == 0 {
			c.stream(p).held = true
		}
	}
}

// Loaded takes the cursor as it is kept. history is that of the log: behind a new one, restart numbers rise, so that
// receivers take what comes for new though its revisions were there before.
func (c *Core) Loaded(now time.Time, at Cursor, row Row, history uint64) {
	c.now = now
	if c.away {
		c.away, c.health.trouble, c.health.rounds = false, false, 0
	}
	doubt := c.doubt
	if c.load, c.doubt = have, nil; row.Paused {
		c.stop("paused by an operator in the sink; resume it with `gesta subscriptions resume`")
	}
	if doubt != nil && c.known.same(&row) {
		c.settle(doubt.delivery, doubt.failure())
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

// reload reads the cursor anew: another worker may have moved it.
func (c *Core) reload() {
	c.load = wanted
	c.reset(c.cursor)
}

// LoadFailed says that the cursor could not be read.
func (c *Core) LoadFailed(now time.Time, err error) {
	c.now, c.load, c.away = now, wanted, true
	c.failedAtAll(failure(err))
}

// From is where the log is to be read from, and the epoch that Read wants with what comes.
func (c *Core) From() (at position.Position, epoch uint64, ok bool) {
	return c.cursor.Position, c.epoch, c.load == have
}

// Wants reports whether there is room for more of the log. One that has stopped wants nothing.
func (c *Core) Wants() bool {
	return c.load == have && c.health.stopped == "" && c.bytes < c.set.WindowBytes && len(c.window) < c.set.Window
}

// Read takes the next events that the subscription wants, and how far the log was read for them.
func (c *Core) Read(now time.Time, epoch uint64, events []Event, upTo position.Position) {
	if c.now = now; epoch != c.epoch {
		return
	}
	for _, e := range events {
		s := c.stream(Place{Topic: string(e.View.Topic), Key: string(e.View.Key)})
		s.items++
		c.bytes += len(e.Recorded)
		it := &item{event: e, stream: s}
		if slices.Contains(c.cursor.Ahead, e.View.Offset) {
			it.state = done
		}
		if e.Removes() {
			c.release(s.place)
		}
		c.window = append(c.window, it)
	}
	if c.read = max(c.read, upTo.Offset); upTo.History != 0 {
		c.cursor.Position.History, c.cursor.Position.Shard = upTo.History, upTo.Shard
	}
	c.lift()
}

func (c *Core) stream(p Place) *stream {
	s := c.streams[p]
	if s == nil {
		s = &stream{place: p}
		c.streams[p] = s
	}
	return s
}

// forget drops what is known of a stream that has nothing here.
func (c *Core) forget(s *stream) {
	if s.items == 0 && !s.held && s.out == 0 {
		delete(c.streams, s.place)
	}
}

// edge is the one place that says how far the cursor may go: to the lower edge of what is out, waiting or held back
// in streams that have no hold. It gives how many items of the window lie before. With sent, what is out counts as
// finished.
func (c *Core) edge(sent bool) (passed int, offset uint64) {
	for i, it := range c.window {
		if it.state != done && !it.stream.held && (!sent || it.state != out) {
			return i, max(it.offset()-1, c.cursor.Position.Offset)
		}
	}
	return len(c.window), max(c.read, c.cursor.Position.Offset)
}

// lift moves the position, and forgets what lies before.
func (c *Core) lift() {
	n, offset := c.edge(false)
	for _, it := range c.window[:n] {
		it.stream.items--
		c.bytes -= len(it.event.Recorded)
		c.forget(it.stream)
	}
	clear(c.window[:n])
	c.window, c.cursor.Position.Offset = c.window[n:], offset
}

// Next says what is to be done now. It is to be called after whatever happened, and at the time that it names.
func (c *Core) Next(now time.Time) Work {
	var w Work
	c.now = now
	rests := c.health.stopped != "" || c.health.until.After(now)
	switch {
	case c.load != have && !rests:
		w.Load = c.load == wanted
		c.load = asked
	case c.load == have && !rests:
		c.widen()
		w.Streams = c.replaysDue()
		w.Deliver = c.deliver()
	}
	if c.load == have {
		w.Write = c.write()
	}
	w.End, w.Wake = c.skipping, c.wake()
	return w
}

// deliver gives all that can go out now.
func (c *Core) deliver() (all []*Delivery) {
	for c.mayDeliver() {
		if d := c.next(); d != nil {
			all = append(all, d)
		} else if !c.noneDue() {
			break
		}
	}
	return all
}

func (c *Core) mayDeliver() bool {
	switch {
	case c.set.Exact:
		return len(c.out) == 0
	case c.set.Strict:
		return len(c.out) == 0 && c.writes.settled()
	}
	return len(c.out) < c.health.width && c.writes.settled()
}

// wake is the next time at which there is something to do though nothing happens; zero: there is none.
func (c *Core) wake() (at time.Time) {
	earliest := func(t time.Time, counts bool) {
		if counts && t.After(c.now) && t.Before(farFuture) && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	earliest(c.health.until, c.health.stopped == "")
	if s := c.health.suspect; s != nil {
		earliest(s.until, true)
	}
	earliest(c.nextTry, c.load == have)
	earliest(c.writes.since.Add(writeAfter), c.writes.dirty)
	earliest(c.writes.retry, c.load == have)
	return at
}

// next makes the next delivery: of the window, or of what is replayed.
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

// send marks a delivery as out, and says what its receiver needs to know.
func (c *Core) send(d *Delivery) {
	c.seq++
	d.ID, d.at = c.seq, c.now
	c.out[d.ID] = d
	for _, it := range d.items {
		it.state = out
		it.stream.out++
		it.event.Restart = c.cursor.Restart
		it.event.Repeated = it.offset() <= c.cursor.Repeated
		if d.replay != nil {
			it.event.Late, it.event.Failures = d.replay.place.Alone != 0, c.cursor.Holds[d.replay.place].Tries
		}
		c.sent = max(c.sent, it.offset())
		d.Events = append(d.Events, it.event)
	}
	if len(d.items) > 0 {
		c.counts.Attempts++
	}
	if c.set.Exact {
		d.Known, d.Next = c.known, c.after(d)
		c.writes.begin(d.ID)
	}
}

// after is the cursor as it is when a delivery has passed.
func (c *Core) after(d *Delivery) []byte {
	next := c.cursor
	n, offset := c.edge(true)
	next.Position.Offset, next.Ahead, next.Reached = offset, c.ahead(n), c.reached(d)
	if d.replay != nil {
		next = next.clone()
		next.advance(d.replay.place, d.items[len(d.items)-1])
	}
	return next.Encode()
}

// reached is the newest event that has had its effect when a delivery has passed.
func (c *Core) reached(d *Delivery) uint64 {
	newest := c.cursor.Reached
	for _, it := range d.items {
		newest = max(newest, it.offset())
	}
	return newest
}

// ahead gives what is finished beyond the edge: of the window from n on, and of what is to be read again.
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

// Delivered takes what became of a delivery.
func (c *Core) Delivered(now time.Time, id uint64, err error) {
	c.now = now
	d := c.out[id]
	if d == nil {
		return // of an earlier epoch
	}
	delete(c.out, id)
	switch {
	case errors.Is(err, ErrMoved):
		c.reload()
	case errors.Is(err, ErrUnknown):
		c.load, c.doubt = wanted, &doubt{d, err}
	default:
		c.settle(d, err)
	}
}

// settle takes what became of a delivery, when that is known.
func (c *Core) settle(d *Delivery, err error) {
	for _, it := range d.items {
		it.stream.out--
		it.state = waiting
	}
	if c.set.Exact {
		c.writes.end(c.now, c.cursor.Position.Offset, err == nil)
	}
	if d.skipped {
		if c.endSkipped(d); err != nil {
			c.finish(d.items[0])
			return
		}
	}
	if err != nil {
		c.failed(d, failure(err))
		c.lift() // past a stream that is held from now on
		return
	}
	if c.set.Exact {
		c.known, c.cursor.Reached = Row{Counter: c.known.Counter + 1, Cursor: d.Next}, c.reached(d)
	}
	c.passed(d)
}

// passed finishes the events of a delivery.
func (c *Core) passed(d *Delivery) {
	for _, it := range d.items {
		it.state = done
		it.stream.failed = 0
		if c.health.isAt(it) {
			c.health.revision = 0
		}
	}
	if d.replay != nil {
		c.replayed(d)
	}
	if n := len(d.items); n > 0 {
		c.cursor.Reached = c.reached(d)
		c.counts.Delivered += uint64(n)
		c.pace.add(c.now, n)
		c.handled(n)
		c.healthy(d)
	}
	c.lift()
}

// handled notes events whose effects the cursor stands for. A Ledger's cursor has moved with them.
func (c *Core) handled(n int) {
	if !c.set.Exact {
		c.writes.handle(c.now, n)
	}
}
