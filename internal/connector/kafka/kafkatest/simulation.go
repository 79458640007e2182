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

// Simulation is a simulated cluster in which a seed decides every step. One goroutine in a testing/synctest bubble
// drives it, and the processes run in others.
type Simulation struct {
	*Brokers
	// Random makes all decisions. It may be used only on the Simulation's goroutine.
	Random *rand.Rand
	// LegacyProtocol selects the protocol from before Kafka 4.0.
	LegacyProtocol bool
	// FaultsDisabled disables fault injection and new activity by other producers.
	FaultsDisabled bool
	// Foreign, if not nil, returns the next record of another producer and its partition.
	Foreign func() (kafka.Partition, Record)
	// Leaderless holds the partitions that report no offsets and, during Run, lose their markers. They still accept
	// records, like a partition that loses its leader just after the write.
	Leaderless map[kafka.Partition]bool
	// Rejects holds the error with which a partition rejects records.
	Rejects map[kafka.Partition]error
	// Logf, if not nil, logs each step.
	Logf func(format string, args ...any)

	mu      sync.Mutex
	waiting []*call
	late    []*call // in-flight requests whose sender has given up
	foreign *Owner  // another producer's open transaction
	readers []*client
	clients []*client

	processes []*Process
	running   sync.WaitGroup
}

// NewSimulation returns a Simulation with the given topics and partition counts.
func NewSimulation(seed uint64, topics map[string]int32) *Simulation {
	return &Simulation{Brokers: NewBrokers(topics), Random: rand.New(rand.NewPCG(seed, 1))}
}

func (w *Simulation) logf(format string, args ...any) {
	if w.Logf != nil {
		w.Logf(format, args...)
	}
}

// Process is a simulated process that uses the cluster until it is killed.
type Process struct {
	w       *Simulation
	name    string
	dead    context.Context
	kill    context.CancelFunc
	clients int
}

// Process starts a new process.
func (w *Simulation) Process(name string) *Process {
	p := &Process{w: w, name: name}
	p.dead, p.kill = context.WithCancel(context.Background())
	w.processes = append(w.processes, p)
	return p
}

// Go runs a function in the process. Its context is canceled when the process is killed.
func (p *Process) Go(run func(dead context.Context)) { p.w.running.Go(func() { run(p.dead) }) }

// Stop kills all processes and waits for their goroutines.
func (w *Simulation) Stop() {
	for _, p := range w.processes {
		p.kill()
	}
	w.running.Wait()
}

// Cluster returns the process's connection to Kafka. It supports only Producers and Readers.
func (p *Process) Cluster() *kafka.Cluster { return kafka.Simulated(p.connect) }

// Kill terminates the process once it is blocked, so that the point at which it stops does not depend on goroutine
// scheduling. Requests that it has sent remain in flight. Only the Simulation's goroutine may call it.
func (p *Process) Kill() {
	synctest.Wait()
	p.kill()
}

var (
	errNoResponse = errors.New("no answer")
	errClosed     = errors.New("the client is closed")
)

// call is a pending request.
type call struct {
	sender, description string
	ready               func() bool // nil if the request can be served immediately
	do                  func() any
	response            chan any // nil if no caller is waiting
	ctx                 context.Context
}

// submit queues a request and waits until the Simulation serves it.
func submit[T any](ctx context.Context, c *client, description string, ready func() bool, do func() T) (resp T, err error) {
	callCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	one := &call{sender: c.name, description: description, ready: ready, do: func() any { return do() }, response: make(chan any, 1), ctx: callCtx}
	c.w.mu.Lock()
	c.w.waiting = append(c.w.waiting, one)
	c.w.mu.Unlock()
	select {
	case <-c.closed.Done():
		return resp, errClosed
	case <-ctx.Done():
		return resp, ctx.Err()
	case got := <-one.response:
		if got == nil {
			return resp, errNoResponse
		}
		return got.(T), nil
	}
}

// Schedule schedules an action of another simulated system, to run in an order that the seed decides.
func (w *Simulation) Schedule(sender, description string, do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(w.waiting, &call{sender: sender, description: description, do: func() any { do(); return "done" }, ctx: context.Background()})
}

// Step performs one event of the simulation. If none is possible, it advances the time.
func (w *Simulation) Step() {
	synctest.Wait()
	ready := w.ready()
	if w.HasLostMarker() && len(ready) > 0 { // another fault now would lose the transaction's outcome permanently
		w.serve(ready[w.Random.IntN(len(ready))])
		return
	}
	switch chance := w.Random.IntN(100); {
	case chance < 15 && w.mark():
	case chance < 20 && len(w.late) > 0:
		i := w.Random.IntN(len(w.late))
		one := w.late[i]
		if w.late = slices.Delete(w.late, i, i+1); w.Random.IntN(3) > 0 {
			w.logf("%s %s takes effect, which was given up", one.sender, one.description)
			one.do()
		}
	case chance < 24 && w.foreignStep():
	case chance < 25 && !w.FaultsDisabled && w.expire(0):
	case chance < 27 && w.depose():
	case chance < 28 && !w.FaultsDisabled:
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

// Run runs f in the process and serves its requests in order, without random faults. It is for scripted tests.
func (p *Process) Run(f func(dead context.Context)) {
	w, done := p.w, make(chan struct{})
	w.FaultsDisabled = true
	p.Go(func(dead context.Context) {
		defer close(done)
		f(dead)
	})
	for {
		synctest.Wait()
		for _, m := range w.PendingMarkers() {
			if w.Leaderless[m.Partition] {
				w.DropMarker(m)
			} else {
				w.WriteMarker(m)
			}
		}
		if ready := w.ready(); len(ready) > 0 {
			w.serve(ready[0])
			continue
		}
		select {
		case <-done:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// transactionTimeout matches the timeout that Producers request.
const transactionTimeout = 40 * time.Second

func (w *Simulation) advanceTime(limit time.Duration) {
	time.Sleep(time.Duration(1 + w.Random.Int64N(int64(limit))))
}

// ready returns the requests that can be served, in an order that is independent of goroutine scheduling.
func (w *Simulation) ready() (all []*call) {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.SortStableFunc(w.waiting, func(a, b *call) int {
		return cmp.Or(cmp.Compare(a.sender, b.sender), cmp.Compare(a.description, b.description))
	})
	w.waiting = slices.DeleteFunc(w.waiting, func(one *call) bool {
		if one.ctx.Err() == nil {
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
func (w *Simulation) serve(one *call) {
	w.mu.Lock()
	w.waiting = slices.DeleteFunc(w.waiting, func(other *call) bool { return other == one })
	w.mu.Unlock()
	if one.response == nil {
		w.logf("%s %s", one.sender, one.description)
		one.do()
		return
	}
	chance := w.Random.IntN(40)
	switch {
	case w.FaultsDisabled || w.HasLostMarker() || chance > 2 || one.ready != nil:
		got := one.do()
		w.logf("%s %s: %v", one.sender, one.description, got)
		one.response <- got
		return
	case chance == 0:
		w.logf("%s %s gets no answer", one.sender, one.description)
		w.late = append(w.late, one)
	case chance == 1:
		w.logf("%s %s takes effect and gets no answer", one.sender, one.description)
		one.do()
	default:
		w.logf("%s %s is lost", one.sender, one.description)
	}
	one.response <- nil
}

// Finish ends other producers' transactions and writes all pending markers. Readers can then reach the end of each
// partition, unless a process has a transaction open.
func (w *Simulation) Finish() {
	for w.foreign != nil {
		w.foreignStep()
	}
	w.Settle()
}

// mark writes a random pending marker, and reports whether there was one.
func (w *Simulation) mark() bool {
	missing := w.PendingMarkers()
	if len(missing) == 0 {
		return false
	}
	m := missing[w.Random.IntN(len(missing))]
	w.logf("the transaction of %s is marked in %v", m.ID, m.Partition)
	w.WriteMarker(m)
	return true
}

// restart restarts all brokers. Pending requests get no response, and Kafka 4.4 may lose unwritten markers.
func (w *Simulation) restart() {
	w.logf("the brokers end, and begin again")
	alive := 0
	for _, p := range w.processes {
		if p.dead.Err() == nil {
			alive++
		}
	}
	for _, m := range w.PendingMarkers() {
		if !w.LegacyProtocol && alive == 1 && m.ID != foreignID && w.Random.IntN(2) == 0 {
			w.logf("no marker of %s will be in %v", m.ID, m.Partition)
			w.DropMarker(m)
		}
	}
	w.ready() // sorts the pending requests
	w.mu.Lock()
	defer w.mu.Unlock()
	w.late = nil
	w.waiting = slices.DeleteFunc(w.waiting, func(one *call) bool {
		if one.ready != nil || one.response == nil {
			return false
		}
		one.response <- nil
		return true
	})
	for _, c := range w.clients {
		c.disconnected = true
	}
}

// expire aborts a transaction that has been open for at least the given time, and reports whether there was one.
func (w *Simulation) expire(after time.Duration) bool {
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
func (w *Simulation) foreignStep() bool {
	switch {
	case w.foreign != nil:
		h := *w.foreign
		w.foreign = nil
		how := w.Random.IntN(2) == 0
		_, err := w.end(h, how)
		w.logf("another producer ends its transaction, commit %t: %v", how, err)
	case w.FaultsDisabled || w.Foreign == nil:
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
func (w *Simulation) depose() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.readers = slices.DeleteFunc(w.readers, func(c *client) bool { return c.closed.Err() != nil })
	if len(w.readers) == 0 {
		return false
	}
	c := w.readers[w.Random.IntN(len(w.readers))]
	if c.stale = !c.stale && !w.FaultsDisabled; c.stale {
		w.logf("%s reads from a broker that was deposed", c.name)
	}
	return true
}
