package subscription

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

// Fault classifies a failure by its cause.
type Fault uint8

// The fault classes. A sink must derive them from error codes, never from message text.
const (
	// FaultUnknown means that either the event or the sink is the cause. Another stream's result decides.
	FaultUnknown Fault = iota
	// FaultEvent means that the sink rejected this event but would accept others.
	FaultEvent
	// FaultSink means that the sink currently accepts no events. Nothing is parked.
	FaultSink
	// FaultSize means that a smaller batch may succeed. For a single event, it is equivalent to FaultEvent, or
	// with MayBeOutage to FaultUnknown.
	FaultSize
	// FaultTransient means that a retry should succeed, as after a deadlock or a lost prepared statement. It does not
	// count as an attempt.
	FaultTransient
	// FaultPark means that the sink has examined the event and retrying cannot help. The stream is parked immediately.
	FaultPark
	// FaultStop means that an operator must act as the message describes. The subscription stops until it is resumed.
	FaultStop
)

// Failure describes why a sink did not accept events. Its field names are part of the peer protocol.
type Failure struct {
	Fault Fault
	// Code is the sink's error code, such as an HTTP status or a SQLSTATE. Code, Table and Column are safe to store.
	Code, Table, Column string
	// Message is the sink's own error message. It may quote user data, so it is shown while the worker runs but is
	// never stored.
	Message string `json:"Words"` // peers know it by this name
	// Lost means that the connection to the sink or consumer was lost and nothing else is known. The first such failure
	// is retried immediately. With FaultTransient, all of them are.
	Lost bool
	// Partial qualifies FaultSink: the outage may affect only some streams, so the others are still tried.
	Partial bool `json:",omitempty"`
	// Reason, if set, is stored instead of the code.
	Reason string
	// Category explains Code without quoting user data, for example as handler_failed. It is shown in Summary, but is
	// neither stored nor sent to peers.
	Category string `json:"-"`
	// RetryAfter is the delay that the sink requested, or 0. With FaultEvent, it applies only to the event.
	RetryAfter time.Duration
	// TimedOut is set if the sink did not respond in time. It is not sent to peers.
	TimedOut bool `json:"-"`
	// LoginRejected qualifies FaultSink. Package login schedules the next login, so the lane does not back off.
	LoginRejected bool `json:"-"`
	// MayBeOutage is set for a response that a sink also gives to every event while it is broken or overloaded, such as
	// status 500 or a statement timeout.
	MayBeOutage bool `json:"-"`
	// NamesCommand qualifies FaultStop: Message names the command that continues the subscription.
	NamesCommand bool `json:"-"`

	// The lane sets the remaining fields, and they are not sent to peers.
	Quotes   *sensitive.Subject `json:"-"` // the events that Message may quote, or nil
	Event    HoldKey            `json:"-"` // the event of the batch that an operator can skip, if it is known
	panicked error              // the recovered panic that caused the failure, if any
}

// CodeNoResponse is the Code of a failure in which the sink or consumer did not respond.
const CodeNoResponse = "no answer"

// ReasonNoHandler is the Reason of a failure to call an entity whose kind has no handler.
const ReasonNoHandler = "no handler"

// Errors that TxSink.Commit may return in addition to a *Failure.
var (
	ErrCheckpointConflict = errors.New("the checkpoint was modified concurrently")
	ErrOutcomeUnknown     = errors.New("the transaction may have been committed")
	// ErrBehind is returned by Rebuilder.Replace if it blocked the live table but the rebuilt table did not catch up.
	ErrBehind = errors.New("timed out waiting for the rebuilt table to catch up")
)

// EventFailure returns the failure of an event that cannot be converted for its sink because of err.
func EventFailure(err error) *Failure {
	return (&Failure{Fault: FaultEvent, Message: err.Error()}).CausedBy(err)
}

// EntityFailure classifies the error of a call to an entity.
func EntityFailure(err error) *Failure {
	e := errs.As(err)
	f := &Failure{Code: string(e.Code), Message: e.Message, Category: e.Details["reason"], MayBeOutage: e.Code == errs.Unavailable}
	switch e.Code {
	case errs.Rejected:
		f.Fault, f.Code = FaultEvent, e.Details["rejection_code"]
	case errs.Gone, errs.Trimmed:
		f.Fault = FaultEvent
	case errs.UnknownOutcome:
		f.Fault = FaultTransient
	case errs.NoSpace:
		f.Fault = FaultSink
	case errs.Busy, errs.NoLeader:
		f.Fault, f.Partial = FaultSink, true
	case errs.Unavailable:
		switch e.Details["reason"] {
		case "no_handler":
			f.Fault, f.Partial, f.Reason = FaultSink, true, ReasonNoHandler
		case "handler_lost":
			f.Fault, f.Partial = FaultSink, true
		}
	}
	return f.CausedBy(err)
}

// AsFailure returns the *Failure in err's chain, or a FaultUnknown failure with err's message.
func AsFailure(err error) *Failure {
	var f *Failure
	if errors.As(err, &f) {
		return f
	}
	return &Failure{Message: err.Error()}
}

// IsClassified reports whether a sink must return err unchanged, because the worker already knows how to handle it.
func IsClassified(err error) bool {
	var f *Failure
	return err == nil || errors.As(err, &f) || errors.Is(err, ErrCheckpointConflict) || errors.Is(err, ErrOutcomeUnknown) ||
		errs.AsPanic(err) != nil
}

// CausedBy keeps err in f's chain if it is a recovered panic, so that it stops the lane regardless of f.Fault.
func (f *Failure) CausedBy(err error) *Failure {
	if errs.AsPanic(err) != nil {
		f.panicked = err
	}
	return f
}

// Unwrap returns the recovered panic that caused the failure, or nil.
func (f *Failure) Unwrap() error { return f.panicked }

// Error returns the failure including the sink's own message. If that may quote events, the result is marked by package
// sensitive.
func (f *Failure) Error() string {
	text := f.StoredReason() + ": " + f.Message
	switch {
	case f.Message == "":
		return f.StoredReason()
	case f.Code+f.Table+f.Column == "":
		text = f.Message
	}
	if f.Quotes == nil {
		return text
	}
	return sensitive.Mark(*f.Quotes, f.Summary(), text)
}

// Summary describes the failure without the sink's message.
func (f *Failure) Summary() string {
	if f.Reason+f.Code+f.Table+f.Column == "" {
		return "delivery failed"
	}
	if f.Reason == "" && f.Category != "" {
		return f.StoredReason() + ": " + f.Category
	}
	return f.StoredReason()
}

// StoredReason returns the part of the failure that is safe to store: Reason, or else the code, table and column.
func (f *Failure) StoredReason() string {
	if f.Reason != "" {
		return f.Reason
	}
	var parts []string
	for _, part := range []struct{ name, value string }{{"code", f.Code}, {"table", f.Table}, {"column", f.Column}} {
		if part.name == "code" && part.value == CodeNoResponse {
			parts = append(parts, "no response")
		} else if part.value != "" {
			parts = append(parts, part.name+" "+part.value)
		}
	}
	if len(parts) == 0 {
		return "refused"
	}
	return strings.Join(parts, ", ")
}

// IsTimeout reports whether err means that an external system was too slow or too busy, so that a retry may succeed.
func IsTimeout(err error) bool {
	var f *Failure
	var timeout net.Error
	return errors.As(err, &f) && (f.TimedOut || f.Fault == FaultTransient) || errors.Is(err, context.DeadlineExceeded) ||
		errors.As(err, &timeout) && timeout.Timeout()
}

// UnknownOutcomeError is ErrOutcomeUnknown with the reason why the sink received no response.
type UnknownOutcomeError struct{ Reason string }

func (e *UnknownOutcomeError) Error() string { return ErrOutcomeUnknown.Error() + ": " + e.Reason }

// Unwrap returns ErrOutcomeUnknown.
func (e *UnknownOutcomeError) Unwrap() error { return ErrOutcomeUnknown }
