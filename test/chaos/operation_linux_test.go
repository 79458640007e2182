package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/client"
)

// part is the portion of a commit that appends to one stream.
type part struct {
	topic  string
	key    string
	expect client.Expect
	ids    []string
}

type outcome string

const (
	unknown  outcome = "open"     // the outcome is unknown
	acked    outcome = "acked"    // written
	conflict outcome = "conflict" // not written: the expected revision did not match
	refused  outcome = "refused"  // definitely not written
)

// op is one operation of one writer, from its first attempt to its final response.
type op struct {
	writer            int
	read              bool
	parts             []part
	invoked, returned time.Duration // relative to the start of the round
	outcome           outcome
	results           []client.StreamResult
	topic, key        string // the stream that conflicted or was read; keys are unique across topics
	actual            uint64 // that stream's revision
	tries             int
	err               error
}

// randomOp returns a writer's next random operation.
func (r *round) randomOp(rng *rand.Rand, writer, sequence int) *op {
	o := &op{writer: writer, outcome: unknown}
	topic := r.c.topics()[rng.IntN(len(r.c.topics()))]
	if rng.IntN(10) == 0 {
		o.read, o.topic, o.key = true, topic, r.key(topic, rng.IntN(keys))
		return o
	}
	first, streams := rng.IntN(keys), 1+rng.IntN(8)/6 // one in four commits spans two streams
	if topic == partitionedTopic {
		streams = 1 // two streams could be on different shards
	}
	for i := range streams {
		p := part{topic: topic, key: r.key(topic, (first+i)%keys)}
		for e := range 1 + rng.IntN(3) {
			p.ids = append(p.ids, r.id(fmt.Sprintf("w%d-%d-%d-%d", writer, sequence, i, e)))
		}
		switch rng.IntN(8) {
		case 0:
			p.expect = client.Exists()
		case 1:
			p.expect = client.None()
		case 2, 3, 4:
			r.mu.Lock()
			p.expect = client.Revision(r.heads[p.key])
			r.mu.Unlock()
		}
		o.parts = append(o.parts, p)
	}
	return o
}

// key returns the key of the round's nth stream in a topic.
func (r *round) key(topic string, n int) string { return r.id(fmt.Sprintf("%s-k%d", topic, n)) }

// perform executes an operation. It retries with the same event IDs while the outcome is unknown.
func (r *round) perform(c *client.Client, o *op, wait time.Duration) {
	if o.read {
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		h, err := c.Head(ctx, o.topic, o.key)
		if client.CodeOf(err) == client.CodeNotFound {
			err = nil // the stream has no events yet
		}
		if o.err = err; err == nil {
			o.outcome, o.actual = acked, h.Revision
		}
		return
	}
	commit := make([]client.Append, len(o.parts))
	for i, p := range o.parts {
		commit[i] = client.Append{Topic: p.topic, Key: p.key, Expect: p.expect}
		for _, id := range p.ids {
			commit[i].Events = append(commit[i].Events, client.Event{ID: id, Type: "Happened", Data: []byte(`{"id":"` + id + `"}`)})
		}
	}
	for unsure := false; ; unsure = true {
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		res, err := c.Commit(ctx, commit)
		cancel()
		o.tries++
		o.recordResult(res, err)
		if o.outcome == refused && unsure {
			o.outcome = unknown
		}
		if o.outcome != unknown || o.tries == attempts || client.CodeOf(err) != client.CodeUnknownOutcome {
			return
		}
	}
}

// recordResult classifies a response and stores it in o.
func (o *op) recordResult(res client.Result, err error) {
	o.err = err
	switch client.CodeOf(err) {
	case "":
		o.outcome, o.results = acked, res.Streams
	case client.CodeConflict:
		var e *client.Error
		errors.As(err, &e)
		o.outcome, o.key = conflict, e.Details["key"]
		if o.actual, err = strconv.ParseUint(e.Details["actual_revision"], 10, 64); err != nil {
			o.outcome = unknown
		}
	case client.CodeNoLeader, client.CodeUnavailable, client.CodeBusy, client.CodeNoSpace:
		o.outcome = refused
	default:
		o.outcome = unknown
	}
}

// unexpectedError reports whether the operation failed with an error that no fault should cause.
func (o *op) unexpectedError() bool {
	switch client.CodeOf(o.err) {
	case "", client.CodeConflict, client.CodeUnknownOutcome, client.CodeNoLeader, client.CodeUnavailable, client.CodeBusy, client.CodeNoSpace:
		return false
	}
	return true
}
