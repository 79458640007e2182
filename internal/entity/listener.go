package entity

import "time"

// Listener receives notifications for metrics. Any field may be nil, and no callback may block.
type Listener struct {
	// Executed is called for each completed command and state query.
	Executed func(kind string, elapsed time.Duration, repeated bool, err error)
	// Answered is like Executed, but omits duplicates and receives the call, which it must not retain.
	Answered func(call *Call, elapsed time.Duration, err error)
	// Loaded is called after an entity is loaded, with the number of events and the duration.
	Loaded func(kind string, events int, elapsed time.Duration)
	// Evicted is called when an entity is evicted from memory, with the reason "idle" or "budget".
	Evicted func(kind, reason string)
	// Reset is called when an entity must be reloaded from the log.
	Reset func(kind string)
	// Faulted is called for each handler fault: "result" for an invalid result, "failure" for a reported failure or a
	// timeout, and "state" for a snapshot that could not be stored.
	Faulted func(kind, what string)
	// FaultCause is called with the cause of each invalid result or failure. It is marked by package sensitive.
	FaultCause func(kind, cause string)
	// Outgrown is called with the size of a state that is too large for a snapshot. It is called with 0 when the kind's
	// latest such entity fits again or is deleted.
	Outgrown func(kind, key string, bytes int)
	// Breaker is called when a circuit breaker opens or closes.
	Breaker func(kind string, open bool)
	// MissingCommands is called with the names of the commands that pending timers or actions use and that no attached
	// handler of a kind supports, whenever those may have changed. commands is empty if there are none.
	MissingCommands func(kind, commands string)
	// FieldDropped is called when a command is sent to a build that does not read all its fields, for each of the
	// first few. It must not retain command without copying it.
	FieldDropped func(kind, command, field, build string)
	// Reported is called with the kinds that this node serves, whenever they or its Report may have changed.
	Reported func([]Serving)
	// Attached is called with the number of handlers whenever one attaches, detaches or starts draining.
	Attached func(n int)
}

// callDone reports a call that has completed with err.
func (l *Listener) callDone(call *Call, now time.Time, repeated bool, err error) {
	elapsed := now.Sub(call.Received)
	if l.Executed != nil {
		l.Executed(call.Kind, elapsed, repeated, err)
	}
	if l.Answered != nil && !repeated {
		l.Answered(call, elapsed, err)
	}
}
