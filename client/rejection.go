package client

import (
	"errors"
	"fmt"
	"maps"
	"time"
)

// Rejection is a handler's refusal of a command. Nothing is written, and the caller receives an error with
// [CodeRejected]. If the rejection's code is "invalid" and the detail "field" names the malformed part of the command,
// the caller receives [CodeInvalid] instead.
type Rejection struct {
	Code    string            // machine-readable, for example insufficient_funds
	Message string            // human-readable
	Details map[string]string // machine-readable
}

// Reject returns the error with which Decide rejects a command.
func Reject(code, format string, values ...any) *Rejection {
	return &Rejection{Code: code, Message: fmt.Sprintf(format, values...)}
}

// With returns a copy of the rejection with an additional detail.
func (r *Rejection) With(name, value string) *Rejection {
	c := *r
	c.Details = maps.Clone(r.Details)
	if c.Details == nil {
		c.Details = map[string]string{}
	}
	c.Details[name] = value
	return &c
}

// Error returns the code and the message.
func (r *Rejection) Error() string { return r.Code + ": " + r.Message }

// rejectionCode is the error detail that holds the handler's rejection code.
const rejectionCode = "rejection_code"

// RejectionOf returns the handler's rejection that err represents, or nil if err is not a rejection.
func RejectionOf(err error) *Rejection {
	var own *Rejection
	if errors.As(err, &own) {
		return own
	}
	var e *Error
	if !errors.As(err, &e) || e.Code != CodeRejected {
		return nil
	}
	r := &Rejection{Code: e.Details[rejectionCode], Message: e.Message, Details: maps.Clone(e.Details)}
	delete(r.Details, rejectionCode)
	return r
}

// Retry is an error with which Decide asks the server to retry the command later.
type Retry struct {
	After   time.Duration // from 1 ms to 1 min
	Message string        // human-readable reason
}

// RetryAfter returns an error with which Decide asks the server to retry the command after d. The command is retried
// only as long as its caller is waiting.
func RetryAfter(d time.Duration, format string, values ...any) *Retry {
	return &Retry{After: d, Message: fmt.Sprintf(format, values...)}
}

// Error returns the message.
func (r *Retry) Error() string { return fmt.Sprintf("retry in %v: %s", r.After, r.Message) }
