package entity

import "github.com/gesta-db/gesta/internal/event"

// respond answers the commands in an entity's decided queue, in order. It stops at the first whose write is not stored
// yet, or that writes nothing and still needs a confirmation, which it requests.
func (x *executor) respond(e *entity) {
	if e.broken {
		x.recoverEntity(e)
		return
	}
	if e.holder != nil {
		x.offerDecision(e)
	}
	for cmd := e.decided.first; cmd != nil; cmd = e.decided.first {
		if cmd.write == nil {
			if !cmd.confirmed {
				x.requestConfirm(e)
				return
			}
			e.decided.pop()
			x.commands.end(cmd, e.readOutcome(cmd), cmd.err)
			continue
		}
		if !cmd.write.resolved {
			return
		}
		e.decided.pop()
		if cmd.write.decided != nil {
			x.bufferStates(cmd.write)
		}
		x.commands.endCommitted(e, cmd)
	}
}

// committed processes the log's outcome for a write. If the write failed, was a duplicate, was interleaved with
// another producer's or got other revisions than expected, the entity's state is invalid and must be reloaded.
func (x *executor) committed(call *event.Call) {
	w := call.User.(*write)
	e := w.cmd.entity
	e.resolveWrite(w)
	if !e.broken && (call.Err != nil || call.Outcome.Duplicate || call.Outcome.Interleaved || w.lastRevision() != w.cmd.revision) {
		x.invalidate(e) // immediately, so that nothing more is decided on the invalid state
	} else {
		x.respond(e)
	}
	x.advance(e)
}

// Confirmation asks the core's caller for a linearizable read of an entity's newest revision. Responses that write
// nothing are valid only if it is the revision on which they were decided. The same read finds command IDs that were
// used before. The caller fills in the Lookup or Err and passes the request to Core.Confirmed.
type Confirmation struct {
	event.Lookup
	Err error // set by the reader

	entity   *entity    // nil if it only looks for a duplicate; see lookUpUnfit
	revision uint64     // the revision on which the commands were decided
	commands []*command // in the order of Lookup.IDs
}

// requestConfirm requests one confirmation for all commands without a write at the front of the entity's decided queue,
// unless one is already in flight.
func (x *executor) requestConfirm(e *entity) {
	if e.confirm != nil {
		return
	}
	q := &Confirmation{Lookup: event.Lookup{Topic: e.kind.topic, Key: e.keyBytes}, entity: e, revision: e.decided.first.revision}
	for cmd := e.decided.first; cmd != nil && cmd.write == nil; cmd = cmd.next {
		cmd.confirm = q
		q.commands = append(q.commands, cmd)
		id := cmd.call.ID
		if cmd.call.Command == "" {
			id = ""
		}
		q.IDs = append(q.IDs, id)
	}
	e.confirm = q
	x.out.step.Confirms = append(x.out.step.Confirms, q)
}

// confirmed processes the result of a confirmation. The responses are valid if the stream is still at the revision on
// which they were decided, or if the entity's next commit, which expected the same revision, was accepted.
func (x *executor) confirmed(q *Confirmation) {
	e := q.entity
	if e == nil {
		x.lookedUpUnfit(q)
		return
	}
	e.confirm = nil
	defer x.advance(e)
	if e.broken {
		x.recoverEntity(e)
		return
	}
	if q.Err != nil {
		for _, cmd := range q.commands {
			cmd.err, cmd.state, cmd.confirmed = q.Err, nil, true
		}
		x.respond(e)
		return
	}
	x.completeDuplicates(q)
	if q.Head != q.revision {
		switch next := e.nextWrite(); {
		case next == nil:
			x.markSessionStale(q)
			return
		case !next.write.resolved:
			return // its outcome decides; respond then confirms again
		}
	}
	for _, cmd := range q.commands {
		cmd.confirmed = true
	}
	x.respond(e)
}

// completeDuplicates answers the commands for which a confirmation found that their ID was used before. They get the
// outcome of the original instead of their new decision.
func (x *executor) completeDuplicates(q *Confirmation) {
	for i := range q.Results {
		k := &q.Results[i]
		cmd := q.commands[k.Index]
		cmd.original = k
	}
	if len(q.Results) == 0 {
		return
	}
	var rest commandQueue
	e := q.entity
	for cmd := e.decided.pop(); cmd != nil; cmd = e.decided.pop() {
		if cmd.original == nil {
			rest.push(cmd)
			continue
		}
		x.commands.endDuplicate(cmd, &cmd.original.Outcome, cmd.original.Digest)
	}
	e.decided = rest
}
