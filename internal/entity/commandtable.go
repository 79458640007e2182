package entity

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// commandTable owns the set of unfinished commands. It answers their callers, and makes a retry share the outcome of an
// unfinished command with the same ID.
type commandTable struct {
	*env
	out *output

	pending pendingList        // all unfinished commands, oldest first
	byID    map[idKey]*command // those with a caller-supplied ID
}

// idKey identifies a command by its entity and caller-supplied ID.
type idKey struct {
	entity *entity
	id     string
}

// add counts a new command as unfinished. The caller puts it in its entity's queue.
func (t *commandTable) add(cmd *command) {
	e := cmd.entity
	e.markActive()
	e.kind.queued++
	e.numCommands++
	t.pending.add(cmd)
}

// join attaches cmd, a retry, to first, the unfinished command with the same ID, so that both get one outcome. It fails
// cmd if their content differs.
func (t *commandTable) join(first, cmd *command) {
	if first.digest != cmd.digest {
		t.out.complete(cmd.call, errIDReused(cmd.call.ID))
		return
	}
	first.duplicates = append(first.duplicates, cmd.call)
}

// errIDReused returns the error for a command whose ID was already used with a different name or payload.
func errIDReused(id string) error {
	return errs.New(errs.Invalid, "command ID %q was already used with different content; use a new ID for a new command, and send retries unchanged", id).With("field", "id")
}

// end finishes a command with outcome o or error err. It answers the caller, unless that has already happened, and any
// waiting duplicates, and then removes the command.
func (t *commandTable) end(cmd *command, o Outcome, err error) {
	if !cmd.responded {
		cmd.responded, cmd.call.Outcome = true, o
		t.out.complete(cmd.call, err)
	}
	if o.Repeated = o.Repeated || cmd.write != nil; err != nil {
		o = Outcome{}
	}
	for _, duplicate := range cmd.duplicates {
		duplicate.Outcome = o
		t.out.complete(duplicate, err)
	}
	cmd.duplicates = nil
	t.drop(cmd)
}

// drop removes a command from the table and from the queue counts without answering it. It must not be in any of its
// entity's queues.
func (t *commandTable) drop(cmd *command) {
	cmd.phase = phaseEnded
	t.pending.remove(cmd)
	cmd.entity.kind.queued--
	cmd.entity.numCommands--
	if id := cmd.call.ID; id != "" {
		at := idKey{cmd.entity, id}
		if t.byID[at] == cmd {
			delete(t.byID, at)
		}
	}
}

// pruneQueue drops canceled and already answered commands from the front of an entity's queue, unless a duplicate waits
// for them. It reports whether any command remains.
func (t *commandTable) pruneQueue(e *entity) bool {
	for first := e.queue.first; first != nil; first = e.queue.first {
		if !first.responded && first.call.Canceled() {
			first.responded = true
			t.out.complete(first.call, ErrCanceled())
		}
		if !first.responded || len(first.duplicates) > 0 {
			return true
		}
		t.drop(e.queue.pop())
	}
	return false
}

// endCommitted answers a command whose write has been stored in the log, and records the write's position in the
// entity. A command of a transaction has already been answered.
func (t *commandTable) endCommitted(e *entity, cmd *command) {
	if cmd.call.Part != nil {
		t.drop(cmd)
		return
	}
	e.durable = cmd.write.position()
	t.end(cmd, Outcome{Reply: cmd.reply, Revision: cmd.write.lastRevision(), Position: e.durable, State: cmd.state, Events: cmd.events}, nil)
}

// endDuplicate answers a command whose ID the log has already stored. o and digest are the outcome and the content hash
// of the original. The command fails if its content differs.
func (t *commandTable) endDuplicate(cmd *command, o *event.Outcome, digest [32]byte) {
	if digest != cmd.digest {
		t.end(cmd, Outcome{}, errIDReused(cmd.call.ID))
		return
	}
	t.end(cmd, duplicateOutcome(o), nil)
}

// duplicateOutcome converts the stored outcome of a commit into the outcome for a retry of its command.
func duplicateOutcome(o *event.Outcome) Outcome {
	s := &o.Streams[0]
	return Outcome{Reply: o.Reply, Revision: s.LastRevision, Position: o.Position, Events: int(s.LastRevision - s.FirstRevision + 1), Repeated: true}
}

// endIfResolved is called for each decided command of a broken entity. It answers the command if its write was stored,
// was a duplicate or failed permanently. It returns false if the command must be decided again, because it has no write
// or its write conflicted on the entity's stream.
func (t *commandTable) endIfResolved(e *entity, cmd *command) bool {
	if cmd.write == nil {
		return false
	}
	w := &cmd.write.call
	switch {
	case cmd.call.Part != nil: // its coordinator retries it if necessary
		t.drop(cmd)
	case w.Err == nil && w.Outcome.Duplicate:
		t.end(cmd, duplicateOutcome(&w.Outcome), nil)
	case w.Err == nil && w.Outcome.Interleaved:
		o := duplicateOutcome(&w.Outcome)
		o.Reply, o.Repeated, o.Overtaken = cmd.reply, false, true
		t.end(cmd, o, nil)
	case w.Err == nil:
		t.endCommitted(e, cmd)
	case errs.CodeOf(w.Err) != errs.Conflict, event.IsReceiptConflict(w.Err):
		t.end(cmd, Outcome{}, commitError(w.Err))
	case cmd.attempts >= maxConflictRetries && event.IsConstraintsChanged(w.Err):
		t.end(cmd, Outcome{}, errs.New(errs.Busy, "%s later", errs.As(w.Err).Message))
	case cmd.attempts >= maxConflictRetries:
		t.end(cmd, Outcome{}, errs.New(errs.Busy, "concurrent writes to %s/%s conflicted with the command %d times; nothing was written; retry later", e.kind.name, e.key, cmd.attempts))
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

// expireDuplicates fails the retries that wait for cmd's outcome and whose own deadlines have passed.
func (t *commandTable) expireDuplicates(cmd *command) {
	kept := cmd.duplicates[:0]
	for _, duplicate := range cmd.duplicates {
		if !duplicate.Deadline.IsZero() && t.now.After(duplicate.Deadline) {
			t.out.complete(duplicate, errs.New(errs.UnknownOutcome, "deadline exceeded while the same command was executing for another caller; it may have been committed; retry with the same ID"))
			continue
		}
		kept = append(kept, duplicate)
	}
	cmd.duplicates = kept
}

// halt answers all unfinished commands: with unknown_outcome if they may have been committed, otherwise with cause.
func (t *commandTable) halt(cause error) {
	for cmd := t.pending.first; cmd != nil; cmd = cmd.nextPending {
		err := cause
		if cmd.phase == phaseDecided && cmd.write != nil || cmd.phase == phaseInTask {
			err = errs.New(errs.UnknownOutcome, "the node stopped while the command was executing; it may have been committed; retry with the same ID")
		}
		for _, call := range append(slices.Clip(cmd.duplicates), cmd.call) {
			if call != cmd.call || !cmd.responded {
				t.out.complete(call, err)
			}
		}
		cmd.responded, cmd.duplicates = true, nil
	}
}

// pendingList is an intrusive doubly linked list of commands, oldest first.
type pendingList struct{ first, last *command }

// add appends c as the newest command.
func (l *pendingList) add(c *command) {
	c.prevPending, c.nextPending = l.last, nil
	if l.last == nil {
		l.first = c
	} else {
		l.last.nextPending = c
	}
	l.last = c
}

// remove unlinks c, which must be in the list.
func (l *pendingList) remove(c *command) {
	if c.prevPending == nil {
		l.first = c.nextPending
	} else {
		c.prevPending.nextPending = c.nextPending
	}
	if c.nextPending == nil {
		l.last = c.prevPending
	} else {
		c.nextPending.prevPending = c.prevPending
	}
	c.prevPending, c.nextPending = nil, nil
}
