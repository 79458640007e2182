package transport

import (
	"errors"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// commit is an append being forwarded to the leader of its shard.
type commit struct {
	outgoingCall
	t     *Transport
	to    uint64
	shard uint32
	call  *event.Call
}

// Submit forwards calls, in order, to the node that leads their shard. It does not block, and each call completes once,
// as it would on a local shard.
//
// A NoLeader error means that the call was not sent or that the node is not the leader; the detail "leader" names the
// leader if it is known. UnknownOutcome means that the commit may have been written, and Busy that too many bytes are
// in flight to that node.
func (t *Transport) Submit(to uint64, shard uint32, calls []*event.Call) {
	l, err := t.requireLink(to)
	var few [4]*outgoingCall
	outgoing := few[:0]
	for _, call := range calls {
		c := &commit{t: t, to: to, shard: shard, call: call}
		c.outgoingCall = outgoingCall{size: call.Commit.Bytes, deadline: call.Deadline, callPayload: c}
		switch {
		case err != nil:
			c.complete(&reply{err: errs.New(errs.NoLeader, "shard leader is unreachable; nothing was written: %w", err)})
		case isForwarded(call):
			c.complete(&reply{err: errs.New(errs.NoLeader, "commit was forwarded to a node that no longer leads its shard; nothing was written, retry")})
		default:
			outgoing = append(outgoing, &c.outgoingCall)
		}
	}
	if len(outgoing) > 0 {
		l.commits.submit(outgoing...)
	}
}

// Recall fails the unanswered calls for a shard that were submitted to a node which no longer leads it. Calls that may
// have been sent fail with UnknownOutcome, and the others with NoLeader. The old leader would answer them too, but it
// may be unreachable.
func (t *Transport) Recall(to uint64, shard uint32) {
	if l := t.link(to); l != nil {
		l.commits.failMatching(func(p *outgoingCall) bool { return p.callPayload.(*commit).shard == shard }, errors.New("shard leader changed"))
	}
}

// fill implements callPayload.
func (c *commit) fill(w *forwardCall) {
	m := c.call.Commit
	if !m.Caller.IsZero() {
		w.caller = m.Caller.Via + callerSeparator + m.Caller.Subject
	}
	if w.shard = c.shard; m.Transaction != nil {
		w.transaction = event.EncodeTransactionCommit(m)
		return
	}
	first := &m.Streams[0] // only a transaction has snapshots or an ExpectedID in other streams
	w.claims = first.Claims
	w.commit, w.reply, w.expectedID, w.recreateTopics = m, m.Reply, first.ExpectedID, m.RecreateTopics
	w.state, w.states, w.receipt = first.State, first.EarlierStates, m.Receipt()
	for i := range m.Streams {
		if m.Streams[i].HoldsActions() {
			w.actions = append(w.actions, m.Streams[i])
		}
	}
	if m.Request != nil {
		w.digest = m.Request[:]
	}
}

// complete finishes a forwarded commit. Every outcome goes through it.
func (c *commit) complete(r *reply) {
	if r.err == nil && len(r.outcome.Streams) != len(c.call.Commit.Streams) {
		r.err = errMalformedReply()
	}
	if c.call.Err = r.err; r.err == nil {
		c.call.Outcome = r.outcome
	}
	if notify := c.t.opts.Listener.Forwarded; notify != nil {
		notify(c.to, c.call.Commit.Bytes, r.err)
	}
	c.call.Done(c.call)
}
