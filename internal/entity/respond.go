package entity

import "github.com/gesta-db/gesta/internal/event"

// respond answers the decided commands in order, as far as the writes that they depend on are stored.
func (x *executor) respond(e *entity) {
	if e.broken {
		x.recoverEntity(e)
		return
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
		x.commands.endCommitted(e, cmd)
	}
}

// committed processes the outcome of a commit.
func (x *executor) committed(call *event.Call) {
	w := call.User.(*write)
	w.resolved = true
	e := w.cmd.entity
	if e.pendingWrites--; e.lastWrite == w.cmd {
		e.lastWrite = nil
	}
	if !e.broken && (call.Err != nil || call.Outcome.Repeated || call.Outcome.Overtaken) {
		x.invalidate(e) // immediately, so that nothing more is decided on the invalid state
	} else {
		x.respond(e)
	}
	x.advance(e)
}

// Confirmation is a linearizable check that an entity is still at the revision on which some non-writing responses were
// decided.
type Confirmation struct {
	event.Lookup
	Err error // set by the reader

	entity   *entity
	revision uint64
	commands []*command
}

// requestConfirm starts a confirmation for the non-writing commands at the front of the decided queue.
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
	x.answerDuplicates(q)
	if q.Head != q.revision {
		switch next := e.nextWrite(); {
		case next == nil:
			x.markSessionStale(q)
			return
		case !next.write.resolved:
			return // its outcome decides; settle then confirms again
		}
	}
	for _, cmd := range q.commands {
		cmd.confirmed = true
	}
	x.respond(e)
}

// answerDuplicates answers the commands whose IDs were used before with their original outcomes.
func (x *executor) answerDuplicates(q *Confirmation) {
	for i := range q.Known {
		k := &q.Known[i]
		cmd := q.commands[k.Place]
		cmd.original = k
	}
	if len(q.Known) == 0 {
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
