package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// World is a simulated cluster in which a seed decides every step. One goroutine in a testing/synctest bubble drives
// it, and the processes run in others.
type World struct {
	*Brokers
	// Random makes all decisions. It may be used only on the World's goroutine.
	Random *rand.Rand
	// Old selects the protocol from before Kafka 4.0.
	Old bool
	// Calm disables fault injection and new activity by other producers.
	Calm bool
	// Foreign, if not nil, returns the next record of another producer and its partition.
	Foreign func() (kafka.Partition, Record)
	// Logf, if not nil, logs each step.
	Logf func(format string, args ...any)

	mu      sync.Mutex
	waiting []*call
	late    []*call // in-flight requests whose sender has given up
	foreign *Holder // another producer's open transaction
	readers []*client
	clients []*client

	processes []*Process
	running   sync.WaitGroup
}

// NewWorld returns a World with the given topics and partition counts.
func NewWorld(seed uint64, topics map[string]int32) *World {
	return &World{Brokers: NewBrokers(topics), Random: rand.New(rand.NewPCG(seed, 1))}
}

func (w *World) logf(format string, args ...any) {
	if w.Logf != nil {
		w.Logf(format, args...)
	}
}

// Process is a simulated process that uses the cluster until it is killed.
type Process struct {
	w       *World
	name    string
	dead    context.Context
	kill    context.CancelFunc
	clients int
}

// Process starts a new process.
func (w *World) Process(name string) *Process {
	p := &Process{w: w, name: name}
	p.dead, p.kill = context.WithCancel(context.Background())
	w.processes = append(w.processes, p)
	return p
}

// Go runs a function in the process. Its context is canceled when the process is killed.
func (p *Process) Go(run func(dead context.Context)) { p.w.running.Go(func() { run(p.dead) }) }

// Stop kills all processes and waits for their goroutines.
func (w *World) Stop() {
	for _, p := range w.processes {
		p.kill()
	}
	w.running.Wait()
}

// Cluster returns the process's connection to Kafka. It supports only Producers and Readers.
func (p *Process) Cluster() *kafka.Cluster { return kafka.Simulated(p.connect) }

// Kill terminates the process once it is blocked, so that the point at which it stops does not depend on goroutine
// scheduling. Requests that it has sent remain in flight. Only the World's goroutine may call it.
func (p *Process) Kill() {
	synctest.Wait()
	p.kill()
}

var (
	errNoAnswer = errors.New("no answer")
	errClosed   = errors.New("the client is closed")
)

// call is a pending request.
type call struct {
	who, what string
	ready     func() bool // nil if the request can be served immediately
	do        func() any
	answer    chan any // nil if no caller is waiting
	gone      context.Context
}

// submit queues a request and waits until the World serves it.
func submit[T any](ctx context.Context, c *client, what string, ready func() bool, do func() T) (answer T, err error) {
	gone, leave := context.WithCancel(ctx)
	defer leave()
	one := &call{who: c.name, what: what, ready: ready, do: func() any { return do() }, answer: make(chan any, 1), gone: gone}
	c.w.mu.Lock()
	c.w.waiting = append(c.w.waiting, one)
	c.w.mu.Unlock()
	select {
	case <-c.closed.Done():
		return answer, errClosed
	case <-ctx.Done():
		return answer, ctx.Err()
	case got := <-one.answer:
		if got == nil {
			return answer, errNoAnswer
		}
		return got.(T), nil
	}
}

// Then schedules an action of another simulated system, to run in an order that the seed decides.
func (w *World) Then(who, what string, do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(w.waiting, &call{who: who, what: what, do: func() any { do(); return "done" }, gone: context.Background()})
}

// Step performs one event of the simulation. If none is possible, it advances the time.
func (w *World) Step() {
	synctest.Wait()
	ready := w.ready()
	if w.Forgot() && len(ready) > 0 { // another fault now would lose the transaction's outcome permanently
		w.serve(ready[w.Random.IntN(len(ready))])
		return
	}
	switch chance := w.Random.IntN(100); {
	case chance < 15 && w.mark():
	case chance < 20 && len(w.late) > 0:
		i := w.Random.IntN(len(w.late))
		one := w.late[i]
		if w.late = slices.Delete(w.late, i, i+1); w.Random.IntN(3) > 0 {
			w.logf("%s %s takes effect, which was given up", one.who, one.what)
			one.do()
		}
	case chance < 24 && w.foreignStep():
	case chance < 25 && !w.Calm && w.expire(0):
	case chance < 27 && w.depose():
	case chance < 28 && !w.Calm:
		if w.Random.IntN(8) == 0 {
			w.restart()
		}
		w.advanceTime(20 * time.Second)
	case len(ready) > 0:
		w.serve(ready[w.Random.IntN(len(ready))])
	case w.mark(), w.expire(transactionTimeout):
	default:
		w.advanceTime(time.Second)
	}
}

// transactionTimeout matches the timeout that Producers request.
const transactionTimeout = 40 * time.Second

func (w *World) advanceTime(limit time.Duration) {
	time.Sleep(time.Duration(1 + w.Random.Int64N(int64(limit))))
}

// ready returns the requests that can be served, in an order that is independent of goroutine scheduling.
func (w *World) ready() (all []*call) {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.SortStableFunc(w.waiting, func(a, b *call) int { return cmp.Or(cmp.Compare(a.who, b.who), cmp.Compare(a.what, b.what)) })
	w.waiting = slices.DeleteFunc(w.waiting, func(one *call) bool {
		if one.gone.Err() == nil {
			return false
		}
		if one.ready == nil { // abandoned reads have no effect
			w.late = append(w.late, one)
		}
		return true
	})
	for _, one := range w.waiting {
		if one.ready == nil || one.ready() {
			all = append(all, one)
		}
	}
	return all
}

// serve responds to a request, or drops or delays it.
func (w *World) serve(one *call) {
	w.mu.Lock()
	w.waiting = slices.DeleteFunc(w.waiting, func(other *call) bool { return other == one })
	w.mu.Unlock()
	if one.answer == nil {
		w.logf("%s %s", one.who, one.what)
		one.do()
		return
	}
	chance := w.Random.IntN(40)
	switch {
	case w.Calm || w.Forgot() || chance > 2 || one.ready != nil:
		got := one.do()
		w.logf("%s %s: %v", one.who, one.what, got)
		one.answer <- got
		return
	case chance == 0:
		w.logf("%s %s gets no answer", one.who, one.what)
		w.late = append(w.late, one)
	case chance == 1:
		w.logf("%s %s takes effect and gets no answer", one.who, one.what)
		one.do()
	default:
		w.logf("%s %s is lost", one.who, one.what)
	}
	one.answer <- nil
}

// Finish ends other producers' transactions and writes all pending markers. Readers can then reach the end of each
// partition, unless a process has a transaction open.
func (w *World) Finish() {
	for w.foreign != nil {
		w.foreignStep()
	}
	w.Settle()
}

// mark writes a random pending marker, and reports whether there was one.
func (w *World) mark() bool {
	missing := w.Marks()
	if len(missing) == 0 {
		return false
	}
	m := missing[w.Random.IntN(len(missing))]
	w.logf("the transaction of %s is marked in %v", m.ID, m.In)
	w.Mark(m)
	return true
}

// restart restarts all brokers. Pending requests get no response, and Kafka 4.4 may lose unwritten markers.
func (w *World) restart() {
	w.logf("the brokers end, and begin again")
	alive := 0
	for _, p := range w.processes {
		if p.dead.Err() == nil {
			alive++
		}
	}
	for _, m := range w.Marks() {
		if !w.Old && alive == 1 && m.ID != foreignID && w.Random.IntN(2) == 0 {
			w.logf("no marker of %s will be in %v", m.ID, m.In)
			w.Forget(m)
		}
	}
	w.ready() // sorts the pending requests
	w.mu.Lock()
	defer w.mu.Unlock()
	w.late = nil
	w.waiting = slices.DeleteFunc(w.waiting, func(one *call) bool {
		if one.ready != nil || one.answer == nil {
			return false
		}
		one.answer <- nil
		return true
	})
	for _, c := range w.clients {
		c.disconnected = true
	}
}

// expire aborts a transaction that has been open for at least the given time, and reports whether there was one.
func (w *World) expire(after time.Duration) bool {
	var open []string
	for _, id := range slices.Sorted(maps.Keys(w.ids)) {
		if t := w.ids[id]; t.state == ongoing && time.Since(t.began) >= after {
			open = append(open, id)
		}
	}
	if len(open) == 0 {
		return false
	}
	id := open[w.Random.IntN(len(open))]
	w.logf("the transaction of %s has taken too long", id)
	w.Expire(id)
	return true
}

// foreignID is the transactional ID of the other producer.
const foreignID = "foreign"

// foreignStep lets another producer write a record, with or without a transaction, or end its transaction.
func (w *World) foreignStep() bool {
	switch {
	case w.foreign != nil:
		h := *w.foreign
		w.foreign = nil
		how := w.Random.IntN(2) == 0
		_, err := w.end(h, how)
		w.logf("another producer ends its transaction, commit %t: %v", how, err)
	case w.Calm || w.Foreign == nil:
		return false
	default:
		p, r := w.Foreign()
		h, err := w.Acquire(foreignID)
		if w.Random.IntN(2) == 0 || err != nil {
			w.logf("another producer writes to %v", p)
			w.Write(p, r)
			return true
		}
		if _, err := w.Produce(h, p, 0, []Record{r}); err != nil {
			panic(fmt.Sprint("another producer cannot write: ", err))
		}
		w.logf("another producer writes to %v in a transaction", p)
		w.foreign = &h
	}
	return true
}

// depose toggles whether a random reader is served by a deposed broker, which returns no new records.
func (w *World) depose() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.readers = slices.DeleteFunc(w.readers, func(c *client) bool { return c.closed.Err() != nil })
	if len(w.readers) == 0 {
		return false
	}
	c := w.readers[w.Random.IntN(len(w.readers))]
	if c.stale = !c.stale && !w.Calm; c.stale {
		w.logf("%s reads from a broker that was deposed", c.name)
	}
	return true
}
