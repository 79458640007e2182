package subscription

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Consumers are receivers that come by themselves and share a subscription. To the core each event is a delivery of its
// own; here it is offered, and becomes an attempt when a consumer takes it. So streams keep their order, and what a
// consumer loses comes again before what follows it.

// attempt is one event, at most at one consumer.
type attempt struct {
	event Event
	// ended takes the core's answer, once. It does not block.
	ended func(error)

	number   uint64
	name     string // drawn when it is taken; no other one ever has it
	consumer string
	until    time.Time // when it ends by itself
	lane     *share
	suspect  bool      // it is to go out alone
	since    time.Time // when it was taken
}

// attempts are those of a subscription on a node. Like a core it is stepped: it has no clock, and one goroutine at a time.
type attempts struct {
	prefix string // of names; it says where they are known
	number uint64
	due    []*attempt // nobody has them yet, in order
	out    map[string]*attempt
	has    map[string]int // how many a consumer has
	alone  alone
}

func newAttempts(prefix string) attempts {
	return attempts{prefix: prefix, out: map[string]*attempt{}, has: map[string]int{}, alone: newAlone()}
}

// offer lets consumers have an event.
func (a *attempts) offer(e Event, lane *share, ended func(error)) *attempt {
	a.number++
	t := &attempt{event: e, lane: lane, ended: ended, number: a.number}
	a.alone.offered(t)
	a.due = append(a.due, t)
	return t
}

// take gives a consumer events until a time, as many as are due for it and it asks for.
func (a *attempts) take(consumer string, most int, until time.Time) []*attempt {
	taken := a.choose(consumer, most)
	n := len(taken)
	for _, t := range taken {
		t.name, t.consumer, t.until = fmt.Sprintf("%s%d", a.prefix, t.number), consumer, until
		a.out[t.name] = t
	}
	if n > 0 {
		a.has[consumer] += n
	}
	return taken
}

// settle ends an attempt by its consumer's word. It reports whether that still counted.
func (a *attempts) settle(name string, verdict error) bool {
	t := a.out[name]
	if t != nil {
		a.alone.forget(t)
		a.end(t, verdict)
	}
	return t != nil
}

func (a *attempts) end(t *attempt, err error) {
	delete(a.out, t.name)
	a.alone.ended(t)
	if a.has[t.consumer]--; a.has[t.consumer] == 0 {
		delete(a.has, t.consumer)
	}
	t.ended(err)
}

// extend lets an attempt last until another time. It reports whether there was still one.
func (a *attempts) extend(name string, until time.Time) bool {
	t := a.out[name]
	if t != nil {
		t.until = until
	}
	return t != nil
}

// withdraw ends an attempt for which nobody waits any more.
func (a *attempts) withdraw(t *attempt) {
	if a.out[t.name] == t {
		a.end(t, nil)
		return
	}
	if i := slices.Index(a.due, t); i >= 0 {
		a.due = slices.Delete(a.due, i, i+1)
		a.alone.gone(t)
	}
}

// leave takes everything back from a consumer. One that is lost may have been killed by an event that it had alone.
func (a *attempts) leave(consumer string, lost bool) {
	a.takeBack(func(t *attempt) bool { return t.consumer == consumer }, lost)
}

// lapse takes back what was not settled in time, and gives the next time at which that may happen; zero: nothing is out.
func (a *attempts) lapse(now time.Time) (next time.Time) {
	a.takeBack(func(t *attempt) bool { return !t.until.After(now) }, true)
	for _, t := range a.out {
		next = sooner(next, t.until)
	}
	return next
}

func (a *attempts) takeBack(which func(*attempt) bool, lost bool) {
	var back []*attempt
	for _, t := range a.out {
		if which(t) {
			back = append(back, t)
		}
	}
	slices.SortFunc(back, func(t, u *attempt) int { return cmp.Compare(t.number, u.number) })
	alone := map[string]bool{}
	for _, t := range back {
		alone[t.consumer] = a.has[t.consumer] == 1
	}
	for _, t := range back {
		f := &Failure{Fault: FaultPassing, Lost: true, Words: "the consumer disconnected"}
		if lost && !alone[t.consumer] {
			a.alone.add(t)
		}
		if lost && alone[t.consumer] {
			f = &Failure{Lost: true, Code: "no answer", Words: "the consumer's connection was lost, or it did not acknowledge in time"}
		}
		a.end(t, f)
	}
}
