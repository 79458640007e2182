package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// phase is the stage of a command's lifecycle.
type phase uint8

const (
	phaseQueued  phase = iota // waiting to be sent
	phaseInTask               // sent to the handler
	phaseDecided              // waiting until the state that it was decided on is stored
	phaseDelayed              // waiting for a retry that the handler requested
	phaseEnded                // removed from the core
)

// command is the core's state for one call.
type command struct {
	call       *Call
	entity     *entity
	phase      phase
	answered   bool // the caller has its response; any remaining work only settles the log
	suspect    bool // was in flight when a handler process crashed
	tries      int
	id         string // the caller's ID, or a generated one
	digest     [32]byte
	duplicates []*Call
	next       *command // link in the entity's queue, task or decided list

	prevPending, nextPending *command // links in Core.pending

	// The fields below describe the decision.
	write     *write // nil if the decision writes nothing
	revision  uint64 // the entity's revision after the command
	events    int
	reply     *event.Payload
	state     *event.State
	err       error
	confirm   *Confirmation // the confirmation that covers it
	original  *event.Known  // the original outcome, if the command is a duplicate
	confirmed bool          // can be answered without a further confirmation
	redo      bool          // not decided; only keeps its place among the commands to redo
	due       time.Time
}

// resetDecision clears a command's decision, so that it can be decided again.
func (cmd *command) resetDecision() {
	if !cmd.redo {
		cmd.tries++
	}
	cmd.phase, cmd.write, cmd.reply, cmd.state, cmd.err, cmd.confirm, cmd.confirmed, cmd.redo = phaseQueued, nil, nil, nil, nil, nil, false, false
}

func (cmd *command) expiryError(now time.Time) error {
	late := !cmd.call.Deadline.IsZero() && now.After(cmd.call.Deadline)
	switch {
	case cmd.phase == phaseDecided && cmd.write != nil && late:
		return errs.New(errs.UnknownOutcome, "deadline exceeded while storing the command's result; it may have been committed; retry with the same ID")
	case cmd.phase == phaseInTask && late:
		return errs.New(errs.UnknownOutcome, "deadline exceeded while the handler was executing the command; it may still be committed; retry with the same ID")
	case cmd.phase == phaseQueued && (cmd.entity.awaitsHandler || len(cmd.entity.kind.bindings) == 0) && (late || now.Sub(cmd.call.Received) >= handlerWaitTimeout):
		return errNoHandler(cmd.entity.kind, cmd.entity.key, cmd.entity.requiredVersions)
	case late:
		return errs.New(errs.Unavailable, "deadline exceeded before the command was executed; nothing was written; retry later")
	}
	return nil
}

// contentDigest returns the digest of a command's name and payload. It excludes the ID, because a retry may use a new one.
func (cmd *command) contentDigest() [32]byte {
	if cmd.digest == ([32]byte{}) {
		cmd.digest = event.RequestDigest(cmd.call.Command, &cmd.call.Payload)
	}
	return cmd.digest
}

// write is the commit of a decision, in a single allocation.
type write struct {
	call     event.Call
	commit   event.Commit
	append   [1]event.Append
	event    [1]event.Prepared
	id       [40]byte // backing store for a short command ID
	cmd      *command
	resolved bool // the log has reported the outcome
}

// lastEventID returns the ID of the write's last event.
func (w *write) lastEventID() []byte {
	events := w.append[0].Events
	return events[len(events)-1].ID
}

// commandQueue is an intrusive FIFO queue of commands.
type commandQueue struct{ first, last *command }

func (l *commandQueue) push(c *command) {
	c.next = nil
	if l.last == nil {
		l.first = c
	} else {
		l.last.next = c
	}
	l.last = c
}

func (l *commandQueue) pop() *command {
	c := l.first
	if c == nil {
		return nil
	}
	if l.first = c.next; l.first == nil {
		l.last = nil
	}
	c.next = nil
	return c
}

// pushFront moves the commands of other to the front of l, preserving their order.
func (l *commandQueue) pushFront(other *commandQueue) {
	if other.first == nil {
		return
	}
	if other.last.next = l.first; l.last == nil {
		l.last = other.last
	}
	l.first = other.first
	*other = commandQueue{}
}
