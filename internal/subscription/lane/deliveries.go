package lane

import (
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Delivery is a batch of events for the sink. For a TxSink, Known and Next are the arguments of
// TxSink.Commit, and Events may be empty.
type Delivery struct {
	ID     uint64
	Events []subscription.Event
	Known  subscription.Row
	Next   []byte
	// Cancel cancels the call to the sink. The worker sets it.
	Cancel func()

	items    []*item
	replay   *replay
	failures int // the lane's failure count when the delivery was sent
	sentAt   time.Time
	retry    bool // the delivery includes a failing stream
	atomic   bool // the items are a commit that must not be split
	skipped  bool // its first event was skipped or parked while in flight
}

// indivisible reports whether the delivery has events and cannot be split, so that it fails as its first event.
func (d *Delivery) indivisible() bool { return len(d.items) == 1 || d.atomic && len(d.items) > 0 }

// deliveries tracks the calls to the sink that have not returned. It belongs to a Core, for one epoch.
type deliveries struct {
	inFlight map[uint64]*Delivery // by ID
	skipping []*Delivery          // the deliveries in flight that have skipped set
	retries  int                  // number of deliveries in flight that include a failing stream
	lastSent time.Time
}

// oldestInFlight returns the start time of the oldest in-flight delivery, or zero if there is none.
func (s *deliveries) oldestInFlight() (at time.Time) {
	for _, d := range s.inFlight {
		at = subscription.Earliest(at, d.sentAt)
	}
	return at
}

// inFlightFor returns how long an event has been in flight on its own, and whether it is.
func (s *deliveries) inFlightFor(now time.Time, it *item) (time.Duration, bool) {
	for _, d := range s.inFlight {
		if d.indivisible() && d.items[0] == it {
			return now.Sub(d.sentAt), true
		}
	}
	return 0, false
}

// skipInFlight cancels an event's delivery. The event then counts as complete regardless of the result.
func (s *deliveries) skipInFlight(it *item) {
	s.cancel(func(d *Delivery) bool { return d.indivisible() && d.items[0] == it })
}

// cancelReplay cancels the retry of a hold that has been skipped or parked. Its result is ignored, because a failure
// would undo that decision.
func (s *deliveries) cancelReplay(p subscription.HoldKey) {
	s.cancel(func(d *Delivery) bool { return d.replay != nil && d.replay.key == p })
}

// cancel asks the worker to cancel the matching deliveries.
func (s *deliveries) cancel(matches func(*Delivery) bool) {
	for _, d := range s.inFlight {
		if !d.skipped && matches(d) {
			d.skipped = true
			s.skipping = append(s.skipping, d)
		}
	}
}
