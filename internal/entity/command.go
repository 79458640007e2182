package entity

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// phase is the stage of a command's lifecycle.
type phase uint8

const (
	phaseQueued  phase = iota // waiting to be sent
	phaseInTask               // sent to the handler
	phaseDecided              // waiting until the state that it was decided on is stored
	phaseDelayed              // waiting for a retry that the handler requested
	phaseUnfit                // waiting for a build that fits it; err states why none does
	phaseEnded                // removed from the core
)

// command is the core's state for one command or query of the current state, from its arrival until it is answered.
type command struct {
	call       *Call
	entity     *entity
	phase      phase
	responded  bool     // the caller has its response, although a task or write may be in flight
	trial      *trial   // set if it may have crashed a handler and has been admitted
	attempts   int      // number of its decisions that were discarded
	id         string   // the caller's ID, or a generated one
	digest     [32]byte // hash of the name and payload; zero until it is needed
	duplicates []*Call  // retries with the same ID that wait for this command's outcome
	next       *command // link in the entity's queue, task or decided list

	unreadable  Unreadable  // those of the call, and those that loads have found since
	constraints Constraints // those of the kind when the command was sent to a handler; may be nil
	placement   placement   // the latest choice of its handler

	prevPending, nextPending *command // links in commandTable.pending

	// The fields below describe the decision.
	write     *write // nil if the decision writes nothing
	revision  uint64 // the entity's revision after the command
	events    int    // number of events in write
	reply     *event.Payload
	state     *event.State // the state to return to the caller, if requested
	err       error
	confirm   *Confirmation        // the confirmation that covers it
	original  *event.CommandResult // the original outcome, if the command is a duplicate
	confirmed bool                 // can be answered without a further confirmation
	redo      bool                 // not decided; only holds its place in a broken entity's decided queue
	due       time.Time            // when a delayed command is retried
	delayedBy string               // describes the handler's last request for a retry, if it has made one
}

// resetDecision discards the command's decision and counts the attempt, so that the command can be queued and decided
// again.
func (cmd *command) resetDecision() {
	if !cmd.redo {
		cmd.attempts++
	}
	cmd.phase, cmd.write, cmd.reply, cmd.state, cmd.err, cmd.confirm, cmd.confirmed, cmd.redo = phaseQueued, nil, nil, nil, nil, nil, false, false
}

// expiryError returns the error for a command that has passed its deadline or waited too long for a handler, or nil if
// it may continue. The code is unknown_outcome if the command may still be committed.
func (cmd *command) expiryError(now time.Time) error {
	late := !cmd.call.Deadline.IsZero() && now.After(cmd.call.Deadline)
	switch {
	case cmd.phase == phaseDecided && cmd.write != nil && late:
		return errs.New(errs.UnknownOutcome, "deadline exceeded while storing the command's result; it may have been committed; retry with the same ID")
	case cmd.phase == phaseInTask && late:
		return errs.New(errs.UnknownOutcome, "deadline exceeded while the handler was executing the command; it may still be committed; retry with the same ID")
	case cmd.phase == phaseQueued && cmd.call.Canceled():
		return ErrCanceled()
	case cmd.phase == phaseQueued && (cmd.entity.awaitsHandler || len(cmd.entity.kind.bindings) == 0) && cmd.call.hasWaitedForHandler(now):
		return errNoHandler(cmd.entity.kind, cmd.entity.key)
	case late && cmd.delayedBy != "":
		return errRetryTimeout(cmd.delayedBy)
	case late:
		return errs.New(errs.Unavailable, "deadline exceeded before the command was executed; nothing was written; retry later")
	}
	return nil
}

// describeRetry describes a handler's request to decide a command again after a delay.
func describeRetry(command, reason string, after time.Duration) string {
	if reason == "" {
		return fmt.Sprintf("the handler asked to retry %s after %v", command, after)
	}
	return fmt.Sprintf("the handler asked to retry %s after %v (%.500s)", command, after, reason)
}

// errRetryTimeout returns the error for a call whose deadline has passed after the retry request that request describes.
func errRetryTimeout(request string) *errs.Error {
	return errs.New(errs.Unavailable, "deadline exceeded because %s; nothing was written; retry later, or with a longer timeout", request)
}

// contentDigest returns the hash of the command's name and payload, and caches it. It excludes the ID, so that a
// command that crashes handlers is recognized when it is resent with a new ID.
func (cmd *command) contentDigest() [32]byte {
	if cmd.digest == ([32]byte{}) {
		cmd.digest = event.RequestDigest(cmd.call.Command, &cmd.call.Payload)
	}
	return cmd.digest
}

// write is the commit that stores one decision. Its fields are the parts of an event.Call, laid out so that a typical
// commit needs a single allocation.
type write struct {
	call     event.Call
	commit   event.Commit
	append   [1]event.Append
	event    [1]event.Prepared // backing store for a decision with one event
	id       [40]byte          // backing store for a short command ID
	cmd      *command
	resolved bool // the log has reported the outcome
	// submitter selects the submitter, modulo their number.
	submitter uint64

	decided *decidedWrite // set if the states after its events will be read
}

// position returns the position of the entity's last event in a stored write.
func (w *write) position() position.Position {
	p := w.call.Outcome.Position
	if len(w.commit.Streams) > 1 {
		p.Offset = w.call.Outcome.Streams[0].LastOffset // the commit ends with actions or a receipt
	}
	return p
}

// lastRevision returns the revision of a stored write's last event. It is higher than expected if the write starts a
// stream in a topic from which retention has deleted whole streams, because revisions never restart.
func (w *write) lastRevision() uint64 {
	if streams := w.call.Outcome.Streams; len(streams) > 0 {
		return max(w.cmd.revision, streams[0].LastRevision)
	}
	return w.cmd.revision
}

// lastEventID returns the ID of the write's last event.
func (w *write) lastEventID() []byte {
	events := w.append[0].Events
	return events[len(events)-1].ID
}

// commandQueue is an intrusive FIFO queue of commands.
type commandQueue struct{ first, last *command }

// push appends c to the queue.
func (l *commandQueue) push(c *command) {
	c.next = nil
	if l.last == nil {
		l.first = c
	} else {
		l.last.next = c
	}
	l.last = c
}

// pop removes and returns the first command, or nil if the queue is empty.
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
