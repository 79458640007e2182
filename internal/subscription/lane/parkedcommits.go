package lane

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// In Commits and WholeUnits, a commit is parked as a whole. Its hold is on its last event, and Hold.FirstOffset
// records where it starts. A replay reads that range of offsets and delivers it in one call.

// ParkFailing moves the failing event or commit of a lane with strict order to the dead-letter queue, regardless of its
// remaining attempts.
func (c *Core) ParkFailing(now time.Time) error {
	if c.now = now; c.needsResume() {
		return errNeedsResume
	}
	it := c.blockingItem()
	switch {
	case !c.mode.IsStrict() || c.settings.OnError != ParkEvent:
		return errs.New(errs.Invalid, "parking a failing event requires `order: strict` and `on_error: park_event`").With("field", "park")
	case it == nil:
		return errs.New(errs.NotFound, "no failing event to park; see `gesta subscriptions describe`")
	case it.state == itemInFlight:
		return errs.New(errs.Busy, "the failing event is being retried; repeat the request when that attempt has ended")
	case !c.parkSingle(it, &subscription.Failure{Reason: subscription.ParkedByOperator}):
		return errs.New(errs.Rejected, "the dead-letter queue is full; replay or skip some of its events")
	}
	c.health.resume()
	return nil
}
