package subscription

import (
	"errors"
	"fmt"
	"time"
)

const (
	// writeEvents and writeAfter are when a cursor is written that has moved: whichever is first.
	writeEvents = 4096
	writeAfter  = 5 * time.Second
	// writeOffsets is how far it moves by what the subscription does not want before that is worth a write: about a
	// segment. At rest, and among the cursors of others, nothing is written.
	writeOffsets = 100_000
)

// writes says when the cursor is to be written.
type writes struct {
	pending
	since time.Time // of the first change
	at    uint64    // the position that was written
	out   uint64    // the write that is under way
	taken pending   // and what it takes with it

	failing int
	refused time.Time // the first of the writes that failed in a row, and why the last one did
	why     error
	retry   time.Time
}

// pending is what no write has taken yet.
type pending struct {
	must    bool // it is written before anything else goes out
	dirty   bool
	handled int // events
}

// Write is a cursor for the log of the shard. It holds only if nobody else has written one since.
type Write struct {
	ID     uint64
	Cursor Cursor
}

func (w *writes) changed(now time.Time) {
	if !w.dirty {
		w.dirty, w.since = true, now
	}
}

func (w *writes) handle(now time.Time, n int) {
	w.handled += n
	w.changed(now)
}

// staleAfter is how long the cursor may stay behind what was done before somebody should know.
const staleAfter = time.Minute

// stale says why the cursor has not been written for long; empty: it is not so.
func (w *writes) stale(now time.Time) string {
	if w.failing == 0 || now.Sub(w.refused) < staleAfter {
		return ""
	}
	return fmt.Sprintf("checkpoint writes have been failing since %s (%v); events delivered since then will be redelivered after a failover",
		w.refused.UTC().Format(time.RFC3339), w.why)
}

// settled reports whether everything that must be written is.
func (w *writes) settled() bool { return !w.must && !(w.out != 0 && w.taken.must) }

func (w *writes) due(now time.Time, position uint64) bool {
	return w.out == 0 && !w.retry.After(now) &&
		(w.must || w.handled >= writeEvents || w.dirty && !now.Before(w.since.Add(writeAfter)) || position-w.at >= writeOffsets)
}

func (w *writes) begin(id uint64) {
	w.out, w.taken, w.pending = id, w.pending, pending{}
}

// end takes what became of the write: one that failed leaves everything to the next.
func (w *writes) end(now time.Time, position uint64, held bool) {
	taken := w.taken
	if w.out, w.taken = 0, (pending{}); held {
		w.at = position
		return
	}
	w.must, w.handled = w.must || taken.must, w.handled+taken.handled
	if taken.dirty {
		w.dirty, w.since = true, now
	}
}

// write gives the cursor when it is to be written to the log.
func (c *Core) write() *Write {
	if c.set.Exact || !c.writes.due(c.now, c.cursor.Position.Offset) {
		return nil
	}
	c.seq++
	c.writes.begin(c.seq)
	return &Write{ID: c.seq, Cursor: c.cursor.clone()}
}

// Written takes what became of a Write: ErrMoved when somebody else has written the cursor since.
func (c *Core) Written(now time.Time, w *Write, err error) {
	if c.now = now; w.ID != c.writes.out {
		return
	}
	if c.writes.end(now, w.Cursor.Position.Offset, err == nil); err == nil {
		c.writes.failing = 0
		return
	}
	if errors.Is(err, ErrMoved) {
		c.reload()
		return
	}
	if c.writes.failing == 0 {
		c.writes.refused = now
	}
	c.writes.failing++
	c.writes.why = err
	c.writes.retry = now.Add(min(shortWait<<min(c.writes.failing, 10), maxWait))
}
