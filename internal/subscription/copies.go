package subscription

import (
	"context"
	"time"
)

// copies is what a worker knows of its copy in the log. The cursor of a Ledger is beside the effects; the log has a
// copy, which says that there was one, and how far retention may go.
type copies struct {
	counts  Counts // as of the last copy
	at      time.Time
	writing bool
}

// withoutRow finds where a lane begins whose receiver has no cursor. Where the log has a copy of one, that was lost, unless nothing had come to the
// receiver: then the copy is the place from which events have waited for it.
func (w *worker) withoutRow(ctx context.Context) (at Cursor, err error) {
	k := logCursor{log: w.log, key: cursorKey(w.src.Lane)}
	copied, found, err := k.load(ctx)
	if err != nil || found && copied.Reached == 0 {
		return copied, err
	}
	var lost error
	if found && w.src.Copied && !w.src.Refill { // a file that is removed is made anew
		lost = &Failure{Fault: FaultStop, Words: "the sink has no checkpoint for this subscription, which was at " +
			copied.Position.String() + "; the database may have been replaced or restored. Resuming restarts it from its configured starting point"}
	}
	if at.Position, err = beginning(ctx, w.log, &w.src); err != nil {
		return at, err
	}
	return at, lost
}

// copyDue reports whether the copy is behind. There is none before the receiver has a cursor: it would look lost there.
func (w *worker) copyDue() bool {
	return w.src.Copied && w.copies.counts != w.core.counts && len(w.core.known.Cursor) > 0
}

// copyCursor writes the copy a while after something went out, and never at rest. It gives the time at which it wants
// to be called again.
func (w *worker) copyCursor(ctx context.Context) time.Time {
	c := &w.copies
	if c.writing || !w.copyDue() {
		return time.Time{}
	}
	if next := c.at.Add(writeAfter); next.After(time.Now()) {
		return next
	}
	c.writing, c.counts = true, w.core.counts
	at := w.core.cursor.clone()
	w.spawn(func() {
		err := w.writeCopy(ctx, at)
		w.post(func() {
			if c.writing, c.at = false, time.Now(); err != nil {
				c.counts = Counts{} // again
			}
		})
	})
	return time.Time{}
}

// lastCopy writes it at the worker's end: the place of a subscription that is paused afterwards is known by it.
func (w *worker) lastCopy(ctx context.Context) {
	if !w.copyDue() && !w.copies.writing { // a write that is still in flight is about to be cancelled
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastWait)
	defer cancel()
	if err := w.writeCopy(ctx, w.core.cursor.clone()); err != nil {
		w.say.Info("failed to write the checkpoint copy at shutdown; the copy is slightly out of date", "error", err)
	}
}

func (w *worker) writeCopy(ctx context.Context, at Cursor) error {
	k := logCursor{log: w.log, key: cursorKey(w.src.Lane)}
	if _, _, err := k.load(ctx); err != nil {
		return err
	}
	return k.write(ctx, at)
}

// sooner gives the earlier of two times; zero is never.
func sooner(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
