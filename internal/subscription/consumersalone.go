package subscription

import "slices"

// Of events that a consumer had together when it was lost, one may have killed it. Each of them goes to a consumer that has
// nothing else, and gets nothing else meanwhile: so the next loss says which it was, and costs no other event a try.

// alone are the events that go out so, and how many of them are due.
type alone struct {
	events map[place]bool
	due    int
	// busy are the consumers that have one of them, waiting the one that finishes what it has to take the next.
	busy    map[string]bool
	waiting string
	// changed: since somebody looked, a consumer may take what it could not take before.
	changed bool
}

// place names an event for as long as its lane has a worker.
type place struct {
	lane   *share
	offset uint64
}

// mostAlone bounds what is remembered: events that were parked since are not asked for again.
const mostAlone = 4 * mostAtOnce

func newAlone() alone { return alone{events: map[place]bool{}, busy: map[string]bool{}} }

func (t *attempt) place() place { return place{t.lane, t.event.View.Offset} }

// offered takes that an attempt is due, gone that it is not any more.
func (a *alone) offered(t *attempt) {
	if t.suspect = a.events[t.place()]; t.suspect {
		a.due++
	}
}

func (a *alone) gone(t *attempt) {
	if t.suspect {
		a.due--
	}
}

func (a *alone) add(t *attempt) {
	if len(a.events) >= mostAlone {
		clear(a.events)
	}
	a.events[t.place()] = true
}

// forget takes that a consumer has lived to give a verdict.
func (a *alone) forget(t *attempt) { delete(a.events, t.place()) }

func (a *alone) ended(t *attempt) {
	a.changed = a.changed || a.busy[t.consumer] || a.due > 0
	delete(a.busy, t.consumer)
}

// choose takes what is due for a consumer, up to a number, out of what is due.
func (a *attempts) choose(consumer string, most int) (taken []*attempt) {
	first, others := a.forOne(consumer)
	var f frame
	switch {
	case first != nil && most > 0:
		a.alone.busy[consumer] = true
		a.alone.gone(first)
		a.due = slices.DeleteFunc(a.due, func(t *attempt) bool { return t == first })
		return []*attempt{first}
	case !others:
		return nil
	case a.alone.due == 0:
		n := 0
		for n < min(most, len(a.due)) && f.fits(a.due[n]) {
			n++
		}
		taken = slices.Clone(a.due[:n])
		clear(a.due[:n])
		a.due = a.due[n:]
		return taken
	}
	a.due = slices.DeleteFunc(a.due, func(t *attempt) bool {
		take := len(taken) < most && !t.suspect && f.fits(t)
		if take {
			taken = append(taken, t)
		}
		return take
	})
	return taken
}

// frameBytes is how much a consumer gets at once, beside an event that is larger alone: clients read messages of up to 4 MiB
// unless they are told otherwise.
const frameBytes = 1 << 20

// frame is how much is in one.
type frame int

// fits adds an attempt, and reports whether there was room. One always has it.
func (f *frame) fits(t *attempt) bool {
	first := *f == 0
	*f += frame(len(t.event.Recorded) + len(t.event.StateData()))
	return first || *f <= frameBytes
}

// forOne gives the event that a consumer is to have alone, if there is one, and else whether it may have others.
func (a *attempts) forOne(consumer string) (first *attempt, others bool) {
	if a.alone.busy[consumer] {
		return nil, false
	}
	switch {
	case a.alone.due == 0:
		return nil, true
	case a.has[consumer] == 0:
		a.alone.waiting = ""
		return a.due[slices.IndexFunc(a.due, func(t *attempt) bool { return t.suspect })], false
	case a.has[a.alone.waiting] == 0: // nobody waits, or who did is gone
		a.alone.waiting = consumer
	}
	return nil, a.alone.waiting != consumer
}

// isDue reports whether there is something for a consumer.
func (a *attempts) isDue(consumer string) bool {
	first, others := a.forOne(consumer)
	return first != nil || others && slices.ContainsFunc(a.due, func(t *attempt) bool { return !t.suspect })
}
