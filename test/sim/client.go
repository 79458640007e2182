package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

const topic = "sim"

// client runs one operation at a time. It retries with the same IDs until it learns the outcome or gives up.
type client struct {
	w        *simulation
	number   int
	sequence int
	current  *op
	last     *op // a completed append, which is sometimes sent again
	waiting  bool
	at       *node
	attempts int
}

// op is one logical operation, from its first attempt to its final response.
type op struct {
	client         int
	key            string
	read           bool
	expect         event.Expect
	firstRevision  uint64 // the requested first revision of the stream; 0 if none
	ids            []string
	command        string
	invoked        int64
	returned       int64
	at             uint64 // the node of the last attempt
	done           bool
	acked          bool
	duplicate      bool
	conflict       bool
	outcomeUnknown bool   // an attempt had an unknown outcome, so it may have been written
	rejected       bool   // abandoned after every attempt reported that nothing was written
	actual         uint64 // the revision that a conflict or a read returned
	outcome        event.StreamOutcome
	commit         *event.Commit
	unmet          *errs.Error // the conflict of a condition
}

func newClient(w *simulation, number int) *client { return &client{w: w, number: number} }

// nextLogicalTime returns the next value of a logical clock that orders invocations and returns. Simulated time is not
// enough, because it does not advance on every step.
func (w *simulation) nextLogicalTime() int64 {
	w.clock++
	return w.clock
}

func (c *client) act() error {
	if c.waiting {
		return nil
	}
	if c.current == nil {
		c.begin()
	}
	return c.attempt()
}

// finish drives the current operation toward completion without starting a new one.
func (c *client) finish() error {
	if c.current == nil || c.waiting {
		return nil
	}
	return c.attempt()
}

func (c *client) begin() {
	rng := c.w.rng
	o := &op{client: c.number, key: fmt.Sprint("k", rng.IntN(5)), invoked: c.w.nextLogicalTime()}
	c.attempts = 0
	c.current = o
	c.w.history = append(c.w.history, o)
	if rng.IntN(8) == 0 {
		o.read = true
		return
	}
	if c.last != nil && rng.IntN(10) == 0 && !c.w.cfg.Removals {
		// Resend a completed append. It must get the original outcome, or be written again if it has left the
		// deduplication window.
		o.key, o.ids, o.expect, o.firstRevision, o.command, o.duplicate = c.last.key, c.last.ids, c.last.expect, c.last.firstRevision, c.last.command, true
		o.commit = c.last.commit
		return
	}
	c.sequence++
	for i := range 1 + rng.IntN(3) {
		o.ids = append(o.ids, fmt.Sprintf("c%d-%d-%d", c.number, c.sequence, i))
	}
	switch rng.IntN(6) {
	case 0:
		if o.expect = (event.Expect{Kind: event.None}); c.sequence%2 == 1 {
			o.firstRevision = uint64(2 + 50*c.sequence)
		}
	case 1:
		o.expect = event.Expect{Kind: event.Exists}
	case 2, 3:
		o.expect = event.Expect{Kind: event.Exact, Revision: c.guessRevision(o.key)}
	}
	if rng.IntN(4) == 0 {
		o.command = fmt.Sprintf("cmd-%d-%d", c.number, c.sequence)
	}
	o.commit = c.build(o)
}

// guessRevision returns a stream's revision according to some node. It may be stale.
func (c *client) guessRevision(key string) uint64 {
	for _, n := range c.w.nodes {
		if n.shard != nil {
			h, err := n.shard.Head([]byte(topic), []byte(key))
			if err == nil {
				return h.Revision
			}
		}
	}
	return 0
}

func (c *client) build(o *op) *event.Commit {
	a := event.Append{Topic: []byte(topic), Key: []byte(o.key), Expect: o.expect, FirstRevision: o.firstRevision}
	size := 0
	for _, id := range o.ids {
		e := eventwire.Event{ID: id, Type: "Happened", Data: []byte(`{"n":` + fmt.Sprint(c.w.rng.IntN(1e9)) + `,"pad":"` + strings.Repeat("p", c.w.rng.IntN(350)) + `"}`)}
		if c.w.cfg.Conditions {
			e.Type, e.Tags = c.w.randomType(), c.w.randomTags(2)
		}
		b := eventwire.AppendEvent(nil, &e)
		a.Events = append(a.Events, event.Prepared{ID: []byte(id), Type: []byte(e.Type), Bytes: b})
		size += len(b)
	}
	commit := &event.Commit{Streams: []event.Append{a}, CommandID: []byte(o.command), Bytes: size}
	if c.w.cfg.Conditions {
		commit.Conditions = c.w.randomConditions()
	}
	return commit
}

func (c *client) attempt() error {
	n := c.w.nodes[c.w.rng.IntN(len(c.w.nodes))]
	if n.shard == nil {
		return nil
	}
	o := c.current
	o.at = n.id
	c.attempts++
	deadline := c.w.now.Add(n.skew + 3*time.Second)
	c.waiting, c.at = true, n
	try := c.attempts
	if o.read {
		n.shard.Barrier(deadline, func(err error) {
			if c.current != o || c.attempts != try {
				return
			}
			c.waiting = false
			if err == nil {
				h, _ := n.shard.Head([]byte(topic), []byte(o.key))
				o.actual = h.Revision
				c.w.trace("client %d read %s at node %d: %d", c.number, o.key, n.id, o.actual)
				c.end(o)
			}
		})
		return c.w.advance(n)
	}
	call := &event.Call{Commit: o.commit, Deadline: deadline, Done: func(call *event.Call) {
		if c.current == o && c.attempts == try {
			c.waiting = false
			c.handleResponse(o, call)
		}
	}}
	if err := n.shard.Submit(call); err != nil {
		c.waiting = false
		return c.w.handleCorruption(n, err)
	}
	return c.w.advance(n)
}

func (c *client) handleResponse(o *op, call *event.Call) {
	if e := errs.As(call.Err); e != nil && e.Details[event.ConditionDetail] != "" {
		c.handleCondition(o, e)
		return
	}
	switch errs.CodeOf(call.Err) {
	case "":
		o.acked, o.outcome = true, call.Outcome.Streams[0]
		if call.Outcome.Duplicate {
			c.w.stats.Duplicates++
		} else if o.firstRevision > 0 {
			c.w.stats.ImportedStreams++
		}
		c.w.stats.Acked++
		c.w.trace("client %d appended to %s at node %d: revision %d, offset %d", c.number, o.key, o.at, o.outcome.FirstRevision, o.outcome.FirstOffset)
		c.last = o
		c.end(o)
	case errs.Conflict:
		o.conflict = true
		_, _ = fmt.Sscan(errs.As(call.Err).Details["actual_revision"], &o.actual)
		c.w.stats.Conflicts++
		c.end(o)
	case errs.UnknownOutcome:
		o.outcomeUnknown = true
		c.w.stats.Unknown++
	case errs.NoLeader, errs.Busy:
		if !o.outcomeUnknown && c.w.rng.IntN(10) == 0 {
			o.rejected = true
			c.w.stats.Rejected++
			c.end(o)
		}
	case errs.Invalid:
		if call.Err != errSchemaViolation {
			c.w.failed = fmt.Errorf("client %d got %w", c.number, call.Err)
			return
		}
		o.rejected = true
		c.w.stats.Violations++
		c.end(o)
	case errs.Corrupt: // a lookup hit corruption; nothing was written, so retry
		if c.at != c.w.corruptSealedNode {
			c.w.failed = fmt.Errorf("client %d got %w", c.number, call.Err)
		}
	default:
		c.w.failed = fmt.Errorf("client %d got %w", c.number, call.Err)
	}
}

func (c *client) end(o *op) {
	o.done, o.returned = true, c.w.nextLogicalTime()
	c.current = nil
}

// crashed notifies the client that a node has crashed, so that a response from it will never arrive.
func (c *client) crashed(n *node) {
	if c.waiting && c.at == n {
		c.waiting = false
		c.attempts++
		c.current.outcomeUnknown = true
	}
}
