package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// phase is the stage of a command's lifecycle.
type phase uint8

const (
	queued  phase = iota // waiting to be sent
	inTask               // sent to the handler
	settled              // waiting until the state that it was decided on is stored
	delayed              // waiting for a retry that the handler requested
	ended                // removed from the core
)

// command is the core's state for one call.
type command struct {
	call    *Call
	e       *entity
	phase   phase
	told    bool // the caller has its response; any remaining work only settles the log
	suspect bool // was in flight when a handler process crashed
	tries   int
	id      string // the caller's ID, or a generated one
	digest  [32]byte
	twins   []*Call
	next    *command // link in the entity's queue, task or decided list

	before, after *command // links in Core.pending

	// The fields below describe the decision.
	write    *write // nil if the decision writes nothing
	revision uint64 // the entity's revision after the command
	events   int
	reply    *event.Payload
	state    *event.State
	err      error
	asked    *Confirm     // the confirmation that covers it
	known    *event.Known // the original outcome, if the command is a duplicate
	proved   bool         // can be answered without a further confirmation
	redo     bool         // not decided; only keeps its place among the commands to redo
	due      time.Time
}

// write is the commit of a decision, in a single allocation.
type write struct {
	call   event.Call
	commit event.Commit
	append [1]event.Append
	event  [1]event.Prepared
	id     [40]byte // backing store for a short command ID
	cmd    *command
	known  bool // the log has reported the outcome
}

// commandQueue is an intrusive FIFO queue of commands.
type list struct{ first, last *command }

func (l *list) push(c *command) {
	c.next = nil
	if l.last == nil {
		l.first = c
	} else {
		l.last.next = c
	}
	l.last = c
}

func (l *list) pop() *command {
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
func (l *list) unpop(other *list) {
	if other.first == nil {
		return
	}
	if other.last.next = l.first; l.last == nil {
		l.last = other.last
	}
	l.first = other.first
	*other = list{}
}

// pendingList is an intrusive doubly linked list of commands, oldest first.
type commands struct{ first, last *command }

func (l *commands) add(c *command) {
	c.before, c.after = l.last, nil
	if l.last == nil {
		l.first = c
	} else {
		l.last.after = c
	}
	l.last = c
}

func (l *commands) remove(c *command) {
	if c.before == nil {
		l.first = c.after
	} else {
		c.before.after = c.after
	}
	if c.after == nil {
		l.last = c.before
	} else {
		c.after.before = c.before
	}
	c.before, c.after = nil, nil
}

// end answers a command and its duplicates, unless they have already been answered, and removes it from the core.
func (c *Core) end(cmd *command, o Outcome, err error) {
	if !cmd.told {
		cmd.told, cmd.call.Outcome = true, o
		c.answer(cmd.call, err)
	}
	if o.Repeated = o.Repeated || cmd.write != nil; err != nil {
		o = Outcome{}
	}
	for _, twin := range cmd.twins {
		twin.Outcome = o
		c.answer(twin, err)
	}
	cmd.twins = nil
	c.drop(cmd)
}

// drop removes a command from the core. It must not be in any of its entity's queues.
func (c *Core) drop(cmd *command) {
	cmd.phase = ended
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
