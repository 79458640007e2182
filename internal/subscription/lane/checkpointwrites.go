package lane

import (
	"errors"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// A changed checkpoint is written after writeEvents events or after WriteAfter, whichever comes first.
	writeEvents = 4096
	WriteAfter  = 5 * time.Second
	// writeOffsets is how far the position must advance over filtered events to justify a write: about one segment. An
	// idle lane therefore writes nothing, even when other lanes' checkpoints advance the log.
	writeOffsets = 100_000
)

// writeScheduler decides when the checkpoint is written.
type writeScheduler struct {
	pendingChanges
	since    time.Time      // time of the first unwritten change
	at       uint64         // the last position written
	inFlight uint64         // ID of the write in flight, or 0
	taken    pendingChanges // the changes that this write covers

	failing      int
	failingSince time.Time // time of the first consecutive failure; err is the most recent one
	err          error
	retry        time.Time
}

// pendingChanges summarizes the changes that no write covers yet.
type pendingChanges struct {
	must    bool // the checkpoint must be written before the next delivery
	dirty   bool
	handled int // number of completed events
}

// Write is a checkpoint to append to the shard's log. It succeeds only if no other worker has written one since.
type Write struct {
	ID     uint64
	Cursor subscription.Cursor
}

// changed records that the checkpoint differs from the stored one.
func (w *writeScheduler) changed(now time.Time) {
	if !w.dirty {
		w.dirty, w.since = true, now
	}
}

// addCompleted records n completed events that the next write must cover.
func (w *writeScheduler) addCompleted(now time.Time, n int) {
	w.handled += n
	w.changed(now)
}

// staleAfter is how long checkpoint writes may fail before the status reports it.
const staleAfter = time.Minute

// stale returns a status message if checkpoint writes have been failing for staleAfter, and "" otherwise.
func (w *writeScheduler) stale(now time.Time) string {
	if w.failing == 0 || now.Sub(w.failingSince) < staleAfter {
		return ""
	}
	return fmt.Sprintf("checkpoint writes have been failing since %s (%v); events delivered since then will be redelivered after a failover",
		w.failingSince.UTC().Format(time.RFC3339), w.err)
}

// settled reports whether all mandatory writes have completed.
func (w *writeScheduler) settled() bool { return !w.must && !(w.inFlight != 0 && w.taken.must) }

// due reports whether a write should start now, given the checkpoint's current offset.
func (w *writeScheduler) due(now time.Time, position uint64) bool {
	return w.inFlight == 0 && !w.retry.After(now) &&
		(w.must || w.handled >= writeEvents || w.dirty && !now.Before(w.since.Add(WriteAfter)) || position-w.at >= writeOffsets)
}

// begin records the start of a write, which covers all pending changes.
func (w *writeScheduler) begin(id uint64) {
	w.inFlight, w.taken, w.pendingChanges = id, w.pendingChanges, pendingChanges{}
}

// end records the result of a write of the given offset. The changes of a failed write become pending again.
func (w *writeScheduler) end(now time.Time, position uint64, stored bool) {
	taken := w.taken
	if w.inFlight, w.taken = 0, (pendingChanges{}); stored {
		w.at = position
		return
	}
	w.must, w.handled = w.must || taken.must, w.handled+taken.handled
	if taken.dirty {
		w.dirty, w.since = true, now
	}
}

// makeFinal is called when an event is skipped or parked. With Settings.Commands, it makes the next checkpoint write
// mandatory, because the command would otherwise be decided again after a crash.
func (c *Core) makeFinal() { c.writes.must = c.writes.must || c.set.Commands }

// write returns the checkpoint if a write to the log is due, and nil otherwise.
func (c *Core) write() *Write {
	if c.set.Exact || !c.writes.due(c.now, c.cursor.Position.Offset) {
		return nil
	}
	c.seq++
	c.writes.begin(c.seq)
	return &Write{ID: c.seq, Cursor: c.cursor.Clone()}
}

// Written records the result of a Write. err is ErrMoved if another worker has written the checkpoint.
func (c *Core) Written(now time.Time, w *Write, err error) {
	if c.now = now; w.ID != c.writes.inFlight {
		return
	}
	if c.writes.end(now, w.Cursor.Position.Offset, err == nil); err == nil {
		c.writes.failing = 0
		return
	}
	if errors.Is(err, subscription.ErrMoved) {
		c.Reload()
		return
	}
	if c.writes.failing == 0 {
		c.writes.failingSince = now
	}
	c.writes.failing++
	c.writes.err = err
	c.writes.retry = now.Add(min(ShortWait<<min(c.writes.failing, 10), MaxWait))
}
