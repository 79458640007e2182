package subscription

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// In a consumer group, clients connect and share a subscription's events. The core treats each event as a separate
// delivery. The delivery is offered here and becomes an attempt when a consumer takes it. This preserves the order of
// each stream: an event that a consumer loses is redelivered before the later events of its stream.

// attempt is one delivery of an event to at most one consumer.
type attempt struct {
	event *Event
	// ended reports the result to the core. It is called once and does not block.
	ended func(error)

	number   uint64
	name     string // unique ID, assigned when a consumer takes the event
	consumer string
	until    time.Time // when the lease expires
	lane     *groupSink
	isolated bool      // the event must be delivered in isolation
	since    time.Time // when a consumer took the event
}

// attempts tracks the attempts of one subscription on one node. Like Core, it is a state machine without a clock and is
// not safe for concurrent use.
type attempts struct {
	prefix      string     // prefix of attempt names, which identifies the owning node
	number      uint64     // number of the last attempt
	due         []*attempt // offered but not yet taken, in order
	inFlight    map[string]*attempt
	perConsumer map[string]int // number of attempts in flight per consumer
	isolation   isolation
}

// newAttempts returns an empty set of attempts whose names begin with prefix.
func newAttempts(prefix string) attempts {
	return attempts{prefix: prefix, inFlight: map[string]*attempt{}, perConsumer: map[string]int{}, isolation: newIsolation()}
}

// offer makes an event available to consumers.
func (a *attempts) offer(t *attempt) {
	a.number++
	t.number = a.number
	a.isolation.offered(t)
	a.due = append(a.due, t)
}

// take leases up to limit available events to a consumer until the given time.
func (a *attempts) take(consumer string, limit int, until time.Time) []*attempt {
	taken := a.choose(consumer, limit)
	n := len(taken)
	name := append(make([]byte, 0, 64), a.prefix...)
	for _, t := range taken {
		t.name, t.consumer, t.until = string(strconv.AppendUint(name, t.number, 10)), consumer, until
		a.inFlight[t.name] = t
	}
	if n > 0 {
		a.perConsumer[consumer] += n
	}
	return taken
}

// settle ends an attempt with its consumer's verdict. It reports whether the attempt was still in flight.
func (a *attempts) settle(name string, verdict error) bool {
	t := a.inFlight[name]
	if t != nil {
		a.isolation.forget(t)
		a.end(t, verdict)
	}
	return t != nil
}

// end removes an attempt in flight and reports its result to the lane.
func (a *attempts) end(t *attempt, err error) {
	delete(a.inFlight, t.name)
	a.isolation.ended(t)
	if a.perConsumer[t.consumer]--; a.perConsumer[t.consumer] == 0 {
		delete(a.perConsumer, t.consumer)
	}
	t.ended(err)
}

// extend sets a new lease expiry. It reports whether the attempt was still in flight.
func (a *attempts) extend(name string, until time.Time) bool {
	t := a.inFlight[name]
	if t != nil {
		t.until = until
	}
	return t != nil
}

// withdraw ends an attempt with err, whether it is queued or in flight. It does nothing if the attempt has ended.
func (a *attempts) withdraw(t *attempt, err error) {
	if a.inFlight[t.name] == t {
		a.end(t, err)
		return
	}
	if i := slices.Index(a.due, t); i >= 0 {
		a.due = slices.Delete(a.due, i, i+1)
		a.isolation.dequeued(t)
		t.ended(err)
	}
}

// withdrawQueued ends with err the attempts of a lane that no consumer has taken.
func (a *attempts) withdrawQueued(lane *groupSink, err error) {
	a.due = slices.DeleteFunc(a.due, func(t *attempt) bool {
		if t.lane == lane {
			a.isolation.dequeued(t)
			t.ended(err)
		}
		return t.lane == lane
	})
}

// leave reclaims all of a consumer's events. If the consumer was lost while it held a single event, that event may have
// crashed it.
func (a *attempts) leave(consumer string, lost bool) {
	a.reclaim(func(t *attempt) bool { return t.consumer == consumer }, lost)
}

// expireLeases reclaims the attempts whose leases have expired. It returns the next expiry, or zero if no attempt is in
// flight.
func (a *attempts) expireLeases(now time.Time) (next time.Time) {
	a.reclaim(func(t *attempt) bool { return !t.until.After(now) }, true)
	for _, t := range a.inFlight {
		next = earliest(next, t.until)
	}
	return next
}

// reclaim takes the selected attempts back from their consumers and fails them, so that the lanes redeliver the events.
// lost is set if the consumers vanished or timed out instead of disconnecting cleanly.
func (a *attempts) reclaim(which func(*attempt) bool, lost bool) {
	var back []*attempt
	for _, t := range a.inFlight {
		if which(t) {
			back = append(back, t)
		}
	}
	slices.SortFunc(back, func(t, u *attempt) int { return cmp.Compare(t.number, u.number) })
	alone := map[string]bool{}
	for _, t := range back {
		alone[t.consumer] = a.perConsumer[t.consumer] == 1
	}
	for _, t := range back {
		f := &Failure{Fault: FaultTransient, Lost: true, Message: "the consumer disconnected"}
		if lost {
			a.isolation.recordLoss(t)
		}
		if lost && alone[t.consumer] {
			f = &Failure{Lost: true, Code: codeNoAnswer, Message: "the consumer's connection was lost, or it did not acknowledge in time"}
		}
		a.end(t, f)
	}
}
