package entity

import (
	"time"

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
	e          *entity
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
	confirm   *Confirm     // the confirmation that covers it
	original  *event.Known // the original outcome, if the command is a duplicate
	confirmed bool         // can be answered without a further confirmation
	redo      bool         // not decided; only keeps its place among the commands to redo
	due       time.Time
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

// pendingList is an intrusive doubly linked list of commands, oldest first.
type pendingList struct{ first, last *command }

func (l *pendingList) add(c *command) {
	c.prevPending, c.nextPending = l.last, nil
	if l.last == nil {
		l.first = c
	} else {
		l.last.nextPending = c
	}
	l.last = c
}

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

// end answers a command and its duplicates, unless they have already been answered, and removes it from the core.
func (c *Core) end(cmd *command, o Outcome, err error) {
	if !cmd.answered {
		cmd.answered, cmd.call.Outcome = true, o
		c.answer(cmd.call, err)
	}
	if o.Repeated = o.Repeated || cmd.write != nil; err != nil {
		o = Outcome{}
	}
	for _, duplicate := range cmd.duplicates {
		duplicate.Outcome = o
		c.answer(duplicate, err)
	}
	cmd.duplicates = nil
	c.drop(cmd)
}

// drop removes a command from the core. It must not be in any of its entity's queues.
func (c *Core) drop(cmd *command) {
	cmd.phase = phaseEnded
	c.pending.remove(cmd)
	cmd.e.kind.queued--
	cmd.e.count--
	if id := cmd.call.ID; id != "" {
		at := idKey{cmd.e, id}
		if c.byID[at] == cmd {
			delete(c.byID, at)
		}
	}
}
