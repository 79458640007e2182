package entity

import (
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// settle answers the decided commands in order, as far as the writes that they depend on are stored.
func (c *Core) settle(e *entity) {
	if e.broken {
		c.recoverEntity(e)
		return
	}
	for cmd := e.decided.first; cmd != nil; cmd = e.decided.first {
		if cmd.write == nil {
			if !cmd.confirmed {
				c.requestConfirm(e)
				return
			}
			e.decided.pop()
			c.end(cmd, c.outcome(e, cmd), cmd.err)
			continue
		}
		if !cmd.write.resolved {
			return
		}
		e.decided.pop()
		c.stored(e, cmd)
	}
}

// outcome returns the outcome of a command that wrote nothing.
func (c *Core) outcome(e *entity, cmd *command) Outcome {
	return Outcome{Reply: cmd.reply, Revision: cmd.revision, Position: e.durable, State: cmd.state}
}

// stored answers a command whose commit is stored.
func (c *Core) stored(e *entity, cmd *command) {
	o := &cmd.write.call.Outcome
	e.durable = o.Position
	c.end(cmd, Outcome{Reply: cmd.reply, Revision: cmd.revision, Position: o.Position, State: cmd.state, Events: cmd.events}, nil)
}

// Committed processes the outcome of a commit.
func (c *Core) Committed(call *event.Call) {
	w := call.User.(*write)
	w.resolved = true
	e := w.cmd.e
	if e.unresolved--; e.last == w.cmd {
		e.last = nil
	}
	if !e.broken && (call.Err != nil || call.Outcome.Repeated || call.Outcome.Overtaken) {
		c.invalidate(e) // immediately, so that nothing more is decided on the invalid state
	} else {
		c.settle(e)
	}
	c.advance(e)
}

// requestConfirm starts a confirmation for the non-writing commands at the front of the decided queue.
func (c *Core) requestConfirm(e *entity) {
	if e.confirm != nil {
		return
	}
	q := &Confirm{Lookup: event.Lookup{Topic: e.kind.topic, Key: e.bytes}, e: e, revision: e.decided.first.revision}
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
	c.out.Confirms = append(c.out.Confirms, q)
}

// Confirmed processes the result of a confirmation. The responses are valid if the stream is still at the revision on
// which they were decided, or if the entity's next commit, which expected the same revision, was accepted.
func (c *Core) Confirmed(q *Confirm) {
	e := q.e
	e.confirm = nil
	defer c.advance(e)
	if e.broken {
		c.recoverEntity(e)
		return
	}
	if q.Err != nil {
		for _, cmd := range q.commands {
			cmd.err, cmd.state, cmd.confirmed = q.Err, nil, true
		}
		c.settle(e)
		return
	}
	c.answerDuplicates(q)
	if q.Head != q.revision {
		switch next := c.nextWrite(e); {
		case next == nil:
			c.markBehind(q)
			return
		case !next.write.resolved:
			return // its outcome decides; settle then confirms again
		}
	}
	for _, cmd := range q.commands {
		cmd.confirmed = true
	}
	c.settle(e)
}

// answerDuplicates answers the commands whose IDs were used before with their original outcomes.
func (c *Core) answerDuplicates(q *Confirm) {
	for i := range q.Known {
		k := &q.Known[i]
		cmd := q.commands[k.Place]
		cmd.original = k
	}
	if len(q.Known) == 0 {
		return
	}
	var rest commandQueue
	e := q.e
	for cmd := e.decided.pop(); cmd != nil; cmd = e.decided.pop() {
		if cmd.original == nil {
			rest.push(cmd)
			continue
		}
		c.endDuplicate(cmd, &cmd.original.Outcome, cmd.original.Digest)
	}
	e.decided = rest
}

// endDuplicate answers a command that has already been executed.
func (c *Core) endDuplicate(cmd *command, o *event.Outcome, digest [32]byte) {
	if digest != cmd.digest {
		c.end(cmd, Outcome{}, errSameID(cmd.call.ID))
		return
	}
	c.end(cmd, repeated(o), nil)
}

// repeated returns the outcome for a duplicate of the command that produced o.
func repeated(o *event.Outcome) Outcome {
	s := &o.Streams[0]
	return Outcome{Reply: o.Reply, Revision: s.LastRevision, Position: o.Position, Events: int(s.LastRevision - s.FirstRevision + 1), Repeated: true}
}

func (c *Core) nextWrite(e *entity) *command {
	for cmd := e.decided.first; cmd != nil; cmd = cmd.next {
		if cmd.write != nil {
			return cmd
		}
	}
	return nil
}

// invalidate makes an entity reload from the log, because a decision was not stored or another writer appended events.
func (c *Core) invalidate(e *entity) {
	e.behind = 0
	c.markBroken(e)
}

func (c *Core) markBroken(e *entity) {
	if notify := c.cfg.Listener.Reset; notify != nil {
		notify(e.kind.name)
	}
	e.broken, e.barrier = true, true
	c.cacheState(e, nil)
	c.recoverEntity(e)
}

// markBehind handles events from other writers. If nothing else is in flight, the session is still valid and only needs
// those events. Commands decided on the stale state are decided again.
func (c *Core) markBehind(q *Confirm) {
	e := q.e
	if e.session == 0 || e.task != nil || e.loading != nil || e.unresolved > 0 || q.revision != e.revision || q.Head < e.revision {
		c.invalidate(e)
		return
	}
	e.behind = e.session
	c.markBroken(e)
}

// recoverEntity requeues the decided commands of a broken entity, once nothing is in flight for it.
func (c *Core) recoverEntity(e *entity) {
	if e.unresolved > 0 || e.task != nil || e.loading != nil || e.confirm != nil {
		return
	}
	e.broken = false
	if !e.isBehind() {
		c.dropSession(e)
	}
	var redo commandQueue
	for cmd := e.decided.pop(); cmd != nil; cmd = e.decided.pop() {
		if !c.endIfResolved(e, cmd) {
			c.reset(cmd)
			redo.push(cmd)
		}
	}
	e.queue.pushFront(&redo)
	c.advance(e)
}

// endIfResolved answers a command of a broken entity whose write has a final outcome. It returns false if the command
// must be decided again.
func (c *Core) endIfResolved(e *entity, cmd *command) bool {
	if cmd.write == nil {
		return false
	}
	w := &cmd.write.call
	switch {
	case w.Err == nil && w.Outcome.Repeated:
		c.end(cmd, repeated(&w.Outcome), nil)
	case w.Err == nil && w.Outcome.Overtaken:
		o := repeated(&w.Outcome)
		o.Reply, o.Repeated, o.Overtaken = cmd.reply, false, true
		c.end(cmd, o, nil)
	case w.Err == nil:
		c.stored(e, cmd)
	case errs.CodeOf(w.Err) != errs.Conflict:
		c.end(cmd, Outcome{}, mapSchemaViolation(w.Err))
	case cmd.tries >= maxConflictRetries:
		c.end(cmd, Outcome{}, errs.New(errs.Busy, "concurrent writes to %s/%s conflicted with the command %d times; nothing was written; retry later", e.kind.name, e.key, cmd.tries))
	default:
		return false
	}
	return true
}

// mapSchemaViolation turns a schema violation by a handler's event into an internal error, since the caller cannot fix
// it.
func mapSchemaViolation(err error) error {
	if e := errs.As(err); e.Code == errs.Invalid && e.Details["schema"] != "" {
		return errs.New(errs.Internal, "the handler produced an event that violates its schema: %s", e.Message).
			With("schema", e.Details["schema"]).With("field", e.Details["field"])
	}
	return err
}

// reset clears a command's decision, so that it can be decided again.
func (c *Core) reset(cmd *command) {
	if !cmd.redo {
		cmd.tries++
	}
	cmd.phase, cmd.write, cmd.reply, cmd.state, cmd.err, cmd.confirm, cmd.confirmed, cmd.redo = phaseQueued, nil, nil, nil, nil, nil, false, false
}
