package subscription

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// lookEvery is how often a lane that does not get on looks whether its events are still in the log.
const lookEvery = time.Minute

// lookBehind stops a lane whose events went while they waited here: whoever leads next could not deliver them, and what follows them may be gone as
// well. It gives the time at which it wants to be called again.
func (w *worker) lookBehind(ctx context.Context) time.Time {
	c := w.core
	if w.looks || len(c.window) == 0 || c.load != have || c.health.stopped != "" {
		return time.Time{}
	}
	now, since := time.Now(), c.window[0].event.read
	if w.looked.After(since) {
		since = w.looked
	}
	if next := since.Add(lookEvery); next.After(now) {
		return next
	}
	w.looked, w.looks = now, true
	at, epoch := c.cursor.Position, c.epoch
	w.spawn(func() {
		err := keptFrom(ctx, w.log, &w.src.Spec, at)
		w.post(func() {
			if w.looks = false; errs.CodeOf(err) == errs.Trimmed && c.epoch == epoch && c.cursor.Position == at {
				c.Stop(missed(at.Offset, err, w.src.Ledger != nil))
			}
		})
	})
	return time.Time{}
}

// keptFrom fails with trimmed if events went from the log's beginning that are behind a position, and of the topic that a read is of.
func keptFrom(ctx context.Context, log Log, of *event.ReadSpec, at position.Position) error {
	_, err := offsetOf(ctx, log, event.ReadSpec{Scope: of.Scope, Topic: of.Topic, From: event.Point{Kind: event.AtPosition, Position: at}})
	return err
}

// missedSome begins the reason of a lane that has missed events.
const missedSome = "trimmed: undelivered events were deleted"

// missed says what a subscription has lost that was away for longer than events wait for it, and how it can go on.
func missed(after uint64, err error, table bool) *Failure {
	first := "the first retained event"
	if offset := errs.As(err).Details["first_offset"]; offset != "" {
		first = "offset " + offset
	}
	how := "`gesta subscriptions restart NAME --from start` continues with the retained events"
	if table {
		how = "`gesta subscriptions rebuild NAME` rebuilds the table from the retained events, and " + how + " and keeps the existing rows"
	}
	return &Failure{Fault: FaultStop, Words: fmt.Sprintf(
		"%s, from offset %d up to %s, because the subscription lagged for longer than its retention hold; %s", missedSome, after+1, first, how)}
}
