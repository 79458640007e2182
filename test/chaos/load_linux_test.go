package chaos

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// The workload uses one topic on each shard and, if there are several shards, one topic partitioned across them.
const partitionedTopic = "parted"

func topicOn(shard uint32) string { return fmt.Sprint("hostile", shard) }

func (c *cluster) topics() (all []string) {
	for _, s := range c.shards {
		all = append(all, topicOn(s))
	}
	if len(c.shards) > 1 {
		all = append(all, partitionedTopic)
	}
	return all
}

const (
	writers = 9
	keys    = 5
	// writeInterval is the interval between a writer's operations: short enough to hit every phase of a fault, and long enough
	// for two cores.
	writeInterval = 4 * time.Millisecond
	// longTimeout is a writer's timeout for one attempt. One writer uses shortTimeout, to produce unknown outcomes.
	longTimeout  = 10 * time.Second
	shortTimeout = 60 * time.Millisecond
	// attempts is the maximum number of attempts, with the same event IDs, while the outcome is unknown.
	attempts = 3
)

// round is one run of the workload, during which one scenario is applied.
type round struct {
	t       *testing.T
	c       *cluster
	number  int64
	started time.Time
	first   map[uint32]uint64 // offset of the round's first event, by shard
	last    map[uint32]uint64 // offset of the round's last event, by shard
	all     *client.Client

	mu         sync.Mutex
	history    []*op
	heads      map[string]uint64 // most recently observed revision of each stream
	acks       []time.Duration   // when appends to shard 1 were acknowledged
	typicalOps []*op             // operations of writers with all addresses and the long timeout

	ackCount atomic.Int64 // len(acks)
	writing  sync.WaitGroup
	stop     chan struct{}
	watching sync.WaitGroup
	watchers []*watcher
	unwatch  context.CancelFunc
	summary  string        // the round's measurements, for the test log
	duration time.Duration // minimum duration of the fault
}

var rounds atomic.Int64

// begin starts a round with its writers and watchers.
func (c *cluster) begin(t *testing.T) *round {
	t.Helper()
	r := &round{t: t, c: c, number: rounds.Add(1), heads: map[string]uint64{}, stop: make(chan struct{})}
	r.all = c.dial(c.addrs(0)...)
	r.skip()
	r.first = r.mark("begin")
	r.started = time.Now()
	c.timeline.begin(r.started)
	for number := range writers {
		cl, wait := r.all, longTimeout
		switch {
		case number%3 == 1: // has the address of one node only
			cl = c.dial(c.nodes[number/3].addr())
		case number%3 == 2: // connects to a different node first
			cl = c.dial(c.addrs(number / 3)...)
		}
		if number == writers-2 {
			wait = shortTimeout
		}
		r.writing.Go(func() { r.write(number, cl, wait) })
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.unwatch = cancel
	t.Cleanup(cancel)
	for _, shard := range c.shards {
		for _, n := range c.nodes {
			r.watch(ctx, n.name, shard, n.addr())
		}
		r.watch(ctx, "any node", shard, c.addrs(int(shard))...)
	}
	if len(c.shards) > 1 {
		r.watch(ctx, "any node", 0, c.addrs(2)...)
	}
	r.awaitAppends(200, "before the fault")
	return r
}

// mark appends a marker event to each shard and returns the offsets.
func (r *round) mark(what string) map[uint32]uint64 {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	at := map[uint32]uint64{}
	for _, shard := range r.c.shards {
		res, err := r.all.Append(ctx, client.Append{Topic: topicOn(shard), Key: "marks", Events: []client.Event{{ID: r.id(fmt.Sprint(what, shard)), Type: "Marked"}}})
		if err != nil {
			r.t.Fatalf("mark %s: %v", what, err)
		}
		at[shard] = res.Streams[0].FirstOffset
	}
	return at
}

// skip advances the saved position in the partitioned topic to the topic's end.
func (r *round) skip() {
	r.t.Helper()
	if len(r.c.shards) < 2 {
		return
	}
	reader := r.all.Read(r.t.Context(), client.TopicScope(partitionedTopic), client.ReadOptions{From: r.c.partitionedPos})
	defer reader.Close()
	for _, err := range reader.All() {
		if err != nil {
			r.t.Fatalf("read %s: %v", partitionedTopic, err)
		}
	}
	if token := reader.Position(); token != "" {
		r.c.partitionedPos = "pos:" + token
	}
}

func (r *round) id(rest string) string { return fmt.Sprintf("r%d-%s", r.number, rest) }

// awaitAppends waits until the given number of further appends to shard 1 have been acknowledged.
func (r *round) awaitAppends(more int64, when string) {
	r.t.Helper()
	goal, tick := r.ackCount.Load()+more, time.NewTicker(time.Millisecond)
	defer tick.Stop()
	end := time.After(readyTimeout)
	for r.ackCount.Load() < goal {
		select {
		case <-tick.C:
		case <-end:
			r.t.Fatalf("%s: fewer than %d appends within %v", when, more, readyTimeout)
		}
	}
}

// isTypicalWriter reports whether a writer has all node addresses and uses the long timeout, like a real application.
func isTypicalWriter(number int) bool { return number%3 != 1 && number != writers-2 }

func (r *round) write(number int, c *client.Client, wait time.Duration) {
	rng := rand.New(rand.NewPCG(uint64(r.number), uint64(number)))
	rest := time.NewTicker(writeInterval)
	defer rest.Stop()
	for sequence := 0; ; sequence++ {
		select {
		case <-r.stop:
			return
		case <-rest.C:
		}
		o := r.randomOp(rng, number, sequence)
		o.invoked = time.Since(r.started)
		r.perform(c, o, wait)
		o.returned = time.Since(r.started)
		r.record(o)
	}
}

func (r *round) record(o *op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history = append(r.history, o)
	if isTypicalWriter(o.writer) {
		r.typicalOps = append(r.typicalOps, o)
	}
	if o.outcome == conflict || o.read && o.outcome == acked {
		r.heads[o.key] = o.actual
	}
	if o.outcome != acked || o.read {
		return
	}
	for i, p := range o.parts {
		r.heads[p.key] = o.results[i].LastRevision
	}
	if o.parts[0].topic == topicOn(1) {
		r.acks = append(r.acks, o.returned)
		r.ackCount.Add(1)
	}
}

// finish checks that every node accepts an append again, stops the writers, and marks the end of the round.
func (r *round) finish() {
	r.t.Helper()
	healed := time.Now()
	for _, n := range r.c.nodes {
		ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
		_, err := r.c.dial(n.addr()).Append(ctx, client.Append{Topic: topicOn(1), Key: "marks", Events: []client.Event{{ID: r.id("healed-" + n.name), Type: "Healed"}}})
		cancel()
		if took := time.Since(healed); err != nil || took > healTimeout {
			r.t.Errorf("append through %s returned %v after the fault was removed: %v", n.name, took, err)
		}
	}
	r.summary += fmt.Sprintf(" healed in %v;", time.Since(healed).Round(time.Millisecond))
	close(r.stop)
	r.writing.Wait()
	r.last = r.mark("end")
}

// longestGap returns the longest time between from and to without an acknowledged append to shard 1.
func (r *round) longestGap(from, to time.Duration) (gap time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := from
	for _, at := range r.acks {
		if at <= from {
			continue
		}
		if at >= to {
			break
		}
		gap, before = max(gap, at-before), at
	}
	return max(gap, to-before)
}

// slowestTypicalOp returns the slowest operation of the typical writers.
func (r *round) slowestTypicalOp() *op {
	r.mu.Lock()
	defer r.mu.Unlock()
	worst := &op{}
	for _, o := range r.typicalOps {
		if o.returned-o.invoked > worst.returned-worst.invoked {
			worst = o
		}
	}
	return worst
}

// longestWait returns the longest time that a client with all node addresses waited for a response or for the next
// event.
func (r *round) longestWait() time.Duration {
	worst := r.slowestTypicalOp()
	took := worst.returned - worst.invoked
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.watchers {
		if w.allAddrs {
			took = max(took, w.longest)
		}
	}
	return took
}

func (r *round) slowest() string {
	worst := r.slowestTypicalOp()
	what := "append"
	if worst.read {
		what = "read"
	}
	return fmt.Sprintf("%v (%s %s, %d tries, from %v, writer %d)", (worst.returned - worst.invoked).Round(time.Millisecond), what, worst.outcome, worst.tries, worst.invoked.Round(time.Millisecond), worst.writer)
}

// counts returns the number of operations with each outcome.
func (r *round) counts() map[outcome]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := map[outcome]int{}
	for _, o := range r.history {
		n[o.outcome]++
	}
	return maps.Clone(n)
}

// maxProblems limits the number of operations printed for a failed round.
const maxProblems = 60

// problems lists the most recent operations that were slow, were rejected or have an unknown outcome.
func (r *round) problems() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var lines []string
	for _, o := range r.history {
		if o.outcome == unknown || o.outcome == refused || o.returned-o.invoked > time.Second {
			lines = append(lines, o.String())
		}
	}
	return strings.Join(lines[max(0, len(lines)-maxProblems):], "\n")
}

func (o *op) String() string {
	what := "reads " + o.key
	if !o.read {
		what = "appends"
		for _, p := range o.parts {
			what += fmt.Sprintf(" %d to %s expecting %v", len(p.ids), p.key, p.expect)
		}
	}
	text := fmt.Sprintf("%9s to %9s  writer %d %s: %s", o.invoked.Round(time.Millisecond), o.returned.Round(time.Millisecond), o.writer, what, o.outcome)
	if o.err != nil {
		text += ": " + o.err.Error()
	}
	return text
}
