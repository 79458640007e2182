package consumer

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// In a consumer group, clients connect and share a subscription's events. The core treats each event as a separate
// delivery. The delivery is offered here and becomes an attempt when a consumer takes it. This preserves the order of
// each stream: an event that a consumer loses is redelivered before the later events of its stream.

// Attempt is one delivery of an event to at most one consumer.
type Attempt struct {
	Event *subscription.Event
	// OnDone reports the result to the core. It is called once and does not block.
	OnDone func(error)
	// Name, a unique ID, and Consumer are set when a consumer takes the event.
	Name, Consumer string

	number      uint64
	leaseExpiry time.Time // when the lease expires
	lane        *Sink
	isolated    bool      // the event must be delivered in isolation
	leasedAt    time.Time // when a consumer took the event
}

// Attempts tracks the attempts of one subscription on one node. Like lane.Core, it is a state machine without a clock
// and is not safe for concurrent use.
type Attempts struct {
	prefix      string     // prefix of attempt names, which identifies the owning node
	number      uint64     // number of the last attempt
	Queued      []*Attempt // offered but not yet taken, in order
	inFlight    map[string]*Attempt
	perConsumer map[string]int // number of attempts in flight per consumer
	isolation   isolation
}

// NewAttempts returns an empty set of attempts whose names begin with prefix.
func NewAttempts(prefix string) Attempts {
	return Attempts{prefix: prefix, inFlight: map[string]*Attempt{}, perConsumer: map[string]int{}, isolation: newIsolation()}
}

// Offer makes an event available to consumers.
func (a *Attempts) Offer(t *Attempt) {
	a.number++
	t.number = a.number
	a.isolation.offered(t)
	a.Queued = append(a.Queued, t)
}

// Take leases up to limit available events to a consumer until the given time.
func (a *Attempts) Take(consumer string, limit int, until time.Time) []*Attempt {
	taken := a.choose(consumer, limit)
	n := len(taken)
	name := append(make([]byte, 0, 64), a.prefix...)
	for _, t := range taken {
		t.Name, t.Consumer, t.leaseExpiry = string(strconv.AppendUint(name, t.number, 10)), consumer, until
		a.inFlight[t.Name] = t
	}
	if n > 0 {
		a.perConsumer[consumer] += n
	}
	return taken
}

// Settle ends an attempt with its consumer's verdict. It reports whether the attempt was still in flight.
func (a *Attempts) Settle(name string, verdict error) bool {
	t := a.inFlight[name]
	if t != nil {
		a.isolation.forget(t)
		a.end(t, verdict)
	}
	return t != nil
}

// end removes an attempt in flight and reports its result to the lane.
func (a *Attempts) end(t *Attempt, err error) {
	delete(a.inFlight, t.Name)
	a.isolation.ended(t)
	if a.perConsumer[t.Consumer]--; a.perConsumer[t.Consumer] == 0 {
		delete(a.perConsumer, t.Consumer)
	}
	t.OnDone(err)
}

// extend sets a new lease expiry. It reports whether the attempt was still in flight.
func (a *Attempts) extend(name string, until time.Time) bool {
	t := a.inFlight[name]
	if t != nil {
		t.leaseExpiry = until
	}
	return t != nil
}

// withdraw ends an attempt with err, whether it is queued or in flight. It does nothing if the attempt has ended.
func (a *Attempts) withdraw(t *Attempt, err error) {
	if a.inFlight[t.Name] == t {
		a.end(t, err)
		return
	}
	if i := slices.Index(a.Queued, t); i >= 0 {
		a.Queued = slices.Delete(a.Queued, i, i+1)
		a.isolation.dequeued(t)
		t.OnDone(err)
	}
}

// withdrawQueued ends with err the attempts of a lane that no consumer has taken.
func (a *Attempts) withdrawQueued(lane *Sink, err error) {
	a.Queued = slices.DeleteFunc(a.Queued, func(t *Attempt) bool {
		if t.lane == lane {
			a.isolation.dequeued(t)
			t.OnDone(err)
		}
		return t.lane == lane
	})
}

// Leave reclaims all of a consumer's events. If the consumer was lost while it held a single event, that event may have
// crashed it.
func (a *Attempts) Leave(consumer string, lost bool) {
	a.reclaim(func(t *Attempt) bool { return t.Consumer == consumer }, lost)
}

// ExpireLeases reclaims the attempts whose leases have expired. It returns the next expiry, or zero if no attempt is in
// flight.
func (a *Attempts) ExpireLeases(now time.Time) (next time.Time) {
	a.reclaim(func(t *Attempt) bool { return !t.leaseExpiry.After(now) }, true)
	for _, t := range a.inFlight {
		next = subscription.Earliest(next, t.leaseExpiry)
	}
	return next
}

// reclaim takes the selected attempts back from their consumers and fails them, so that the lanes redeliver the events.
// lost is set if the consumers vanished or timed out instead of disconnecting cleanly.
func (a *Attempts) reclaim(match func(*Attempt) bool, lost bool) {
	var back []*Attempt
	for _, t := range a.inFlight {
		if match(t) {
			back = append(back, t)
		}
	}
	slices.SortFunc(back, func(t, u *Attempt) int { return cmp.Compare(t.number, u.number) })
	alone := map[string]bool{}
	for _, t := range back {
		alone[t.Consumer] = a.perConsumer[t.Consumer] == 1
	}
	for _, t := range back {
		f := &subscription.Failure{Fault: subscription.FaultTransient, Lost: true, Message: "the consumer disconnected"}
		if lost {
			a.isolation.recordLoss(t)
		}
		if lost && alone[t.Consumer] {
			f = &subscription.Failure{Lost: true, Code: subscription.CodeNoResponse, Message: "the consumer's connection was lost, or it did not acknowledge in time"}
		}
		a.end(t, f)
	}
}
