package backed

import (
	"context"
	"crypto/rand"
	"math"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// memory is what a shard has, for appends whose ids its index has forgotten. An append that stands where it was expected is found by its place
// for ever; one that was overtaken is not, so the log keeps where it is.
type memory interface {
	Load(ctx context.Context, spec event.LoadSpec) (event.Loaded, error)
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// overtaken keeps where appends are that stand at another revision than expected.
type overtaken struct {
	log    Log
	memory memory // nil: the shard keeps nothing, as in simulations
	asked  bool   // whether there are any
	some   bool
}

func newOvertaken(log Log) overtaken {
	m, _ := log.(memory)
	return overtaken{log: log, memory: m}
}

// keep has the log keep an outcome before its caller hears of it.
func (o *overtaken) keep(c *event.Call) {
	if o.memory == nil || !c.Outcome.Overtaken || c.Outcome.Repeated || c.Err != nil {
		c.Done(c)
		return
	}
	o.asked, o.some = true, true
	note := event.NewOvertaking(rand.Text(), &c.Commit.Streams[0], &c.Outcome)
	o.log.Submit([]*event.Call{{Commit: note, Done: func(n *event.Call) {
		if n.Err != nil {
			c.Outcome = event.Outcome{}
			c.Err = errs.New(errs.UnknownOutcome, "the append was written to Kafka, but the leader changed before its result was stored; retry with the same id (%w)", n.Err)
		}
		c.Done(c)
	}}})
}

// recall looks for an append that the log has refused, or would accept.
func (o *overtaken) recall(ctx context.Context, c *event.Call) {
	if o.memory == nil || c.Outcome.Streams != nil || c.Err != nil && errs.CodeOf(c.Err) != errs.Conflict {
		return
	}
	s := &c.Commit.Streams[0]
	if !o.asked {
		all, _, err := o.memory.Streams([]byte(event.Overtakings), []byte(event.OvertakingsOf(s.Topic)), nil, false, 1)
		if err != nil {
			c.Err = err
			return
		}
		o.asked, o.some = true, len(all) > 0
	}
	if !o.some {
		return // as nearly always
	}
	spec := event.LoadSpec{Topic: []byte(event.Overtakings), Key: []byte(event.OvertakingKey(s)), After: math.MaxInt64, Bytes: 1}
	l, err := o.memory.Load(ctx, spec)
	if err == nil && l.Head.Revision == 0 {
		return
	}
	if err == nil {
		spec.After = l.Head.Revision - 1
		l, err = o.memory.Load(ctx, spec)
	}
	if err == nil && len(l.Events) > 0 {
		c.Outcome, err = event.ReadOvertaking(l.Events[0])
	}
	c.Err = err
}
