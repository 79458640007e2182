package source

import (
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Core decides what the worker of one source does in one term. It is stepped: time, and what became of what it asked for, are its
// arguments; Next says what to do.
//
// What came is written in its order, with many appends under way. Each expects the revision of the cursor's stream that the one before
// leaves, so what follows a failure fails too. When all have an outcome, the log's cursor says which of them are there, and the others go
// out again. If another worker has written, the feed begins anew from what that one left.
type Core struct {
	set Settings
	me  string

	known, loading bool // the log's cursor
	revision       uint64
	changes        int // since the whole was written

	// at is the cursor with all that came. Where it has changes that no write brings yet, written is the cursor without them; else nil.
	at, written document
	moved       bool // batches without events are among the changes

	writes  []*Write // not known to be in the log, in their order
	sent    int      // how many of them were given out
	bytes   int
	unsure  bool // one of them failed
	retry   time.Time
	refused time.Duration // how long the log was waited for last
	why     error         // it takes nothing; nil: it does

	feed      feedState
	leave     bool     // the feed is to be closed
	landed    []*Write // the log has them, and the witness has not heard of it
	number    uint64   // of the newest batch of the feed that is in the log
	confirmed uint64

	again   time.Time // when the other system is tried again
	wait    time.Duration
	trouble error // why nothing comes in; nil: it does
	last    error // the newest trouble, also when it is over
	lastAt  time.Time
	resume  resume
}

// Settings are what a declaration says to the core.
type Settings struct {
	// Resync reads everything anew when something is missing and that puts it right.
	Resync bool
	// Witnessed has the core keep what landed in the log until Landed is asked.
	Witnessed bool
}

type feedState uint8

const (
	feedClosed feedState = iota
	feedOpening
	feedOpen
	feedClosing
)

// Write is a commit: the events of a batch, and what changes in the cursor.
type Write struct {
	Events []Event
	// Moved is a patch of the cursor, Whole what it then amounts to, if the commit is to carry that.
	Moved, Whole []byte
	// Expect is the revision that the cursor's stream has before.
	Expect uint64
	// Renamed: an id of the other system's own was used before for something else, so all events get new ones.
	Renamed bool
	// Built belongs to who writes it; nil: it is to be built, also anew.
	Built any
	// Marks are those of its batch. Outcome is where the log has it, if that was said.
	Marks   []Mark
	Outcome event.Outcome

	number        uint64
	size          int
	settled, done bool // it has an outcome; it is in the log
	resumes       bool
}

// Do is what is to be done now.
type Do struct {
	// Load reads the cursor from the log.
	Load bool
	// Open, if it is not nil, opens a feed there. Close closes it.
	Open  Cursor
	Close bool
	// Take: batches are wanted.
	Take bool
	// Write are commits to append in this order, without waiting for one before the next.
	Write []*Write
	// Confirm is the number of the batch up to which the log has all; 0: as before.
	Confirm uint64
	// Wake is when to ask again though nothing happens; the zero time: never.
	Wake time.Time
}

const (
	firstWait, maxWait = time.Second, time.Minute
	// maxWitnessedWait is for sources that somebody waits for with every append.
	maxWitnessedWait = 2 * time.Second
	// firstRetry and maxRetry are how long a log that is busy or full is left alone.
	firstRetry, maxRetry = 10 * time.Millisecond, time.Second
	// mostWrites and mostBytes bound what is under way: enough to keep the disk busy, and a small part of what a shard queues.
	mostWrites, mostBytes = 4096, 8 << 20
	// wholeEvery is after how many changes the cursor is written whole.
	wholeEvery = 100
)

// NewCore makes one. No other worker has the name me.
func NewCore(set Settings, me string) *Core { return &Core{set: set, me: me} }

// Next says what to do now.
func (c *Core) Next(now time.Time) (do Do) {
	if !c.known || c.unsure {
		switch {
		case c.loading || c.underWay():
		case now.Before(c.retry):
			do.Wake = c.retry
		default:
			c.loading, do.Load = true, true
		}
		return do
	}
	switch c.feed {
	case feedOpen:
		if c.leave || c.resume.wanted() {
			c.feed, do.Close = feedClosing, true
		} else {
			do.Take = len(c.writes) < mostWrites && c.bytes < mostBytes
		}
	case feedClosed:
		do.Wake = c.begin(now, &do)
	}
	if do.Write = c.writes[c.sent:len(c.writes):len(c.writes)]; len(do.Write) > 0 {
		c.sent = len(c.writes)
	}
	if c.feed == feedOpen && c.number > c.confirmed {
		c.confirmed, do.Confirm = c.number, c.number
	}
	return do
}

// begin opens the next feed when its time has come. All that the last one gave is in the log then.
func (c *Core) begin(now time.Time, do *Do) (wake time.Time) {
	switch {
	case len(c.writes) > 0:
	case c.resume.wanted():
		c.forgetMoves()
		if c.move(c.resume.patch()) == nil {
			c.put(&Write{resumes: true}, nil)
		}
	case now.Before(c.again):
		return c.again
	default:
		c.forgetMoves()
		c.feed, c.leave, c.number, c.confirmed = feedOpening, false, 0, 0
		do.Open = c.at.origins()
	}
	return wake
}

func (c *Core) underWay() bool {
	for _, w := range c.writes[:c.sent] {
		if !w.settled {
			return true
		}
	}
	return false
}

// Loaded takes the cursor as the log has it.
func (c *Core) Loaded(now time.Time, s stored, err error) {
	c.loading = false
	if err != nil {
		c.refuse(now, err)
		return
	}
	if c.unsure = false; !c.known || !c.reconcile(s.at, s.revision) {
		c.dropWrites()
		c.known, c.leave = true, true
		c.revision, c.changes = s.revision, s.changes
		c.adopt(s.at)
	}
}

// reconcile finds out which writes are in the log, and has the others written again. It reports false when another worker has written.
func (c *Core) reconcile(stored document, revision uint64) bool {
	first := c.revision - uint64(len(c.writes))
	if revision < first || revision > first && (stored.writer() != c.me || revision > c.revision) {
		return false
	}
	for i, w := range c.writes {
		if w.settled = false; uint64(i) < revision-first {
			w.settled, w.done = true, true
		}
	}
	c.sent = int(revision - first)
	c.dropDone()
	return true
}

// adopt takes a cursor of the log. The next write brings the name of this worker too.
func (c *Core) adopt(stored document) {
	c.at, c.written, c.moved = stored, nil, false
	if stored.writer() != c.me {
		c.written = stored.clone()
		_ = c.at.apply([]byte(`{"` + own + `":{"writer":"` + c.me + `"}}`))
	}
}

// forgetMoves goes back to what the log says, as a worker would that begins now.
func (c *Core) forgetMoves() {
	if c.written != nil {
		c.adopt(c.written)
	}
}

// Wrote says what became of a write.
func (c *Core) Wrote(now time.Time, w *Write, err error) {
	if w.settled = true; err == nil {
		w.done = true
		c.dropDone()
		return
	}
	if c.unsure = true; !w.amend(err) {
		c.refuse(now, err)
	}
}

// refuse leaves the log alone for a while.
func (c *Core) refuse(now time.Time, err error) {
	if c.why == nil || errs.CodeOf(err) != errs.Conflict { // what follows a failure conflicts
		c.why = err
	}
	if now.Before(c.retry) {
		return
	}
	c.refused = min(max(2*c.refused, firstRetry), maxRetry)
	c.retry = now.Add(c.refused)
}

// amend changes a commit that can never be written as it is, and reports whether it did.
func (w *Write) amend(err error) bool {
	e := errs.As(err)
	switch {
	case e.Code == errs.Conflict && e.Details["topic"] != event.Cursors:
		// The stream goes on since its deletion was decided: what was deleted is there again.
		left := without(w.Events, e.Details["topic"], e.Details["key"])
		if len(left) == len(w.Events) {
			return false // the topic takes nothing from the source
		}
		w.Events = left
	case e.Code == errs.Invalid && !w.Renamed:
		w.Renamed = true
	default:
		return false
	}
	w.Built = nil
	return true
}

func without(all []Event, topic, key string) (left []Event) {
	for i := range all {
		if e := &all[i]; e.Revision == 0 || e.Topic != topic || e.Key != key {
			left = append(left, *e)
		}
	}
	return left
}

// dropDone forgets the writes that are in the log, up to the first that is not.
func (c *Core) dropDone() {
	for len(c.writes) > 0 && c.writes[0].done {
		w := c.writes[0]
		c.writes[0] = nil
		c.writes, c.sent, c.bytes = c.writes[1:], c.sent-1, c.bytes-w.size
		c.number = max(c.number, w.number)
		if c.set.Witnessed {
			c.landed = append(c.landed, w)
		}
		c.wait, c.refused, c.why = 0, 0, nil
		if w.resumes {
			c.resume.written()
		}
	}
}

// Landed gives what has come into the log since it was asked last, in its order.
func (c *Core) Landed() (all []*Write) {
	all, c.landed = c.landed, nil
	return all
}

func (c *Core) dropWrites() { c.writes, c.sent, c.bytes = nil, 0, 0 }

// Opened says what became of a feed that was to be opened.
func (c *Core) Opened(now time.Time, err error) {
	if err != nil {
		c.feed = feedClosed
		c.fail(now, err)
		return
	}
	c.feed, c.trouble = feedOpen, nil
}

// Broke says that the feed gives nothing more.
func (c *Core) Broke(now time.Time, err error) {
	if c.feed == feedOpen && !c.leave {
		c.leave = true
		c.fail(now, err)
	}
}

// Closed says that the feed is closed.
func (c *Core) Closed() { c.feed = feedClosed }

// Got takes what came. What comes after the feed was to be closed comes again.
func (c *Core) Got(now time.Time, b Batch) {
	if c.feed != feedOpen || c.leave {
		return
	}
	write := len(b.Events) > 0 || b.Due
	if !write {
		if c.moved = true; c.written == nil {
			c.written = c.at.clone()
		}
	}
	if err := c.move(b.Moved); err != nil {
		c.Broke(now, err)
	} else if write {
		c.put(&Write{Events: b.Events, Marks: b.Marks, number: b.Number}, b.Moved)
	}
}

func (c *Core) move(patch json.RawMessage) error { return c.at.apply(patch) }

// put gives a write its place behind the others. moved is what changes in the cursor, unless there are earlier changes.
func (c *Core) put(w *Write, moved []byte) {
	if w.Moved = moved; c.written != nil {
		w.Moved, c.written, c.moved = c.written.changes(c.at).encode(), nil, false
	}
	if len(w.Moved) == 0 {
		w.Moved = []byte("{}")
	}
	if c.changes++; c.revision == 0 || c.changes >= wholeEvery {
		w.Whole, c.changes = c.at.encode(), 0
	}
	w.Expect = c.revision
	c.revision++
	w.size = len(w.Moved) + len(w.Whole) + sizeOf(w.Events)
	c.writes, c.bytes = append(c.writes, w), c.bytes+w.size
}

// Last gives what is to be written at the end of the worker: how far it came without any event.
func (c *Core) Last() []*Write {
	if c.moved && !c.unsure && c.feed == feedOpen && !c.leave {
		c.put(&Write{}, nil)
	}
	if c.unsure || c.sent == len(c.writes) {
		return nil
	}
	some := c.writes[c.sent:]
	c.sent = len(c.writes)
	return some
}

// Busy reports whether something that was given out to be written has no outcome.
func (c *Core) Busy() bool { return c.underWay() }

// InLog is the number of the feed's newest batch that the log has.
func (c *Core) InLog() uint64 { return c.number }
