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

// part is what an operation does to one stream.
type part struct {
	topic  string
	key    string
	expect client.Expect
	ids    []string
}

type outcome string

const (
	open     outcome = "open"     // it may have been written
	acked    outcome = "acked"    //
	conflict outcome = "conflict" // certainly not written, because the condition did not hold
	refused  outcome = "refused"  // certainly not written
)

// op is one operation of one writer, from its first attempt to its last answer.
type op struct {
	writer            int
	read              bool
	parts             []part
	invoked, returned time.Duration // since the round began
	outcome           outcome
	results           []client.StreamResult
	topic, key        string // the stream that a conflict is about, or that was read; a key is of one topic
	actual            uint64 // its revision
	tries             int
	err               error
}

// invent draws what a writer does next.
func (r *round) invent(rng *rand.Rand, writer, sequence int) *op {
	o := &op{writer: writer, outcome: open}
	topic := r.c.topics()[rng.IntN(len(r.c.topics()))]
	if rng.IntN(10) == 0 {
		o.read, o.topic, o.key = true, topic, r.key(topic, rng.IntN(keys))
		return o
	}
	first, streams := rng.IntN(keys), 1+rng.IntN(8)/6 // one of four is about two streams
	if topic == partedTopic {
		streams = 1 // which may be in two shards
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

// key names a stream of the round.
func (r *round) key(topic string, n int) string { return r.id(fmt.Sprintf("%s-k%d", topic, n)) }

// perform does an operation, asking again with the same ids when it is left open.
func (r *round) perform(c *client.Client, o *op, wait time.Duration) {
	if o.read {
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		h, err := c.Head(ctx, o.topic, o.key)
		if client.CodeOf(err) == client.CodeNotFound {
			err = nil // no event yet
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
		o.judge(res, err)
		if o.outcome == refused && unsure {
			o.outcome = open
		}
		if o.outcome != open || o.tries == attempts || client.CodeOf(err) != client.CodeUnknownOutcome {
			return
		}
	}
}

// judge notes an answer.
func (o *op) judge(res client.Result, err error) {
	o.err = err
	switch client.CodeOf(err) {
	case "":
		o.outcome, o.results = acked, res.Streams
	case client.CodeConflict:
		var e *client.Error
		errors.As(err, &e)
		o.outcome, o.key = conflict, e.Details["key"]
		if o.actual, err = strconv.ParseUint(e.Details["actual_revision"], 10, 64); err != nil {
			o.outcome = open
		}
	case client.CodeNoLeader, client.CodeUnavailable, client.CodeBusy, client.CodeNoSpace:
		o.outcome = refused
	default:
		o.outcome = open
	}
}

// foreign is an error that no writer should ever see, whatever happens to the cluster.
func (o *op) foreign() bool {
	switch client.CodeOf(o.err) {
	case "", client.CodeConflict, client.CodeUnknownOutcome, client.CodeNoLeader, client.CodeUnavailable, client.CodeBusy, client.CodeNoSpace:
		return false
	}
	return true
}
