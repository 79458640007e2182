package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// The checkpoint of a TxSink is stored in the sink, and the log has a copy. The copy proves that it existed, and tells
// retention which events may be deleted.

// startWithoutRow returns the starting point of a lane whose sink has no checkpoint. If the log has a copy, the
// checkpoint was lost. The exception is a lane that has never delivered an event: its copy is the position from which
// events have been retained for it.
func (w *worker) startWithoutRow(ctx context.Context) (at subscription.Checkpoint, err error) {
	copied, found, err := checkpointsOf(w.log, w.pipeline.Lane).load(ctx)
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
	return w.pipeline.CopyCheckpoint && w.copied != w.core.Counts() && len(w.core.Row().Cursor) > 0
}

// copyCheckpointToLog writes the copy some time after a delivery, and never while the lane is idle. It returns the time
// at which to call it again.
func (w *worker) copyCheckpointToLog(ctx context.Context) time.Time {
	if !w.copyDue() {
		return time.Time{}
	}
	next, due := w.copying.next(lane.CheckpointInterval)
	if due {
		at := w.core.Checkpoint()
		w.copied = w.core.Counts()
		w.runJob(&w.copying, func() error { return w.writeCopy(ctx, at) }, func(err error) {
			if err != nil {
				w.copied = lane.Counts{} // forces a retry
			}
		})
	}
	return next
}

// writeCopy writes a checkpoint to the log as the copy of the one in the sink.
func (w *worker) writeCopy(ctx context.Context, at subscription.Checkpoint) error {
	return checkpointsOf(w.log, w.pipeline.Lane).replace(ctx, at)
}
