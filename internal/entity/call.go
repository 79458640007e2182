package entity

import (
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Request is what a caller asks of an entity. Every protocol decodes into it, and it travels as a whole to the node that
// runs the entity. Its fields are those of gesta.v1.ExecuteRequest, with these rules:
//   - Command is empty for a state query. With Strict, such a query accepts only StateVersion, and does not wait for a
//     build that fits it.
//   - If ID is empty, the command gets a generated ID and is not deduplicated.
//   - Metadata is sorted by name and has no duplicate names.
type Request = wire.ExecuteRequest

// Call is a caller's request to an entity: a command or a state query. It also receives the result. The memory that it
// refers to must not change until Done is called.
type Call struct {
	Request
	// RequestContext is opaque data, such as headers, that is passed from the caller to the handler. It is not part of
	// the command: it is not stored, and may differ on a retry.
	RequestContext []byte
	// Receipt, if not nil, is stored atomically with the command's events. If its stream is not at the expected
	// revision, nothing is written and the call fails with an error for which event.IsReceiptConflict is true. An
	// outcome without events does not store it.
	Receipt *event.Receipt
	// Part is set if the command belongs to a transaction.
	Part *Part
	// Caller becomes the commit's caller. The gateway sets it, and handlers do not see it.
	Caller event.Caller
	// Hops is the number of consecutive actions that led to the command, or 0 if it was not sent by an action.
	Hops int
	// FromEvents requests a state folded from all events, without snapshots.
	FromEvents bool
	// Background makes a past-state read wait for a handler's capacity behind all commands.
	Background bool
	// Follows makes a Background read wait only behind earlier commands, because its view must keep up with them.
	Follows bool
	// ForExpressions makes AsJSON convert a state as expressions read it, and only with the descriptors of handlers. The
	// caller applies the registered ones, of which its node may have a newer version.
	ForExpressions bool
	// Unverified makes a past-state read build on the snapshot that commands use, even if that is stale.
	Unverified bool
	// InBatch marks the read of a state that Dispatcher.DecidedStates has not found.
	InBatch bool
	// Applied is set if the local replica has everything that a past-state read must see, so that it needs no barrier.
	Applied bool
	// Forwarded is true if the call came from another node. It is not forwarded again.
	Forwarded bool
	// Resent is true if the gateway has sent the call again after an attempt with an unknown outcome.
	Resent bool
	// Unreadable describes the stored data that earlier attempts have found some build unable to read.
	Unreadable Unreadable
	// Crashes is the number of handler processes that the command has crashed on other nodes.
	Crashes int
	// Received is the arrival time, and Deadline is when the caller stops waiting.
	Received, Deadline time.Time
	// ClockShift is how far the clock of handlers and timers has been advanced for testing. It does not affect
	// timeouts.
	ClockShift time.Duration
	// Abandoned, if not nil, has the effect of Cancel when it is closed. Many calls can share it.
	Abandoned <-chan struct{}
	// Done is called once, on the dispatcher's goroutine, after Outcome and Err are set. It must not block.
	Done func(*Call)
	// User is for the caller's own use.
	User any

	Outcome Outcome // valid if Err is nil
	Err     error

	canceled atomic.Bool
	servedBy *KindConfig // of the handler that received the call last, if any
}

// Cancel marks the call as abandoned by its caller, so that it is not started. A call in progress continues.
func (c *Call) Cancel() { c.canceled.Store(true) }

// ErrCanceled returns the error for a call that was dropped because its caller had abandoned it.
func ErrCanceled() error {
	return errs.New(errs.Unavailable, "the caller canceled before the command was executed; nothing was written")
}

// Canceled reports whether the caller has abandoned the call.
func (c *Call) Canceled() bool {
	select {
	case <-c.Abandoned:
		return true
	default:
		return c.canceled.Load()
	}
}

// hasWaitedForHandler reports whether the call may no longer wait for a suitable handler to attach.
func (c *Call) hasWaitedForHandler(now time.Time) bool {
	return now.Sub(c.Received) >= handlerWaitTimeout || (!c.Deadline.IsZero() && now.After(c.Deadline))
}

// presentedTime returns the arrival time on the clock of handlers and timers.
func (c *Call) presentedTime() time.Time { return c.Received.Add(c.ClockShift) }

// deadlineNanos returns the deadline in Unix nanoseconds, or 0 if there is none.
func (c *Call) deadlineNanos() int64 {
	if c.Deadline.IsZero() {
		return 0
	}
	return c.Deadline.UnixNano()
}

// Outcome is the result of a successful call.
type Outcome struct {
	Reply    *event.Payload    // the handler's reply, if any
	Revision uint64            // the entity's revision after the call
	Position position.Position // log position of the event at Revision
	State    *event.State      // set for ReturnState and for state queries
	Events   int               // number of events that the command wrote
	// Repeated is true if a command with the same ID had already been executed. This call then had no effect, and the
	// other fields describe the original.
	Repeated bool
	// Overtaken is true if another producer wrote to a Kafka-backed stream between the decision and its commit. The
	// events were stored nevertheless, and State is nil.
	Overtaken bool
}

// The messages of the handler protocol. They must not be modified after they are sent.
type (
	// Task is a unit of work for a handler.
	Task = handling.Task
	// Command is a call as it is presented to a handler.
	Command = handling.Command
	// Result is a handler's response to a task.
	Result = handling.Result
	// Decision is a handler's response to one command.
	Decision = handling.Decision
	// Verdict classifies a decision.
	Verdict = handling.Verdict
	// Frame is a batch of messages for a handler.
	Frame = handling.Frame
	// Evict instructs a handler to discard a session.
	Evict = handling.Evict
	// Fault describes an invalid result.
	Fault = handling.Fault
)

// The bases of tasks.
const (
	// The bases of a task. Hot uses the handler's session as it is, Warm first adds events to it, and Cold starts a new
	// session.
	Hot  = handling.Hot
	Warm = handling.Warm
	Cold = handling.Cold
)

// The verdicts.
const (
	// The verdicts of a decision. Later asks for the command to be retried after a delay.
	Accepted = handling.Accepted
	Rejected = handling.Rejected
	Later    = handling.Later
	Failed   = handling.Failed
)
