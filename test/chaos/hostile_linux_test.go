package chaos

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"
)

var (
	soak = flag.Duration("soak", 0, "how long TestSoak goes on")
	seed = flag.Uint64("seed", 0, "decides what TestSoak does; 0: drawn")
	only = flag.String("only", "", "have nothing happen but this, again and again")
	last = flag.Duration("last", 0, "how long each thing lasts in TestSoak; 0: drawn")
)

// scenario is a fault or an operation applied to a cluster under load.
type event struct {
	name string
	// do injects the fault and then removes it.
	do func(r *round, rng *rand.Rand)
	// maxDowntime is the longest allowed time without an acknowledged append, even on a busy machine. Zero means no
	// limit.
	bar time.Duration
	// maxWait is the longest that a client with all node addresses may wait for a response, or a reader for the next
	// event. Zero means no limit.
	wait time.Duration
	// noFailures requires every request of a client with all node addresses to succeed.
	spotless bool
}

// electionBound is longer than any election, and longer than a client waits for an unresponsive node.
const electing = 2 * time.Second

// faultDuration returns how long a fault lasts: the useful minimum in a regular test, and up to minutes in a soak test.
func (r *round) span() time.Duration { return max(electing, r.lasts) }

// longWait is shorter than a client's deadline, but much longer than a request should take while a quorum is available.
const longWait = 8 * time.Second

// runFor lets the workload run for d.
func pass(d time.Duration) { <-time.After(d) }

var events = []event{
	{name: "kill the leader again and again", do: func(r *round, _ *rand.Rand) { r.failover(kills) }},
	{name: "kill a follower", bar: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.killed(r.c.follower()) }},
	{name: "kill all at once", do: func(r *round, _ *rand.Rand) {
		for _, n := range r.c.nodes {
			n.signal(syscall.SIGKILL)
		}
		for _, n := range r.c.nodes {
			<-n.done
		}
		r.c.start(r.c.nodes...)
	}},
	{name: "freeze the leader", bar: 8 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) { r.frozen(r.c.leader()) }},
	{name: "freeze a follower", bar: 4 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) { r.frozen(r.c.follower()) }},
	{name: "cut the leader off", bar: 8 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.leader(), weather{cut: true}, weather{cut: true}, false)
	}},
	{name: "cut the leader off, from clients too", bar: 8 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.leader(), weather{cut: true}, weather{cut: true}, true)
	}},
	{name: "cut a follower off", bar: 4 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.follower(), weather{cut: true}, weather{cut: true}, false)
	}},
	{name: "the leader is heard but hears nothing", bar: 8 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.leader(), weather{}, weather{cut: true}, false)
	}},
	{name: "the leader hears but is not heard", bar: 8 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.leader(), weather{cut: true}, weather{}, false)
	}},
	{name: "a follower is heard but hears nothing", bar: 4 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.follower(), weather{}, weather{cut: true}, false)
	}},
	{name: "a follower hears but is not heard", bar: 4 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		r.weathered(r.c.follower(), weather{cut: true}, weather{}, false)
	}},
	{name: "the leader and one follower do not hear each other", bar: 8 * time.Second, wait: longWait, do: func(r *round, _ *rand.Rand) {
		a, b := r.c.leader(), r.c.follower()
		r.c.wire.set(a.number, b.number, weather{cut: true})
		r.c.wire.set(b.number, a.number, weather{cut: true})
		pass(r.span())
		r.c.wire.calm()
	}},
	{name: "a flapping link", bar: 8 * time.Second, do: func(r *round, rng *rand.Rand) {
		n := r.c.leader()
		for range 8 {
			r.c.wire.around(n.number, weather{cut: true}, weather{cut: true}, false)
			pass(time.Duration(50+rng.IntN(400)) * time.Millisecond)
			r.c.wire.calm()
			pass(time.Duration(50+rng.IntN(400)) * time.Millisecond)
		}
	}},
	{name: "a slow and lossy link", bar: 8 * time.Second, do: func(r *round, rng *rand.Rand) {
		bad := weather{delay: 30 * time.Millisecond, jitter: 40 * time.Millisecond, loss: 0.02}
		r.weathered(r.c.nodes[rng.IntN(3)], bad, bad, false)
	}},
	{name: "a rolling restart", spotless: true, bar: 4 * time.Second, do: func(r *round, _ *rand.Rand) {
		for _, n := range r.c.nodes {
			n.stop()
			r.until(50, n.name+" is down")
			r.c.start(n)
			r.until(50, n.name+" is back")
		}
	}},
}

func (r *round) killed(n *node) {
	n.kill()
	r.until(200, n.name+" is killed")
	r.c.start(n)
}

func (r *round) frozen(n *node) {
	n.signal(syscall.SIGSTOP)
	pass(r.span())
	n.signal(syscall.SIGCONT)
}

func (r *round) weathered(n *node, out, in weather, withClients bool) {
	r.c.wire.around(n.number, out, in, withClients)
	pass(r.span())
	r.c.wire.calm()
}

// These constants set the number of leader kills and the downtime limits. The product's targets on an idle machine are
// a median of 1 s and a maximum of 2 s over twenty kills; see docs/benchmarks.md. The limits here are higher because
// tests share the CPUs.
const (
	kills       = 3
	soakKills   = 20
	worstMedian = 3 * time.Second
	worstWorst  = 8 * time.Second
)

// failover kills the leader repeatedly and checks the resulting write downtime.
func (r *round) failover(times int) {
	if *soak > 0 {
		times = soakKills
	}
	var gaps []time.Duration
	for range times {
		n, from := r.c.leader(), time.Since(r.begun)
		n.kill()
		r.until(100, n.name+" is killed")
		gaps = append(gaps, r.longest(from, time.Since(r.begun)))
		r.c.start(n)
		r.eventually("every node has its replicas", r.whole)
	}
	slices.Sort(gaps)
	median, worst := gaps[len(gaps)/2], gaps[len(gaps)-1]
	r.told += fmt.Sprintf(" killed %d times, without an append for %v in the median and %v at worst;", times, median.Round(time.Millisecond), worst.Round(time.Millisecond))
	if median > worstMedian || worst > worstWorst {
		r.t.Errorf("lost leaders cost %v, longer than %v in the median or %v at worst", gaps, worstMedian, worstWorst)
	}
}

// runScenario runs one scenario under load and checks all guarantees. The fault lasts at least the given duration.
func (c *cluster) endure(t *testing.T, e event, rng *rand.Rand, lasts time.Duration) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("%s: what was done, since the round began:\n%s", c.world, c.story)
		}
	}()
	r := c.begin(t)
	r.lasts = lasts
	from := time.Since(r.begun)
	c.story.tell("%s", e.name)
	e.do(r, rng)
	c.story.tell("it is over")
	r.until(100, "after "+e.name)
	gap := r.longest(from, time.Since(r.begun))
	r.told = fmt.Sprintf(" without an append for %v;", gap.Round(time.Millisecond)) + r.told
	r.finish()
	r.check()
	if e.bar > 0 && gap > e.bar {
		t.Errorf("no append was acknowledged for %v, longer than %v", gap, e.bar)
	}
	if took := r.waited(); e.wait > 0 && took > e.wait {
		t.Errorf("a client waited %v, longer than %v", took, e.wait)
	}
	if e.spotless {
		r.spotless()
	}
	if t.Failed() {
		t.Logf("what did not go well, since the round began:\n%s", r.troubles())
	}
}

// eventually polls until is returns nil, and fails the test on timeout.
func (r *round) eventually(what string, is func() error) {
	r.t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	var err error
	for end := time.Now().Add(heal); time.Now().Before(end); <-tick.C {
		if err = is(); err == nil {
			return
		}
	}
	r.t.Errorf("not within %v: %s: %v", heal, what, err)
}

// checkNoFailures reports every failed or retried request of a client with all node addresses.
func (r *round) spotless() {
	for _, o := range r.patients {
		if o.outcome == open || o.outcome == refused || o.tries > 1 {
			r.t.Errorf("writer %d, from %v to %v: %s: %v", o.writer, o.invoked, o.returned, o.outcome, o.err)
		}
	}
}

// regularScenarios names the scenarios that every test run includes. The others run only in the soak test.
var brief = map[string]bool{
	"kill the leader again and again": true, "kill all at once": true, "freeze the leader": true, "freeze a follower": true,
	"cut the leader off": true, "a rolling restart": true,

	"the leader's disk hangs": true, "the leader cannot sync": true, "the leader's clock is an hour ahead": true,
	"a node joins and takes the place of the leader's": true, "the leadership is moved and a node drained": true,
}

// TestProcessAndNetworkFaults runs the most important process and network scenarios in sequence on one cluster.
func TestHostile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, world{})
	rng := rand.New(rand.NewPCG(1, 1))
	for _, e := range events {
		if brief[e.name] && !t.Run(e.name, func(t *testing.T) { c.in(t).endure(t, e, rng, 0) }) {
			return
		}
	}
	c.sound()
}

// clusterLifetime is how long the soak test uses a cluster before it creates one with another configuration.
const stay = 3 * time.Minute

// TestSoak runs random scenarios on random cluster configurations for the duration given by -soak.
func TestSoak(t *testing.T) {
	if *soak == 0 {
		t.Skip("SKIPPED: takes as long as it is told: make soak-hostile DURATION=10m")
	}
	if *seed == 0 {
		*seed = uint64(time.Now().UnixNano())
	}
	t.Logf("seed %d", *seed)
	needs(t)
	binary(t, "gesta") // build before the timer starts
	rng := rand.New(rand.NewPCG(*seed, 0))
	for end := time.Now().Add(*soak); time.Now().Before(end) && !t.Failed(); {
		w := world{faulty: rng.IntN(2) == 0, secure: rng.IntN(2) == 0, shards: 1 + 2*rng.IntN(2)}
		w.faulty = w.faulty || slices.ContainsFunc(faults, func(e event) bool { return e.name == *only })
		t.Run(w.String(), func(t *testing.T) {
			c, until := newCluster(t, w), time.Now().Add(min(stay, time.Until(end)))
			for first := true; (first || time.Now().Before(until)) && !t.Failed(); first = false {
				e, lasts := w.draw(rng)
				t.Run(e.name, func(t *testing.T) { c.in(t).endure(t, e, rng, lasts) })
			}
			if !t.Failed() {
				c.sound()
			}
		})
	}
	if t.Failed() {
		t.Logf("seed %d", *seed)
	}
}

// randomScenario returns a random scenario for this configuration, and its duration: a few seconds, or minutes in one
// case out of sixteen.
func (w world) draw(rng *rand.Rand) (event, time.Duration) {
	all := append(slices.Clone(events), changes...)
	if w.faulty {
		all = append(all, faults...)
	}
	if *only != "" {
		all = slices.DeleteFunc(all, func(e event) bool { return e.name != *only })
	}
	lasts := electing + time.Duration(rng.Int64N(int64(3*time.Second)))
	if rng.IntN(16) == 0 {
		lasts = time.Minute + time.Duration(rng.Int64N(int64(90*time.Second)))
	}
	return all[rng.IntN(len(all))], cmp.Or(*last, lasts)
}

// TestFaults runs disk faults, clock faults and membership changes.
func TestFaults(t *testing.T) {
	t.Parallel()
	c := newCluster(t, world{faulty: true, secure: true, shards: 3})
	rng := rand.New(rand.NewPCG(1, 1))
	for _, e := range append(slices.Clone(faults), changes...) {
		if brief[e.name] && !t.Run(e.name, func(t *testing.T) { c.in(t).endure(t, e, rng, 0) }) {
			return
		}
	}
	c.sound()
}

// in makes the cluster report failures to the subtest t until t ends.
func (c *cluster) in(t *testing.T) *cluster {
	before := c.t
	set := func(t *testing.T) {
		c.t = t
		for _, n := range append(c.nodes, c.spare) {
			n.t = t
		}
	}
	set(t)
	t.Cleanup(func() { set(before) })
	return c
}
