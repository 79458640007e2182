package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// checkpointCopy tracks the log's copy of a TxSink checkpoint. The checkpoint itself is stored in the sink. The copy
// proves that it existed, and tells retention which events may be deleted.
type checkpointCopy struct {
	counts    lane.Counts // counters at the time of the last copy
	writtenAt time.Time
	writing   bool
}

// startWithoutRow returns the starting point of a lane whose sink has no checkpoint. If the log has a copy, the
// checkpoint was lost. The exception is a lane that has never delivered an event: its copy is the position from which
// events have been retained for it.
func (w *worker) startWithoutRow(ctx context.Context) (at subscription.Checkpoint, err error) {
	k := checkpointLog{log: w.log, key: checkpointKey(w.pipeline.Lane)}
	copied, found, err := k.load(ctx)
	if err != nil {
		return at, err
	}
	if w.pipeline.reached != nil {
		copied.Reached = max(copied.Reached, w.pipeline.reached.Load())
	}
	if found && copied.Reached == 0 {
		return copied, nil
	}
	if at, err = initialCheckpoint(ctx, w.log, &w.pipeline); err != nil {
		return at, err
	}
	const missing = "the sink has no checkpoint for this subscription, which was at %s; the database may have been replaced or restored"
	switch {
	case w.set.Mode.HasStatements() && copied.Reached > 0:
		at.Reached, at.Applied = copied.Reached, w.assumeApplied(copied.Reached)
		return at, &subscription.Failure{Fault: subscription.FaultStop, Message: fmt.Sprintf(missing, fmt.Sprintf("offset %d or later", at.Reached))}
	case found && w.pipeline.CopyCheckpoint && !w.pipeline.Refill: // a deleted SQLite file is recreated
		return at, &subscription.Failure{Fault: subscription.FaultStop, Message: fmt.Sprintf(missing+". Resuming restarts it from its configured starting point", copied.Position)}
	case found && w.pipeline.ConfirmPartialRefill:
		return at, w.checkRefill(ctx, at.Position)
	}
	err = w.checkPredecessors(ctx, &at)
	return at, err
}

// copyDue reports whether the copy is out of date. No copy is written before the sink has a checkpoint, because the
// checkpoint would then appear to be lost.
func (w *worker) copyDue() bool {
	return w.pipeline.CopyCheckpoint && w.copies.counts != w.core.Counts() && len(w.core.Row().Cursor) > 0
}

// copyCheckpointToLog writes the copy some time after a delivery, and never while the lane is idle. It returns the time
// at which to call it again.
func (w *worker) copyCheckpointToLog(ctx context.Context) time.Time {
	c := &w.copies
	if c.writing || !w.copyDue() {
		return time.Time{}
	}
	if next := c.writtenAt.Add(lane.CheckpointInterval); next.After(time.Now()) {
		return next
	}
	c.writing, c.counts = true, w.core.Counts()
	at := w.core.Checkpoint()
	w.spawn(func() {
		err := w.writeCopy(ctx, at)
		w.post(func() {
			if c.writing, c.writtenAt = false, time.Now(); err != nil {
				c.counts = lane.Counts{} // forces a retry
			}
		})
	})
	return time.Time{}
}

// finalCopy writes the copy when the worker stops. If the subscription is then paused, its status is based on this
// copy.
func (w *worker) finalCopy(ctx context.Context) {
	if !w.copyDue() && !w.copies.writing { // a write that is still in flight is about to be canceled
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shutdownTimeout)
	defer cancel()
	if err := w.writeCopy(ctx, w.core.Checkpoint()); err != nil {
		w.logger.Info("failed to write Gesta's copy of the sink's checkpoint at shutdown; the copy is slightly out of date", "error", err)
	}
}

// writeCopy writes a checkpoint to the log as the copy of the one in the sink.
func (w *worker) writeCopy(ctx context.Context, at subscription.Checkpoint) error {
	k := checkpointLog{log: w.log, key: checkpointKey(w.pipeline.Lane)}
	if _, _, err := k.load(ctx); err != nil {
		return err
	}
	return k.write(ctx, at)
}
