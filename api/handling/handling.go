// Package handling defines the handler protocol (gesta.v1.Runtime) as Go values, for a node and a handler in the same
// process.
//
// Applications do not use it directly. Package client turns entities into handlers, and package gesta connects them to
// a node. runtime.proto documents the messages in detail. A message belongs to its receiver once it is passed, and the
// sender must not modify it. Its strings and byte slices may share memory.
package handling

import (
	"fmt"
	"time"
)

// Link is the handler's side of an attachment. Calls of Receive must be serialized; the other methods are safe for
// concurrent use.
type Link interface {
	// Receive waits for work and stores it in f, reusing its slices. It returns io.EOF after a normal end, and another
	// error if the attachment failed.
	Receive(f *Frame) error
	// Results submits results and grants credit for that many more commands.
	Results(rs []*Result, credit int)
	// Drain asks the node to stop sending tasks, and to confirm this after the last one.
	Drain(reason string)
	// Detach ends the attachment and unblocks Receive. Tasks in flight are reassigned to other handlers.
	Detach(reason string)
}

// Frame is a batch of messages for a handler.
type Frame struct {
	Evicts []Evict
	Tasks  []*Task
	Faults []Fault
	// Drain, if not empty, is the reason why the handler should finish its tasks and detach.
	Drain string
	// Warnings describe problems with the handler's build, for its log.
	Warnings []string
	// Invitations ask the handler's process to attach to further nodes.
	Invitations []Invitation
}

// Invitation is a gesta.v1.Invitation.
type Invitation struct {
	NodeID, Address string
	Ticket          []byte
}

// Empty reports whether the frame has no content.
func (f *Frame) Empty() bool {
	return len(f.Evicts) == 0 && len(f.Tasks) == 0 && len(f.Faults) == 0 && f.Drain == "" && len(f.Warnings) == 0 &&
		len(f.Invitations) == 0
}

// Evict instructs a handler to discard a session.
type Evict struct {
	Kind, Key string
	Session   uint64
}

// Fault describes an invalid result.
type Fault struct {
	TaskID    uint64
	Kind, Key string
	Err       error
}

// Task is a unit of work for one entity: events to fold, followed by commands to decide or a request for the state.
type Task struct {
	ID        uint64
	Kind, Key string
	Session   uint64
	Revision  uint64
	Base      Base
	// Carried is the snapshot to start from, or nil. CarriedAt is its revision.
	Carried   *State
	CarriedAt uint64
	// Events are encoded gesta.v1.RecordedEvent messages.
	Events [][]byte
	More   bool
	// Follows is true for the second and later parts of a multipart task.
	Follows   bool
	Commands  []*Command
	StateAt   uint64
	WantState bool
	// EveryState requests the state after each decided event.
	EveryState bool
}

// Base describes the state from which a task starts. The values are those of gesta.v1.TaskBase.
type Base uint8

// Hot uses the cached session, Warm first adds events to it, and Cold starts a new session.
const (
	Hot Base = iota + 1
	Warm
	Cold
)

// Command is a command as presented to a handler.
type Command struct {
	ID      string
	Name    string
	Payload *Payload
	// Metadata is sorted by name and has no duplicate names.
	Metadata    []Pair
	ReturnState bool
	Received    int64 // Unix nanoseconds
	// Deadline is when the caller stops waiting, in Unix nanoseconds, or 0 if unknown.
	Deadline int64
	// Aside is opaque request context that the receiving server passes to an in-process handler.
	Aside []byte
	// Direct is true if a caller has just sent the command, and false if it comes from stored data.
	Direct bool
}

// Pair is a metadata entry.
type Pair struct{ Name, Value string }

// Payload is application data, with its media type and type name.
type Payload struct {
	ContentType, Type string
	Data              []byte
}

// State is an entity's state, as encoded by its handler. Version is the schema version of the state's type.
type State struct {
	Version uint32
	Payload
}

// Result is a handler's response to a task.
type Result struct {
	TaskID    uint64
	Decisions []Decision
	Kept      bool
	Revision  uint64
	// State is the requested state, and StateRevision is its revision.
	State         *State
	StateRevision uint64
	Missing       bool
	// Failed is true if the whole task failed. Failure gives the reason.
	Failed  bool
	Failure string
	// Err optionally accompanies Failed. It is a coded error that callers receive instead of Failure.
	Err error
	// Lost accompanies Failed if the handler crashed or hung during the task. The task is retried a limited number of
	// times.
	Lost bool
	// Away accompanies Failed if the handler was unavailable, so a retry may succeed.
	Away bool
}

// Verdict classifies a decision.
type Verdict uint8

// The verdicts. The zero value is invalid, and a decision that has it is a fault.
const (
	Accepted Verdict = iota + 1
	Rejected
	Later
	Failed
)

// String returns the verdict's name, for use in messages.
func (v Verdict) String() string {
	switch v {
	case Accepted:
		return "accepted"
	case Rejected:
		return "rejected"
	case Later:
		return "retry"
	case Failed:
		return "failed"
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// Decision is a handler's response to one command.
type Decision struct {
	Verdict Verdict
	// Events are encoded gesta.v1.Event messages.
	Events [][]byte
	Reply  *Payload
	// State is the state after the decision, and StateRevision is its revision.
	State         *State
	StateRevision uint64
	// EarlierStates is empty, or has the state after each event but the last.
	EarlierStates []State
	Delete        bool
	// Actions is ignored.
	//
	// Deprecated: Use ActionList.
	Actions int
	// ActionList holds the commands to send, and the timers to set or cancel.
	ActionList []Action
	// Code, Message and Details describe a rejection. Message also describes a retry or a failure.
	Code, Message string
	Details       map[string]string
	After         time.Duration
}
