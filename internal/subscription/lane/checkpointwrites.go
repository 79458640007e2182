package lane

import (
	"errors"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// A changed checkpoint is written after checkpointEventThreshold events or after CheckpointInterval, whichever
	// comes first.
	checkpointEventThreshold = 4096
	CheckpointInterval       = 5 * time.Second
	// checkpointOffsetThreshold is how far the position must advance over filtered events to justify a write: about one
	// segment. An idle lane therefore writes nothing, even when other lanes' checkpoints advance the log.
	checkpointOffsetThreshold = 100_000
)

// writeScheduler decides when the checkpoint is written.
type writeScheduler struct {
	pendingChanges
	since           time.Time      // time of the first unwritten change
	lastOffset      uint64         // the last position written
	inFlight        uint64         // ID of the write in flight, or 0
	inFlightChanges pendingChanges // the changes that this write covers

	failures     int
	failingSince time.Time // time of the first consecutive failure; err is the most recent one
	err          error
	retryAt      time.Time
}

// pendingChanges summarizes the changes that no write covers yet.
type pendingChanges struct {
	required  bool // the checkpoint must be written before the next delivery
	dirty     bool
	completed int // number of completed events
}

// Write is a checkpoint to append to the shard's log. It succeeds only if no other worker has written one since.
type Write struct {
	ID         uint64
	Checkpoint subscription.Checkpoint
}

// changed records that the checkpoint differs from the stored one.
func (w *writeScheduler) changed(now time.Time) {
	if !w.dirty {
		w.dirty, w.since = true, now
	}
}

// staleAfter is how long checkpoint writes may fail before the status reports it.
const staleAfter = time.Minute

// stale returns a status message if checkpoint writes have been failing for staleAfter, and "" otherwise.
func (w *writeScheduler) stale(now time.Time) string {
	if w.failures == 0 || now.Sub(w.failingSince) < staleAfter {
		return ""
	}
	return fmt.Sprintf("checkpoint writes have been failing since %s (%v); events delivered since then will be redelivered after a failover",
		w.failingSince.UTC().Format(time.RFC3339), w.err)
}

// settled reports whether all mandatory writes have completed.
func (w *writeScheduler) settled() bool {
	return !w.required && !(w.inFlight != 0 && w.inFlightChanges.required)
}

// due reports whether a write should start now, given the checkpoint's current offset.
func (w *writeScheduler) due(now time.Time, position uint64) bool {
	return w.inFlight == 0 && !w.retryAt.After(now) &&
		(w.required || w.completed >= checkpointEventThreshold || w.dirty && !now.Before(w.since.Add(CheckpointInterval)) || position-w.lastOffset >= checkpointOffsetThreshold)
}

// begin records the start of a write, which covers all pending changes.
func (w *writeScheduler) begin(id uint64) {
	w.inFlight, w.inFlightChanges, w.pendingChanges = id, w.pendingChanges, pendingChanges{}
}

// end records the result of a write of the given offset. The changes of a failed write become pending again.
func (w *writeScheduler) end(now time.Time, position uint64, stored bool) {
	taken := w.inFlightChanges
	if w.inFlight, w.inFlightChanges = 0, (pendingChanges{}); stored {
		w.lastOffset = position
		return
	}
	w.required, w.completed = w.required || taken.required, w.completed+taken.completed
	if taken.dirty {
		w.dirty, w.since = true, now
	}
}

// makeFinal is called when an event is skipped or parked. In the mode Commands, it makes the next checkpoint write
// mandatory, because the command would otherwise be decided again after a crash.
func (pr *progress) makeFinal() { pr.writes.required = pr.writes.required || pr.mode.Is(Commands) }

// write returns the checkpoint if a write to the log is due, and nil otherwise.
func (pr *progress) write() *Write {
	if pr.mode.IsTransactional() || !pr.writes.due(pr.now, pr.Position.Offset) {
		return nil
	}
	pr.seq++
	pr.writes.begin(pr.seq)
	return &Write{ID: pr.seq, Checkpoint: pr.Clone()}
}

// Written records the result of a Write. err is ErrCheckpointConflict if another worker has written the checkpoint.
func (c *Core) Written(now time.Time, w *Write, err error) {
	if c.now = now; w.ID != c.writes.inFlight {
		return
	}
	if c.writes.end(now, w.Checkpoint.Position.Offset, err == nil); err == nil {
		c.writes.failures = 0
		return
	}
	if errors.Is(err, subscription.ErrCheckpointConflict) {
		c.Reload()
		return
	}
	if c.writes.failures == 0 {
		c.writes.failingSince = now
	}
	c.writes.failures++
	c.writes.err = err
	c.writes.retryAt = now.Add(backoff(TransientBackoff, c.writes.failures, MaxBackoff))
}
