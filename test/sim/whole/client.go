package whole

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// simCaller is the identity of all calls.
var simCaller = gateway.Caller{Name: "sim"}

const (
	keys = 5
	// responseGrace is how long after its deadline a response may arrive. It exceeds the largest clock jump.
	responseGrace = 10 * time.Second
)

// client runs one operation at a time, through any node. It retries with the same IDs until it learns the outcome or
// gives up.
type client struct {
	w       *simulation
	number  int
	rng     *rand.Rand
	count   int
	last    []*op // completed appends, which are sometimes sent again
	ended   atomic.Bool
	current atomic.Pointer[op]
}

// part is the part of an operation for one stream.
type part struct {
	topic, key    string
	expect        event.Expect
	firstRevision uint64 // the requested first revision of the stream; 0 if none
	ids           []string
}

// op is one logical operation, from its first attempt to its final response.
type op struct {
	client            int
	parts             []part
	read              bool
	command           string
	commit            *event.Commit
	original          *op // the operation that this one duplicates, or nil
	invoked, returned int64
	attempts          []string // the node and result of each attempt
	done              bool
	acked             bool
	conflict          bool
	rejected          bool // abandoned after every attempt reported that nothing was written
	outcomeUnknown    bool // an attempt had an unknown outcome, so it may have been written
	permanent         bool // for a conflict: no earlier attempt can still be written
	conflictPart      int  // the index of the part that conflicted
	actual            uint64
	outcome           event.Outcome
}

// record holds the observations of all clients and readers.
type record struct {
	mu      sync.Mutex
	clock   int64
	history []*op
	seen    map[uint32]map[uint64]string // per shard and offset, the event as first read
	stats   Stats
}

// nextLogicalTime returns the next value of a logical clock that orders invocations and returns.
func (r *record) nextLogicalTime() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clock++
	return r.clock
}

func (r *record) count(add func(*Stats)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	add(&r.stats)
}

func newClient(w *simulation, number int) *client {
	return &client{w: w, number: number, rng: rand.New(rand.NewPCG(w.cfg.Seed, 100+uint64(number)))}
}

func (c *client) stopped() bool {
	select {
	case <-c.w.stop:
		return true
	default:
		return c.w.hasFailed()
	}
}

func (c *client) run() {
	defer c.ended.Store(true)
	for !c.stopped() {
		c.sleep(1 + c.rng.IntN(120))
		o := c.begin()
		c.current.Store(o)
		for !o.done && !c.w.hasFailed() {
			c.attempt(o)
			if !o.done {
				c.sleep(1 + c.rng.IntN(400))
			}
		}
		c.current.Store(nil)
	}
}

func (c *client) sleep(milliseconds int) { c.w.sleep(time.Duration(milliseconds) * time.Millisecond) }

// begin generates the next operation.
func (c *client) begin() *op {
	r := &c.w.record
	o := &op{client: c.number}
	switch x := c.rng.IntN(100); {
	case x < 15:
		o.read, o.parts = true, []part{{topic: c.topic(), key: c.key()}}
	case x < 25 && len(c.last) > 0:
		f := c.last[c.rng.IntN(len(c.last))]
		o.original, o.parts, o.command, o.commit = f, f.parts, f.command, f.commit
	default:
		c.compose(o)
	}
	o.invoked = r.nextLogicalTime()
	r.mu.Lock()
	r.history = append(r.history, o)
	r.mu.Unlock()
	return o
}

func (c *client) topic() string {
	if c.rng.IntN(3) == 0 {
		return "parts"
	}
	return "plain"
}

func (c *client) key() string { return fmt.Sprint("k", c.rng.IntN(keys)) }

// compose generates an append.
func (c *client) compose(o *op) {
	c.count++
	topic := c.topic()
	o.parts = []part{c.part(topic, c.key(), 0)}
	if topic == "plain" && c.rng.IntN(4) == 0 { // all its streams are on one shard
		if key := c.key(); key != o.parts[0].key {
			o.parts = append(o.parts, c.part(topic, key, 1))
		}
	}
	if c.rng.IntN(4) == 0 {
		o.command = fmt.Sprintf("cmd-%d-%d", c.number, c.count)
	}
	commit := &event.Commit{CommandID: []byte(o.command)}
	for _, p := range o.parts {
		a := event.Append{Topic: []byte(p.topic), Key: []byte(p.key), Expect: p.expect, FirstRevision: p.firstRevision}
		for _, id := range p.ids {
			e := eventwire.Event{ID: id, Type: "Happened", Data: []byte(strings.Repeat("p", c.rng.IntN(700)))}
			b := eventwire.AppendEvent(nil, &e)
			a.Events = append(a.Events, event.Prepared{ID: []byte(id), Type: []byte(e.Type), Bytes: b})
			commit.Bytes += len(b)
		}
		commit.Streams = append(commit.Streams, a)
	}
	o.commit = commit
}

func (c *client) part(topic, key string, n int) part {
	p := part{topic: topic, key: key}
	for i := range 1 + c.rng.IntN(3) {
		p.ids = append(p.ids, fmt.Sprintf("c%d-%d-%d-%d", c.number, c.count, n, i))
	}
	switch c.rng.IntN(6) {
	case 0:
		if p.expect = (event.Expect{Kind: event.None}); c.count%2 == 1 {
			p.firstRevision = uint64(2 + 50*c.count)
		}
	case 1:
		p.expect = event.Expect{Kind: event.Exists}
	case 2, 3:
		p.expect = event.Expect{Kind: event.Exact, Revision: c.w.record.ackedRevision(topic, key)}
	}
	return p
}

// ackedRevision returns the highest acknowledged revision of a stream.
func (r *record) ackedRevision(topic, key string) (revision uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range r.history {
		if !o.acked {
			continue
		}
		for i, p := range o.parts {
			if p.topic == topic && p.key == key {
				revision = max(revision, o.outcome.Streams[i].LastRevision)
			}
		}
	}
	return revision
}

// attempt makes one attempt through a random node.
func (c *client) attempt(o *op) {
	m := c.w.randomMachine(c.rng)
	l := m.running()
	if l == nil {
		return
	}
	timeout := time.Duration(500+c.rng.IntN(6000)) * time.Millisecond
	if o.read {
		c.read(o, l, timeout)
		return
	}
	err := c.append(o, l, timeout)
	c.handleResponse(o, l, err)
}

// append submits a commit and waits for the response. An overdue response fails the run.
func (c *client) append(o *op, l *process, timeout time.Duration) error {
	done := make(chan struct{})
	call := &gateway.Call{Commit: o.commit, Deadline: l.m.clock.Now().Add(timeout), Done: func(*gateway.Call) { close(done) }}
	late := time.NewTimer(timeout + responseGrace)
	defer late.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	l.gateway().Submit(ctx, simCaller, []*gateway.Call{call})
	select {
	case <-done:
		if call.Err == nil {
			o.outcome = *call.Outcome
		}
		return call.Err
	case <-late.C:
		if !l.dead.Load() {
			c.w.fail("client %d got no response from %s within %v after the deadline: %s\n%s", c.number, l.m.name, responseGrace, o, c.w.describe())
		}
		return errs.New(errs.UnknownOutcome, "no response")
	}
}

func (c *client) handleResponse(o *op, l *process, err error) {
	code := errs.CodeOf(err)
	o.attempts = append(o.attempts, fmt.Sprintf("%s: %s", l.m.name, outcomeOf(err)))
	stats := func(add func(*Stats)) { c.w.record.count(add) }
	switch code {
	case "":
		c.w.record.mu.Lock()
		o.acked = true
		c.w.record.mu.Unlock()
		stats(func(s *Stats) {
			s.Acked++
			if o.outcome.Duplicate {
				s.Duplicates++
			}
		})
		if o.original == nil {
			c.last = append(c.last, o)
		}
		c.end(o)
	case errs.Conflict:
		o.conflict = true
		c.recordConflict(o, errs.As(err))
		stats(func(s *Stats) { s.Conflicts++ })
		c.end(o)
	case errs.UnknownOutcome:
		o.outcomeUnknown = true
		stats(func(s *Stats) { s.Unknown++ })
	case errs.NoLeader, errs.Busy, errs.Unavailable, errs.NoSpace:
		if !o.outcomeUnknown && c.rng.IntN(8) == 0 && !c.w.faultsStopped.Load() {
			o.rejected = true
			stats(func(s *Stats) { s.Rejected++ })
			c.end(o)
		}
	default:
		if l.dead.Load() { // a process whose disk is gone can return any error
			o.outcomeUnknown = true
			return
		}
		c.w.fail("client %d got an unexpected error from %s: %v (%s)", c.number, l.m.name, err, o)
	}
}

// recordConflict records the details of a conflict.
func (c *client) recordConflict(o *op, e *errs.Error) {
	for i, p := range o.parts {
		if p.topic == e.Details["topic"] && p.key == e.Details["key"] {
			o.conflictPart = i
		}
	}
	o.permanent = !o.outcomeUnknown || e.Details["lasting"] != ""
	if _, err := fmt.Sscan(e.Details["actual_revision"], &o.actual); err != nil {
		c.w.fail("conflict error does not include the revision: %v %v", e, e.Details)
	}
}

func outcomeOf(err error) string {
	if err == nil {
		return "ok"
	}
	return err.Error()
}

func (c *client) end(o *op) {
	o.done, o.returned = true, c.w.record.nextLogicalTime()
	c.w.trace("client %d: %s", c.number, o)
}

func (o *op) String() string {
	if o == nil {
		return "idle"
	}
	var b strings.Builder
	switch {
	case o.read:
		b.WriteString("read")
	case o.original != nil:
		b.WriteString("repeat")
	default:
		b.WriteString("append")
	}
	for _, p := range o.parts {
		fmt.Fprintf(&b, " %s/%s %v", p.topic, p.key, p.ids)
		switch p.expect.Kind {
		case event.Exact:
			fmt.Fprintf(&b, " at %d", p.expect.Revision)
		case event.None:
			b.WriteString(" none")
		case event.Exists:
			b.WriteString(" exists")
		}
	}
	switch {
	case o.acked:
		fmt.Fprintf(&b, ": written %v (duplicate %v)", o.outcome.Streams, o.outcome.Duplicate)
	case o.conflict:
		fmt.Fprintf(&b, ": conflict in part %d at %d", o.conflictPart, o.actual)
	case o.rejected:
		b.WriteString(": rejected")
	case o.done:
		fmt.Fprintf(&b, ": %d", o.actual)
	default:
		b.WriteString(": unknown outcome")
	}
	fmt.Fprintf(&b, " [%d,%d] %q", o.invoked, o.returned, o.attempts)
	return b.String()
}
