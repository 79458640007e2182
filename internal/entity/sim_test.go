package entity

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seeds = flag.Int("seeds", 120, "number of simulations that TestSimulation runs")
	seed  = flag.Uint64("seed", 0, "run only this seed; 0 runs all")
)

// TestSimulation simulates a core with a log that loses appends, external writers, misbehaving handlers and retrying
// callers. Each event records the state on which it was decided; see world.check and world.checkResponse.
func TestSimulation(t *testing.T) {
	testkit.Slow(t, "checks many random cases")
	simulate(t, nil, "acked", "resets", "loads", "warm", "lost", "foreign", "folds", "gift", "failed loads", "failed confirmations", "carried", "carried between", "compacted", "trimmed", "overtaken", "idle", "result", "failure", string(errs.UnknownOutcome), string(errs.Unavailable), string(errs.Rejected), string(errs.Gone))
}

// TestSimulationOfCluster attaches the builds to separate nodes, whose reports to each other are delayed.
func TestSimulationOfCluster(t *testing.T) {
	testkit.Slow(t, "checks many random cases")
	simulate(t, (*simulation).enableCluster, "acked", "gift", "rerouted", "learned", "kept fields", "dropped fields",
		"exact states", ReasonNoFittingBuild, ReasonUnreadable)
}

// A failing seed can only be debugged if it takes the same steps in every run.
func TestSimulationIsDeterministic(t *testing.T) {
	testkit.Slow(t, "checks many random cases")
	for s := range uint64(*seeds / 10) {
		var draws []uint64
		for range 3 {
			w := newVariedSimulation(t, 500+s, (*simulation).enableCluster)
			w.run(1500)
			draws = append(draws, w.rand.Uint64())
		}
		if len(slices.Compact(draws)) > 1 {
			t.Errorf("the runs of seed %d differ", 500+s)
		}
	}
}

// newVariedSimulation returns a simulation with the options that its seed selects. extend may be nil.
func newVariedSimulation(t *testing.T, s uint64, extend func(*simulation)) *simulation {
	w := newSimulation(t, s)
	w.deletes, w.noRecreate, w.checks, w.builds = s%3 == 0, s%6 == 0, s%4 == 0, s%5 < 3
	w.foldsOnce, w.singleCommand, w.compacts = s%4 == 2, s%8 < 3, s%7 < 4
	if extend != nil {
		extend(w)
	}
	return w
}

// simulate runs the seeds, and asserts that they covered the named cases. extend, if not nil, adds to each simulation.
func simulate(t *testing.T, extend func(*simulation), cases ...string) {
	sum := map[string]int{}
	n := uint64(*seeds)
	if extend != nil {
		n /= 3
	}
	for s := uint64(1); s <= n; s++ {
		if *seed != 0 {
			s = *seed
		}
		ok := t.Run(fmt.Sprint(s), func(t *testing.T) {
			w := newVariedSimulation(t, s, extend)
			w.run(1500)
			for k, n := range w.counts {
				sum[k] += n
			}
			sum["acked"] += w.acked
		})
		if !ok || *seed != 0 {
			break
		}
	}
	t.Log(sum)
	for _, must := range cases {
		if sum[must] == 0 && *seed == 0 {
			t.Errorf("no simulation covered %s", must)
		}
	}
}

// run takes random steps, then stops injecting faults and runs until the system is idle.
func (w *simulation) run(steps int) {
	w.attach()
	w.applyStep()
	for range steps {
		w.step()
		w.applyStep()
		w.checkHandlers()
		if w.stateReader != nil {
			w.stateReader.step()
		}
	}
	w.noFaults = true
	w.handlers = append([]*actor(nil), w.handlers...)
	for len(w.handlers) > 0 {
		w.handlers[0].detach()
		w.applyStep()
	}
	w.attach().stateless = false
	if w.cluster != nil {
		w.healCluster()
	}
	w.applyStep()
	for range 200 {
		for _, q := range w.retry {
			w.send(q)
		}
		if w.retry = nil; w.tx != nil {
			for _, t := range w.tx.retry {
				w.transact(t)
			}
			w.tx.retry = nil
		}
		w.applyStep()
		w.settle()
		w.advance(time.Second)
		if len(w.calls) == 0 && len(w.retry) == 0 && (w.tx == nil || len(w.tx.open)+len(w.tx.retry) == 0) {
			break
		}
	}
	w.checkIdle()
}

// checkIdle asserts that every call has been answered and that all idle entities are evicted.
func (w *simulation) checkIdle() {
	w.t.Helper()
	w.settle()
	w.checkHandlers()
	if w.tx != nil {
		w.checkTransactionsIdle()
		w.advance(Lease)
		w.settle()
	}
	for _, core := range w.nodes {
		if st := core.Stats(); len(w.calls) > 0 || st.Pending != 0 || st.InFlight != 0 {
			w.t.Fatalf("%d calls have no answer; %+v", len(w.calls), st)
		}
	}
	w.advance(time.Minute)
	for len(w.handlers) > 0 {
		w.handlers[0].detach()
	}
	w.applyStep()
	for _, core := range w.nodes {
		if st := core.Stats(); !reflect.DeepEqual(st, Stats{}) || len(core.entities.kinds) != 0 || len(core.commands.byID) != 0 {
			w.t.Fatalf("left behind: %+v, %d kinds, %d ids", st, len(core.entities.kinds), len(core.commands.byID))
		}
	}
}

func (w *simulation) advance(by time.Duration) {
	w.now = w.now.Add(by)
	for _, core := range w.nodes {
		core.At(w.now)
		core.Tick()
	}
	if w.tx != nil {
		w.tx.remote.At(w.now)
		w.tx.remote.Tick()
	}
	w.applyStep()
}

// settle completes all work in flight.
func (w *simulation) settle() {
	for range 10_000 {
		switch {
		case w.stepLog():
		case w.tx != nil && len(w.tx.messages) > 0:
			w.deliverMessage()
		case w.cluster != nil && len(w.cluster.moved) > 0:
			w.routeMoved()
		default:
			busy := false
			for _, h := range w.handlers {
				busy = h.work() || busy
			}
			if w.applyStep(); !busy && len(w.loads) == 0 {
				return
			}
		}
		w.applyStep()
	}
	w.t.Fatal("the simulation does not become idle")
}

// stepLog completes the log's next piece of work, and reports whether there was any.
func (w *simulation) stepLog() bool {
	switch {
	case len(w.inFlight) > 0:
		w.commit()
	case len(w.outcomes) > 0:
		w.outcome()
	case len(w.loads) > 0:
		w.completeLoad(0)
	case len(w.confirms) > 0:
		w.completeConfirm(0)
	default:
		return false
	}
	return true
}

func (w *simulation) outcome() {
	call := w.outcomes[0]
	w.outcomes = w.outcomes[1:]
	if core, ok := call.Shard.(*Core); ok {
		core.Committed(call)
	}
}

func (w *simulation) completeLoad(i int) {
	l := w.loads[i]
	w.loads = append(w.loads[:i], w.loads[i+1:]...)
	w.load(l)
}

func (w *simulation) completeConfirm(i int) {
	q := w.confirms[i]
	w.confirms = append(w.confirms[:i], w.confirms[i+1:]...)
	w.confirm(q)
}

// step performs one random action.
func (w *simulation) step() {
	switch n := w.rand.IntN(100); {
	case n < 17 && w.tx != nil:
		w.stepTransactions()
	case n < 12 && w.cluster != nil:
		w.stepCluster()
	case n < 20:
		w.sendCommand()
	case n < 45:
		if len(w.handlers) > 0 {
			w.handlers[w.rand.IntN(len(w.handlers))].work()
		}
	case n < 60:
		if len(w.inFlight) > 0 {
			w.commit()
		}
	case n < 75:
		if len(w.outcomes) > 0 {
			w.outcome()
		}
	case n < 83:
		if len(w.loads) > 0 {
			w.completeLoad(w.rand.IntN(len(w.loads)))
		}
	case n < 91:
		if len(w.confirms) > 0 {
			w.completeConfirm(w.rand.IntN(len(w.confirms)))
		}
	case n < 92:
		key := w.key()
		w.appendExternal(key)
		for w.compacts && w.chance(60) {
			w.appendExternal(key)
		}
	case n < 93:
		if w.chance(30) {
			w.loseLeadership()
		}
	case n < 97:
		w.advance(time.Duration(w.rand.IntN(400)) * time.Millisecond)
	case n < 98:
		if w.chance(10) {
			w.advance(40 * time.Second)
		}
	default:
		w.churnHandlers()
	}
}

func (w *simulation) churnHandlers() {
	switch {
	case len(w.handlers) == 0 || len(w.handlers) < 3 && w.chance(20):
		w.attach()
	case w.chance(10):
		w.handlers[w.rand.IntN(len(w.handlers))].detach()
	case w.chance(10):
		w.handlers[w.rand.IntN(len(w.handlers))].crash()
	case w.chance(15):
		h := w.handlers[w.rand.IntN(len(w.handlers))]
		h.core.Drain(h.a, "drains")
	}
}
