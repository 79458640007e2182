package runner

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// checkRefill returns a FaultStop failure if retention has deleted events after the lane's configured start, so that a
// sink that has lost its data cannot be refilled completely. at is the position from which it would be refilled.
func (w *worker) checkRefill(ctx context.Context, at position.Position) error {
	at.Offset = min(at.Offset, w.pipeline.Start.Offset)
	switch err := checkRetained(ctx, w.log, &w.pipeline.Spec, at); errs.CodeOf(err) {
	case errs.Trimmed:
		const text = "the sink has lost its checkpoint, and a refill would be incomplete because retention has deleted events; " +
			"`gesta subscriptions resume %s` refills it from the retained events"
		return &subscription.Failure{Fault: subscription.FaultStop, NamesCommand: true, Message: fmt.Sprintf(text, w.set.Name)}
	case "", errs.Invalid: // the lane's reader reports an invalid position
		w.logger.Warn("the sink has lost its checkpoint; refilling it from the start")
		return nil
	default:
		return err
	}
}
