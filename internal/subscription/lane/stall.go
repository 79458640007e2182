package lane

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Blockage is an operation that has not succeeded yet, although other deliveries of the lane may have.
type Blockage struct {
	// Since is when the operation was first attempted. It is zero if nothing is blocked.
	Since time.Time
	// Cause may contain marks of package sensitive.
	Cause string
}

// Blockage returns the lane's oldest unfinished operation: a failing event, a failing checkpoint write or a call to the
// sink. Parked events are not included, because they are not retried.
func (c *Core) Blockage() (oldest Blockage) {
	consider := func(since time.Time, cause string) {
		if !since.IsZero() && (oldest.Since.IsZero() || since.Before(oldest.Since)) {
			oldest = Blockage{since, cause}
		}
	}
	var first subscription.Hold
	failing := 0
	for _, h := range c.checkpoint.Holds {
		if h.Attempts == 0 || h.Parked() {
			continue
		}
		if failing++; failing == 1 || h.Offset < first.Offset {
			first = h
		}
	}
	if failing > 0 {
		cause := first.Reason
		if f := c.health.lastFailure; f != nil {
			cause = f.Error()
		}
		consider(time.UnixMilli(first.Since), fmt.Sprintf("streams that fail and are being retried: %d; last error: %s", failing, cause))
	}
	if w := &c.writes; w.failures > 0 {
		consider(w.failingSince, "cannot write the checkpoint: "+w.err.Error())
	}
	switch since := c.deliveries.oldestInFlight(); {
	case c.mode.Is(Consumers): // its deliveries are in flight while they wait for a slow consumer
	case c.mode.Is(Commands):
		consider(since, "the target entity does not respond")
	default:
		consider(since, "the sink does not respond")
	}
	return oldest
}
