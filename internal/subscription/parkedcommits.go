package subscription

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// With Settings.PerCommit, a commit is parked as a whole. Its single hold is on its last event, and Hold.First records
// where it starts. A replay reads that range of offsets and delivers it in one call.

// ParkedByOperator is the stored reason of an event that ParkFailing has parked.
const ParkedByOperator = "parked by an operator"

// ParkFailing moves the failing event or commit of a lane with strict order to the dead-letter queue, regardless of its
// remaining attempts.
func (c *Core) ParkFailing(now time.Time) error {
	if c.now = now; c.needsResume() {
		return errNeedsResume
	}
	it := c.blockingItem()
	switch {
	case !c.set.Strict || c.set.OnError != ParkEvent:
		return errs.New(errs.Invalid, "parking a failing event requires `order: strict` and `on_error: park_event`").With("field", "park")
	case it == nil:
		return errs.New(errs.NotFound, "no failing event to park; see `gesta subscriptions describe`")
	case it.state == inFlight:
		return errs.New(errs.Busy, "the failing event is being retried; repeat the request when that attempt has ended")
	case !c.parkSingle(it, &Failure{Reason: ParkedByOperator}):
		return errs.New(errs.Rejected, "the dead-letter queue is full; replay or skip some of its events")
	}
	c.health.resume()
	return nil
}

// ParkFailing parks whichever event is failing in the lane.
func (m *Subscriptions) ParkFailing(ctx context.Context, name string, lane uint32) error {
	return m.onFailing(ctx, name, lane, (*Core).ParkFailing)
}

// readParkedCommit reads the remaining events of a parked commit.
func (w *worker) readParkedCommit(ctx context.Context, ask StreamRead) (events []Event, err error) {
	spec := w.src.accepting(math.MaxUint64) // like any replay, it skips expired events
	spec.Stale, spec.From = true, event.Point{Kind: event.AtPosition, Position: ask.before}
	releaseReader, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return nil, err
	}
	defer releaseReader()
	before := lastRemoval(w.log)
	r, err := w.log.Read(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, nil
		}
		if err != nil {
			return nil, err
		}
		some, _, err := w.src.take(b.Events, before, func(v *eventwire.View) bool {
			return v.Offset <= ask.last && (w.src.Keep == nil || w.src.Keep(v))
		})
		if events = append(events, some...); err != nil || b.Position.Offset >= ask.last {
			return events, err
		}
	}
}
