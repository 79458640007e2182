package lane

import (
	"fmt"
	"time"
)

// Blockage is an operation that has not succeeded yet, although other deliveries of the lane may have.
type Blockage struct {
	// Since is when the operation was first attempted. It is zero if nothing is blocked.
	Since time.Time
	// Cause may contain marks of package sensitive.
	Cause string
}

// Blockage returns the lane's oldest unfinished operation: a failing event, a failing checkpoint write or a call to the
// sink. Parked events are not included, because they are not retried. A requested delay counts only from its end.
func (c *Core) Blockage(now time.Time) (oldest Blockage) {
	consider := func(since time.Time, cause string) {
		if !since.IsZero() && (oldest.Since.IsZero() || since.Before(oldest.Since)) {
			oldest = Blockage{since, cause}
		}
	}
	for _, h := range c.progress.Holds {
		switch {
		case !isRetrying(h):
		case !h.Requested:
			consider(time.UnixMilli(h.Since), h.Reason)
		case h.RetryAt <= now.UnixMilli():
			consider(time.UnixMilli(h.RetryAt), h.Reason)
		}
	}
	if f := c.health.lastFailure; f != nil && !oldest.Since.IsZero() {
		oldest.Cause = f.Error()
	}
	if failing := countHolds(&c.progress.Checkpoint, isRetrying); failing > 0 {
		oldest.Cause = fmt.Sprintf("streams that fail and are being retried: %d; last error: %s", failing, oldest.Cause)
	}
	if w := c.writes; w.failures > 0 {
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

// RequestedDelay returns the last delay that the sink has requested for the whole lane, or 0 if a delivery has succeeded
// since.
func (c *Core) RequestedDelay() time.Duration {
	if h := c.health; h.lastFailure != nil && (h.sinkDown || h.attempts > 0) {
		return h.lastFailure.RetryAfter
	}
	return 0
}

// LastFailure returns the part of the last failure that quotes no event, or "" if there has been none.
func (c *Core) LastFailure() string {
	if f := c.health.lastFailure; f != nil {
		return f.StoredReason()
	}
	return ""
}
