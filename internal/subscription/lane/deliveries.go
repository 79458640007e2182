package lane

import (
	"cmp"
	"slices"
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
	// StateVersions has the highest version of each kind's states in the delivery. The worker sets it.
	StateVersions map[string]uint32
	// HandlerVersions has the highest attached version of those kinds that have a handler. The worker sets it.
	HandlerVersions map[string]uint32
	// MinSnapshotVersions is Checkpoint.HandlerVersions when the delivery was created.
	MinSnapshotVersions map[string]uint32

	items       []*item
	replay      *replay
	failures    int       // the lane's failure count when the delivery was sent
	lastSuccess uint64    // health.lastSuccess at that time
	successAt   time.Time // health.lastSuccessAt at that time
	sentAt      time.Time
	doubt       string // why the outcome is unknown, if it is
	retry       bool   // the delivery includes a failing stream
	sample      bool   // it was selected out of log order after a timeout
	atomic      bool   // the items are a commit that must not be split
	skipped     bool   // its first event was skipped while in flight
}

// indivisible reports whether the delivery has events and cannot be split, so that it fails as its first event.
func (d *Delivery) indivisible() bool { return len(d.items) == 1 || d.atomic && len(d.items) > 0 }

// deliveries tracks the calls to the sink that have not returned. It belongs to a Core, for one epoch.
type deliveries struct {
	inFlight map[uint64]*Delivery // by ID
	skipping []*Delivery          // the deliveries in flight that have skipped set
	retries  int                  // number of deliveries in flight that include a failing stream
}

// startTimes returns the sorted start times of the deliveries in flight.
func (s *deliveries) startTimes() (all []time.Time) {
	for _, d := range s.inFlight {
		all = append(all, d.sentAt)
	}
	slices.SortFunc(all, time.Time.Compare)
	return all
}

// oldestInFlight returns the start time of the oldest in-flight delivery, or zero if there is none.
func (s *deliveries) oldestInFlight() time.Time { return cmp.Or(s.startTimes()...) }

// sendingAlone returns the delivery in flight that cannot be split and begins with an event, or nil.
func (s *deliveries) sendingAlone(it *item) *Delivery {
	for _, d := range s.inFlight {
		if d.indivisible() && d.items[0] == it {
			return d
		}
	}
	return nil
}

// cancel asks the worker to cancel a delivery whose first event has been skipped. The result of a canceled replay is
// ignored, because a failure would undo that decision.
func (s *deliveries) cancel(d *Delivery) {
	if !d.skipped {
		d.skipped, s.skipping = true, append(s.skipping, d)
	}
}
