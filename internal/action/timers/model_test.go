package timers

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// This file models a shard around the real core. Every read, write and response is a separate step. A former leader is
// not fenced, so its writes can arrive at any time.

// defect is a deliberate fault in the protocol, which the model must detect.
type defect string

const (
	firingIgnoresRevision   defect = "a firing does not expect the revision"
	copyIgnoresRevision     defect = "a copy does not expect the revision"
	trimWithoutCopy         defect = "pending timers are trimmed"
	overflowKeepsHorizon    defect = "a full queue does not lower the horizon"
	checkpointUsesClock     defect = "the checkpoint holds the current time"
	checkpointIgnoresFiring defect = "the checkpoint ignores firings in flight"
	newLeaderFollowsFromEnd defect = "a new leader follows from the end of the log"
)

// budget counts the remaining steps of each kind, which keeps the model finite.
type budget struct{ sets, cancels, rewinds, elections, checkpoints, copies, failures uint8 }

// instance holds the parameters of a model.
type instance struct {
	budget
	names  int
	dues   []int64 // the possible due times
	times  []int64 // the readings of the clock; the last is not before any due time
	limits limits
	// bothLead lets a former leader continue, instead of only finishing its writes.
	bothLead bool
	defect   defect
}

// modelEvent is an event in the timers topic. It is a set event if it has a due time.
type modelEvent struct {
	name  int
	timer int // identifies the timer, also in its copies
	due   int64
}

// modelLeader is a worker and its I/O in progress.
type modelLeader struct {
	core       core
	deposed    bool
	loadedUpTo uint64
	checked    int     // how many timers of the batch have been checked
	commits    []entry // firings that passed the check and are in flight
	failed     []entry
	checkpoint checkpoint // in flight unless it is zero
}

// model is one state of a shard.
type model struct {
	*instance
	left       budget
	time       int // index into times
	log        []modelEvent
	trimmed    uint64 // the last trimmed offset
	copying    uint64 // the offset of the timer whose copy is in flight, or 0
	checkpoint checkpoint
	leaders    []modelLeader
	// pending is the specification: by name, the timer that must fire, or 0.
	pending   []int
	violation string
}

func newModel(in *instance) *model {
	m := &model{instance: in, left: in.budget, checkpoint: initialCheckpoint, pending: make([]int, in.names)}
	m.leaders = []modelLeader{{core: *newCore(m.checkpoint, in.limits)}}
	return m
}

func (m *model) clone() *model {
	c := *m
	c.log, c.pending, c.leaders = slices.Clone(m.log), slices.Clone(m.pending), slices.Clone(m.leaders)
	for i := range c.leaders {
		l := &c.leaders[i]
		l.core.queue, l.core.firing = slices.Clone(l.core.queue), slices.Clone(l.core.firing)
		l.commits, l.failed = slices.Clone(l.commits), slices.Clone(l.failed)
	}
	return &c
}

// key encodes everything that affects later steps.
func (m *model) key() string {
	b := make([]byte, 0, 256)
	b = append(b, m.left.sets, m.left.cancels, m.left.rewinds, m.left.elections, m.left.checkpoints, m.left.copies, m.left.failures)
	add := func(values ...int64) {
		for _, v := range values {
			b = binary.AppendVarint(b, v)
		}
	}
	addEntries := func(all ...entry) {
		add(int64(len(all)))
		for _, e := range all {
			add(e.due, int64(e.offset))
		}
	}
	add(int64(m.time), int64(m.trimmed), int64(m.copying), int64(len(m.log)))
	if m.left.elections > 0 {
		add(int64(m.checkpoint.Offset), m.checkpoint.Due, m.checkpoint.Latest)
	}
	for _, e := range m.log {
		add(int64(e.name), int64(e.timer), e.due)
	}
	for i := range m.leaders {
		l, c := &m.leaders[i], &m.leaders[i].core
		addEntries(l.commits...)
		if add(int64(l.checkpoint.Offset), l.checkpoint.Due, l.checkpoint.Latest); l.deposed {
			continue
		}
		addEntries(c.queue...)
		addEntries(c.firing...)
		addEntries(l.failed...)
		addEntries(c.horizon, c.load.from)
		add(c.load.to, int64(c.load.upTo), int64(c.offset), c.latest, int64(l.loadedUpTo), int64(l.checked))
		if c.live {
			add(-1)
		}
	}
	return string(b)
}

func (m *model) now() int64 { return m.times[m.time] }

func (m *model) end() uint64 { return uint64(len(m.log)) }

// setAt returns the entry of the retained set event at an offset.
func (m *model) setAt(offset uint64) (entry, bool) {
	due := m.log[offset-1].due
	return entry{due, offset}, due > 0 && offset > m.trimmed
}

// isPending reports whether the event at an offset is a retained set event and the newest of its stream.
func (m *model) isPending(offset uint64) bool {
	_, isSet := m.setAt(offset)
	return isSet && !slices.ContainsFunc(m.log[offset:], func(e modelEvent) bool { return e.name == m.log[offset-1].name })
}

// step is one possible transition. disruptive marks those that are not needed for progress.
type step struct {
	name       string
	disruptive bool
	do         func(*model)
}

// steps returns the transitions that are possible in this state.
func (m *model) steps() (all []step) {
	add := func(enabled bool, name string, do func(*model)) {
		if enabled {
			all = append(all, step{name, false, do})
		}
	}
	spend := func(left uint8, name string, do func(*model)) {
		if left > 0 {
			all = append(all, step{name, true, do})
		}
	}
	for name := range m.names {
		for _, due := range m.dues {
			spend(m.left.sets, "set", func(m *model) {
				m.pending[name] = int(m.left.sets)
				m.log = append(m.log, modelEvent{name, m.pending[name], due})
				m.left.sets--
			})
		}
		if !slices.ContainsFunc(m.log, func(e modelEvent) bool { return e.name == name }) {
			break // Names are interchangeable, so one unused name suffices.
		}
		spend(m.left.cancels, "cancel", func(m *model) {
			m.left.cancels--
			m.pending[name], m.log = 0, append(m.log, modelEvent{name: name})
		})
	}
	add(m.time < len(m.times)-1, "clock advances", func(m *model) { m.time++ })
	if m.time > 0 {
		spend(m.left.rewinds, "clock moves back", func(m *model) { m.left.rewinds, m.time = m.left.rewinds-1, 0 })
	}
	spend(m.left.elections, "election", (*model).elect)
	if m.trimmed < m.end() && m.copying == 0 {
		spend(m.left.copies, "retention reads", func(m *model) {
			if m.left.copies--; m.isPending(m.trimmed+1) && m.defect != trimWithoutCopy {
				m.copying = m.trimmed + 1
			} else {
				m.trimmed++
			}
		})
	}
	add(m.copying > 0, "retention copies and trims", func(m *model) {
		if m.isPending(m.copying) || m.defect == copyIgnoresRevision {
			m.log = append(m.log, m.log[m.copying-1])
		}
		m.trimmed, m.copying = m.copying, 0
	})
	for i := range m.leaders {
		on := func(do func(*model, *modelLeader)) func(*model) { return func(m *model) { do(m, &m.leaders[i]) } }
		l, c := &m.leaders[i], &m.leaders[i].core
		if len(l.commits) > 0 { // The write of a former leader may also never arrive.
			all = append(all, step{"firing commits", l.deposed, on((*model).commitFiring)})
		}
		add(l.checkpoint != checkpoint{}, "checkpoint commits", on(func(m *model, l *modelLeader) { m.checkpoint, l.checkpoint = l.checkpoint, checkpoint{} }))
		if l.deposed {
			continue
		}
		add(c.offset < m.end() || !c.live, "follow", on((*model).follow))
		probe := *c
		_, loads := probe.startLoad(m.now())
		add(loads || probe.horizon != c.horizon, "start load", on(func(m *model, l *modelLeader) { l.core.startLoad(m.now()) }))
		add(c.loading, "load", on((*model).load))
		due, queued := c.nextDue()
		add(len(c.firing) == 0 && queued && due <= m.now(), "start firing", on((*model).startFiring))
		add(l.checked < len(c.firing), "check timer", on(func(m *model, l *modelLeader) {
			if e := l.core.firing[l.checked]; m.isPending(e.offset) {
				l.commits = append(l.commits, e)
			}
			l.checked++
		}))
		add(len(c.firing) > 0 && l.checked == len(c.firing) && len(l.commits) == 0, "finish firing", on(func(_ *model, l *modelLeader) {
			l.core.finishFiring(l.failed)
			l.checked, l.failed = 0, nil
		}))
		if c.live && l.checkpoint == (checkpoint{}) && m.left.elections > 0 {
			spend(m.left.checkpoints, "start checkpoint", on((*model).startCheckpoint))
		}
		if c.loading {
			spend(m.left.failures, "load fails", on(func(m *model, l *modelLeader) {
				m.left.failures, l.loadedUpTo = m.left.failures-1, 0
				l.core.finishLoad(false)
			}))
		}
		if len(l.commits) > 0 {
			spend(m.left.failures, "firing fails", on(func(m *model, l *modelLeader) {
				m.left.failures, l.failed, l.commits = m.left.failures-1, append(l.failed, l.commits[0]), l.commits[1:]
			}))
			spend(m.left.failures, "firing commits, but its outcome is unknown", on(func(m *model, l *modelLeader) {
				m.left.failures, l.failed = m.left.failures-1, append(l.failed, l.commits[0])
				m.commitFiring(l)
			}))
		}
	}
	return all
}

func (m *model) elect() {
	m.left.elections--
	for i := range m.leaders {
		m.leaders[i].deposed = !m.bothLead || i < len(m.leaders)-1
	}
	from := m.checkpoint
	if m.defect == newLeaderFollowsFromEnd {
		from.Offset, from.Latest = m.end(), slices.Max(m.dues)
	}
	m.leaders = append(m.leaders, modelLeader{core: *newCore(from, m.limits)})
}

func (m *model) follow(l *modelLeader) {
	f := followBatch{offset: min(l.core.offset+1, m.end())}
	if f.live = f.offset == m.end(); f.offset > l.core.offset {
		if e, ok := m.setAt(f.offset); ok {
			f.sets = []entry{e}
		}
	}
	horizon := l.core.horizon
	if l.core.follow(f, m.now(), m.now()); m.defect == overflowKeepsHorizon && l.core.horizon.before(horizon) {
		l.core.horizon = horizon
	}
}

// load adds the next entry that the load wants, or finishes it.
func (m *model) load(l *modelLeader) {
	for l.loadedUpTo < m.end() {
		l.loadedUpTo++
		if e, ok := m.setAt(l.loadedUpTo); ok && l.core.load.wants(e) {
			l.core.add(e)
			return
		}
	}
	l.loadedUpTo = 0
	l.core.finishLoad(true)
}

func (m *model) startFiring(l *modelLeader) {
	for _, e := range l.core.startFiring(m.now()) {
		if m.log[e.offset-1].due > m.now() {
			m.violation = "a timer fires early"
		}
	}
}

func (m *model) commitFiring(l *modelLeader) {
	offset := l.commits[0].offset
	if l.commits = l.commits[1:]; !m.isPending(offset) && m.defect != firingIgnoresRevision {
		return
	}
	e := m.log[offset-1]
	if m.pending[e.name] != e.timer {
		m.violation = "a timer fires although it has fired or was cancelled or replaced"
	}
	m.pending[e.name], m.log = 0, append(m.log, modelEvent{name: e.name})
}

func (m *model) startCheckpoint(l *modelLeader) {
	m.left.checkpoints--
	c := l.core
	if m.defect == checkpointIgnoresFiring {
		c.firing = nil
	}
	if l.checkpoint = c.checkpoint(); m.defect == checkpointUsesClock {
		l.checkpoint.Due = m.now()
	}
}

// check returns the property that this state violates, or "". steps are its transitions.
func (m *model) check(steps []step) string {
	for i := range m.leaders {
		if c := &m.leaders[i].core; len(c.queue) > m.limits.queue || len(c.firing) > m.limits.firing {
			return "a worker exceeds its memory limits"
		}
	}
	quiescent := !slices.ContainsFunc(steps, func(s step) bool { return !s.disruptive })
	if quiescent && slices.Max(m.pending) > 0 {
		return "a timer never fires"
	}
	return m.violation
}

// explore visits every reachable state. It returns their number, and the first violation with the steps that lead to
// it. Disruptions are finite, so a cycle is a livelock.
func explore(in *instance) (states int, violation string) {
	onPath := map[string]bool{} // has every visited state
	var trace []string
	var visit func(m *model) string
	visit = func(m *model) string {
		key := m.key()
		if m.violation != "" {
			return m.violation
		}
		if cycle, visited := onPath[key]; cycle {
			return "the worker loops without progress"
		} else if visited {
			return ""
		}
		onPath[key] = true
		steps := m.steps()
		if problem := m.check(steps); problem != "" {
			return problem
		}
		for _, s := range steps {
			next := m.clone()
			s.do(next)
			trace = append(trace, s.name)
			if problem := visit(next); problem != "" {
				return problem
			}
			trace = trace[:len(trace)-1]
		}
		onPath[key] = false
		return ""
	}
	if problem := visit(newModel(in)); problem != "" {
		violation = problem + " after: " + strings.Join(trace, ", ")
	}
	return len(onPath), violation
}

// small returns an instance with a queue of one entry. At first, one due time is within the horizon and the other is
// beyond it. Both can be in the past when they are set.
func small(b budget) *instance {
	return &instance{budget: b, names: 2, dues: []int64{interval, 2 * interval}, times: []int64{1, 2 * interval}, limits: limits{queue: 1, firing: 1}}
}

func TestSimulationOfEveryInterleaving(t *testing.T) {
	twoLeaders := small(budget{sets: 2, elections: 1})
	twoLeaders.bothLead, twoLeaders.dues = true, twoLeaders.dues[1:]
	cases := []struct {
		name string
		in   *instance
	}{
		{"two timers, clock and failures", small(budget{sets: 2, rewinds: 1, failures: 1})},
		{"one timer, failover, cancellation and copy", small(budget{sets: 1, cancels: 1, elections: 1, checkpoints: 1, copies: 1})},
		{"two timers, two leaders", twoLeaders},
		{"two timers, failover", small(budget{sets: 2, elections: 1, checkpoints: 1})},
		{"two timers, cancellation and copy", small(budget{sets: 2, cancels: 1, copies: 1})},
		{"one timer, all faults", small(budget{1, 1, 1, 1, 1, 1, 1})},
	}
	for _, c := range cases[:max(testkit.Seeds(len(cases)), 2)] { // the later cases take seconds
		t.Run(c.name, func(t *testing.T) {
			states, violation := explore(c.in)
			if t.Logf("%d states", states); violation != "" {
				t.Error(violation)
			}
		})
	}
}

func TestModelDetectsBrokenProtocols(t *testing.T) {
	const lost, repeated = "a timer never fires", "a timer fires although"
	for d, c := range map[defect]struct {
		budget budget
		want   string
	}{
		firingIgnoresRevision:   {budget{sets: 1, elections: 1}, repeated},
		copyIgnoresRevision:     {budget{sets: 1, cancels: 1, copies: 1}, repeated},
		trimWithoutCopy:         {budget{sets: 1, copies: 1}, lost},
		overflowKeepsHorizon:    {budget{sets: 2}, lost},
		checkpointUsesClock:     {budget{sets: 1, elections: 1, checkpoints: 1}, lost},
		checkpointIgnoresFiring: {budget{sets: 1, elections: 1, checkpoints: 1}, lost},
		newLeaderFollowsFromEnd: {budget{sets: 1, elections: 1, checkpoints: 1}, lost},
	} {
		in := small(c.budget)
		in.defect = d
		if _, violation := explore(in); !strings.HasPrefix(violation, c.want) {
			t.Errorf("%s: the model reports %q, want %q", d, violation, c.want)
		}
	}
}

// Random runs cover instances that are too large to explore: longer queues and batches, several elections, and gaps of
// more than maxIntervals.
func TestSimulationWithRandomSteps(t *testing.T) {
	for seed := range uint64(testkit.Seeds(200)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		in := &instance{
			budget: budget{40, 8, 3, 4, 20, 30, 10}, names: 12, bothLead: rng.IntN(2) == 0,
			limits: limits{queue: 1 + rng.IntN(8), firing: 1 + rng.IntN(4)},
		}
		for at := int64(1); len(in.times) < 8; at += []int64{1, interval / 2, 3 * interval, 2 * maxIntervals * interval}[rng.IntN(4)] {
			in.times = append(in.times, at)
		}
		in.dues = []int64{0} // chosen again for each step
		if violation := simulate(newModel(in), rng); violation != "" {
			t.Fatalf("seed %d: %s", seed, violation)
		}
	}
}

// simulate takes random steps until no more are needed, and returns the first violation.
func simulate(m *model, rng *rand.Rand) string {
	const maxSteps = 1_000_000
	for n := range maxSteps {
		m.dues[0] = m.times[rng.IntN(len(m.times))]
		steps := m.steps()
		if problem := m.check(steps); problem != "" {
			return fmt.Sprintf("%s after %d steps", problem, n)
		}
		needed := slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return s.disruptive })
		if len(needed) == 0 && m.left.sets == 0 {
			return ""
		}
		if len(needed) > 0 && rng.IntN(4) > 0 {
			steps = needed
		}
		if s := steps[rng.IntN(len(steps))]; s.name != "clock advances" || rng.IntN(8) == 0 {
			s.do(m)
		}
	}
	return "the worker loops without progress"
}
