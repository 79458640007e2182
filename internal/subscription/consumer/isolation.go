package consumer

import "slices"

// When a consumer is lost while it holds several events, any one of them may have crashed it. Most crashes have other
// causes and isolation is slow, so the events are first redelivered normally. An event that is lost a second time is
// redelivered to an idle consumer, which receives nothing else until it responds. The next loss then identifies the
// event, and does not count as a failed attempt for any other event.

// isolation tracks the events that must be delivered in isolation, and how many of them are available.
type isolation struct {
	losses    map[eventRef]int // how often each event has been lost since its last verdict
	available int              // how many isolated events are waiting for a consumer
	// busy contains the consumers that hold an isolated event. waiting is the consumer that is draining its other
	// events in order to take the next one.
	busy    map[string]bool
	waiting string
	// changed is set when a consumer may have become eligible for an event since the last wakeup.
	changed bool
}

// eventRef identifies an event for the lifetime of its lane's worker.
type eventRef struct {
	lane   *Sink
	offset uint64
}

// isolateAfter is the number of losses after which an event is isolated.
const isolateAfter = 2

// maxIsolated limits the size of isolation.losses. Events that are parked are never offered again, so their entries
// would otherwise accumulate.
const maxIsolated = 4 * maxInFlight

// newIsolation returns an isolation that tracks no events.
func newIsolation() isolation { return isolation{losses: map[eventRef]int{}, busy: map[string]bool{}} }

// ref returns the identity of the attempt's event, which is the same for all of its attempts.
func (t *Attempt) ref() eventRef { return eventRef{t.lane, t.Event.View.Offset} }

// offered is called when an attempt becomes available to consumers. If its event may have crashed a consumer, it marks
// the attempt as isolated and counts it.
func (a *isolation) offered(t *Attempt) {
	if t.isolated = a.losses[t.ref()] >= isolateAfter; t.isolated {
		a.available++
	}
}

// dequeued records that an attempt is no longer available.
func (a *isolation) dequeued(t *Attempt) {
	if t.isolated {
		a.available--
		a.changed = true // a consumer may have been draining in order to take it
	}
}

// recordLoss records that the attempt's consumer was lost.
func (a *isolation) recordLoss(t *Attempt) {
	if len(a.losses) >= maxIsolated {
		clear(a.losses)
	}
	a.losses[t.ref()]++
}

// forget stops isolating the attempt's event. Its consumer returned a verdict, so the event did not crash it.
func (a *isolation) forget(t *Attempt) { delete(a.losses, t.ref()) }

// ended records the end of an attempt, after which its consumer may be eligible for other events.
func (a *isolation) ended(t *Attempt) {
	a.changed = a.changed || a.busy[t.Consumer] || a.available > 0
	delete(a.busy, t.Consumer)
}

// choose removes up to limit attempts that the consumer may take from the queue, and returns them.
func (a *Attempts) choose(consumer string, limit int) (taken []*Attempt) {
	first, others := a.nextIsolated(consumer)
	var f frame
	switch {
	case first != nil && limit > 0:
		a.isolation.busy[consumer] = true
		a.isolation.dequeued(first)
		a.Queued = slices.DeleteFunc(a.Queued, func(t *Attempt) bool { return t == first })
		return []*Attempt{first}
	case !others:
		return nil
	case a.isolation.available == 0:
		n := 0
		for n < min(limit, len(a.Queued)) && f.tryAdd(a.Queued[n]) {
			n++
		}
		taken = slices.Clone(a.Queued[:n])
		clear(a.Queued[:n])
		a.Queued = a.Queued[n:]
		return taken
	}
	a.Queued = slices.DeleteFunc(a.Queued, func(t *Attempt) bool {
		consume := len(taken) < limit && !t.isolated && f.tryAdd(t)
		if consume {
			taken = append(taken, t)
		}
		return consume
	})
	return taken
}

// frameBytes limits the size of one response, unless a single event is larger. By default, gRPC clients accept messages
// of up to 4 MiB.
const frameBytes = 1 << 20

// frame is the size in bytes of a response that is being assembled.
type frame int

// tryAdd adds the size of an attempt to f, and reports whether the response is still within frameBytes. The first
// attempt always fits. Once one has not fit, no later one does.
func (f *frame) tryAdd(t *Attempt) bool {
	first := *f == 0
	*f += frame(len(t.Event.Recorded) + len(t.Event.StateData()))
	return first || *f <= frameBytes
}

// nextIsolated returns the event that the consumer must take in isolation. If there is none, it reports whether the
// consumer may take other events.
func (a *Attempts) nextIsolated(consumer string) (first *Attempt, others bool) {
	if a.isolation.busy[consumer] {
		return nil, false
	}
	switch {
	case a.isolation.available == 0:
		return nil, true
	case a.perConsumer[consumer] == 0:
		a.isolation.waiting = ""
		return a.Queued[slices.IndexFunc(a.Queued, func(t *Attempt) bool { return t.isolated })], false
	case a.perConsumer[a.isolation.waiting] == 0: // no consumer is draining, or the draining one has left
		a.isolation.waiting = consumer
	}
	return nil, a.isolation.waiting != consumer
}

// hasAvailable reports whether an event is available to the consumer.
func (a *Attempts) hasAvailable(consumer string) bool {
	first, others := a.nextIsolated(consumer)
	return first != nil || others && slices.ContainsFunc(a.Queued, func(t *Attempt) bool { return !t.isolated })
}
