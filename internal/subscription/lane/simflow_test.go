package lane

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/subscription"
)

// maxFlowDelay is how long an event of a healthy stream may wait while other streams are in trouble.
const maxFlowDelay = 10 * time.Second

// flowSimulation runs one worker against a sink with response times. The sink accepts the streams whose key starts with
// "good", and trouble determines its response to all others.
type flowSimulation struct {
	*simulation
	worker         *simWorker
	faultyResponse func() (time.Duration, error)
	onResponse     func(simResponse) error // applies a delivery when its response is due
	responses      []simResponse           // ordered by time
	revisions      map[string]uint64
	appended       map[uint64]time.Time // the healthy events that the sink has not received
}

// simResponse is the sink's pending response to a delivery.
type simResponse struct {
	after    time.Duration
	at       time.Time
	delivery *Delivery
	err      error
}

func newFlowSimulation(w *simulation) *flowSimulation {
	f := &flowSimulation{simulation: w, revisions: map[string]uint64{}, appended: map[uint64]time.Time{}}
	w.log, w.poison, w.faultsDisabled, w.consumers = nil, nil, true, f.receive
	f.onResponse = f.apply
	w.settings.Mode.strict, w.settings.OnError, w.settings.Concurrency, w.settings.WindowEvents = false, ParkStream, 4+w.r.IntN(5), 128
	return f
}

// append adds n events to a stream.
func (f *flowSimulation) append(key string, n int) {
	for range n {
		f.revisions[key]++
		e := subscription.Event{View: eventwire.View{Topic: []byte("t"), Key: []byte(key), Offset: uint64(len(f.log)) + 1, Revision: f.revisions[key], Recorded: f.now.UnixNano()}}
		if f.log = append(f.log, e); strings.HasPrefix(key, "good") && f.reads(&e) {
			f.appended[e.View.Offset] = f.now
		}
	}
}

// appendStreams adds n events to each of several new streams.
func (f *flowSimulation) appendStreams(prefix string, streams, n int) {
	for range streams {
		f.append(fmt.Sprint(prefix, len(f.log)), n)
	}
}

// receive schedules the response to a delivery.
func (f *flowSimulation) receive(_ *simWorker, d *Delivery) {
	var err error
	elapsed := 10 * time.Millisecond
	if slices.ContainsFunc(d.Events, func(e subscription.Event) bool { return !strings.HasPrefix(string(e.View.Key), "good") }) {
		elapsed, err = f.faultyResponse()
	}
	f.schedule(simResponse{after: elapsed, delivery: d, err: err})
}

// schedule adds a pending response.
func (f *flowSimulation) schedule(r simResponse) {
	r.at = f.now.Add(r.after)
	f.responses = append(f.responses, r)
	slices.SortStableFunc(f.responses, func(a, b simResponse) int { return a.at.Compare(b.at) })
}

// apply passes a delivery to the sink, unless its response is a failure.
func (f *flowSimulation) apply(r simResponse) error {
	if r.err != nil {
		return r.err
	}
	for _, e := range r.delivery.Events {
		delete(f.appended, e.View.Offset)
	}
	if f.settings.Mode.IsTransactional() {
		return f.commit(r.delivery)
	}
	f.arrive(r.delivery)
	return nil
}

// run advances the clock by d. The core is called only after an input and at the time that it has requested.
func (f *flowSimulation) run(d time.Duration) {
	if f.worker == nil {
		f.worker = &simWorker{core: NewCore(f.settings)}
		f.work(f.worker)
	}
	for s, end := f.worker, f.now.Add(d); ; f.work(s) {
		for len(s.ops) > 0 || f.read(s) {
			if len(s.ops) > 0 {
				op := s.ops[0]
				s.ops = s.ops[1:]
				op()
				f.work(s)
			}
		}
		next := cmp.Or(s.wake, farFuture)
		if len(f.responses) > 0 {
			next = subscription.Earliest(next, f.responses[0].at)
		}
		if next.After(end) {
			f.now = end
			return
		}
		if f.now = next; len(f.responses) > 0 && f.responses[0].at.Equal(next) {
			r := f.responses[0]
			f.responses = f.responses[1:]
			s.core.Delivered(f.now, r.delivery.ID, f.onResponse(r))
		}
	}
}

// checkFlow appends healthy events at random intervals, and checks that each arrives within maxFlowDelay.
func (f *flowSimulation) checkFlow() {
	for range 6 {
		f.appendStreams("good", 1+f.r.IntN(3), 1+f.r.IntN(2))
		f.run(maxFlowDelay)
		for offset := range f.appended {
			f.t.Fatalf("event %d of a healthy stream has waited for %v; health %+v", offset, maxFlowDelay, f.worker.core.health)
		}
		f.check()
		f.run(time.Duration(f.r.IntN(20_000)) * time.Millisecond)
	}
}

// failWith makes the sink fail the troubled streams after the given time.
func (f *flowSimulation) failWith(after time.Duration, err error) {
	f.faultyResponse = func() (time.Duration, error) { return after, err }
}

// appendRun appends a run of troubled streams, which may surround healthy ones.
func (f *flowSimulation) appendRun() {
	f.appendStreams("bad", 1+f.r.IntN(40), 1)
	f.appendStreams("good", f.r.IntN(10), 1)
	f.appendStreams("bad", f.r.IntN(40), 1)
}

// TestSimulationFlow checks that healthy streams keep flowing within seconds while the sink accepts anything, and that
// the other streams are delivered completely and in order once their trouble ends.
func TestSimulationFlow(t *testing.T) {
	for name, scenario := range map[string]struct {
		transactional bool // the scenario also applies to a TxSink, which has one delivery in flight
		prepare       func(*flowSimulation)
	}{
		"busy": {false, func(f *flowSimulation) {
			f.failWith(time.Second, nil)
			f.appendStreams("busy", 1+f.r.IntN(3), 150)
		}},
		"saturated": {false, func(f *flowSimulation) {
			f.failWith(500*time.Millisecond, nil)
			f.settings.BatchEvents = 1
			for i := range 400 {
				f.append(fmt.Sprint("busy", i%(f.settings.Concurrency+1)), 1)
			}
		}},
		"no response": {false, func(f *flowSimulation) {
			f.failWith(time.Hour, nil)
			f.append("slow", 1)
			f.run(time.Second)
			f.appendStreams("good", 200, 1)
		}},
		"timeouts": {false, func(f *flowSimulation) {
			f.failWith(30*time.Second, &subscription.Failure{Message: "timeout"})
			f.settings.BatchEvents = 1
			f.appendStreams("slow", 1+f.r.IntN(f.settings.Concurrency), 2)
			f.run(35 * time.Second) // their first attempts may use up the concurrency
		}},
		"rejected": {true, func(f *flowSimulation) {
			f.failWith(10*time.Millisecond, &subscription.Failure{Fault: []subscription.Fault{subscription.FaultUnknown, subscription.FaultUnknown, subscription.FaultEvent}[f.r.IntN(3)], Code: "422"})
			f.appendRun()
		}},
		"rejected backlogs": {false, func(f *flowSimulation) {
			f.failWith(10*time.Millisecond, &subscription.Failure{Code: "422"})
			f.appendStreams("bad", 2+f.r.IntN(2), 200)
		}},
		"partial outage": {true, func(f *flowSimulation) {
			f.failWith(10*time.Millisecond, &subscription.Failure{Fault: subscription.FaultSink, Partial: true})
			f.appendRun()
			f.t.Cleanup(func() {
				if n := f.worker.core.counts.Parked; n > 0 {
					f.t.Errorf("%d streams were parked", n)
				}
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			forEachSeed(t, max(seeds()/40, 2), func(t *testing.T, seed uint64) {
				f := newFlowSimulation(newSimulation(t, seed, scenario.transactional && seed%2 == 0))
				scenario.prepare(f)
				f.checkFlow()
				f.consumers = nil
				f.settle()
			})
		})
	}
}
