// Package errs defines the error codes, and the error type that carries a code from its origin to the API. It also
// confines panics to a single resource (Supervisor).
//
// Every code has a row in Table with its gRPC status, HTTP status, exit code, retry advice, meaning and remedy. A code
// survives wrapping with %w. The package is independent of any protocol: the servers map codes by the table and add
// nothing of their own.
package errs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
)

// Code classifies an error. All APIs and clients use the same codes.
type Code string

// The error codes. Table describes each one.
const (
	Invalid         Code = "invalid"
	Unauthenticated Code = "unauthenticated"
	Forbidden       Code = "forbidden"
	NotFound        Code = "not_found"
	Gone            Code = "gone"
	Exists          Code = "exists"
	Conflict        Code = "conflict"
	Rejected        Code = "rejected"
	TooLarge        Code = "too_large"
	Busy            Code = "busy"
	NoSpace         Code = "no_space"
	Trimmed         Code = "trimmed"
	NoLeader        Code = "no_leader"
	Unavailable     Code = "unavailable"
	UnknownOutcome  Code = "unknown_outcome"
	Corrupt         Code = "corrupt"
	Unsupported     Code = "unsupported"
	Internal        Code = "internal"
)

// Error is an error with a code, a human-readable message, and machine-readable details such as "field", "limit",
// "actual", "file" or "offset".
type Error struct {
	Code    Code
	Message string
	Details map[string]string
	Err     error // the error wrapped with %w, if any
}

// New returns an error with code c. The format supports %w, so errors.Is and errors.As find the wrapped error.
func New(c Code, format string, args ...any) *Error {
	formatted := fmt.Errorf(format, args...)
	return &Error{Code: c, Message: messageOf(formatted), Err: wrapped(formatted)}
}

// messageOf returns the text of err for users, to whom Go's wording of an expired context means nothing.
func messageOf(err error) string {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err.Error()
	}
	return strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), "the operation timed out")
}

// wrapped returns the operands of %w, without fmt's wrapper if there is only one.
func wrapped(err error) error {
	if one := errors.Unwrap(err); one != nil {
		return one
	}
	if _, several := err.(interface{ Unwrap() []error }); several {
		return err
	}
	return nil
}

// Error returns the message without the code.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the error that New wrapped with %w, or nil.
func (e *Error) Unwrap() error { return e.Err }

// With returns a copy of e with an additional detail. It does not modify e.
func (e *Error) With(key, value string) *Error {
	clone := *e
	clone.Details = make(map[string]string, len(e.Details)+1)
	maps.Copy(clone.Details, e.Details)
	clone.Details[key] = value
	return &clone
}

// CodeOf returns the code of the first *Error in err's chain. A context error is Unavailable, because only the caller
// knows whether something may have been written. Any other error is Internal, and nil has the code "".
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	return As(err).Code
}

// As returns the first *Error in err's chain, with err's full text as its message so that the wrapping context is
// preserved. If there is none, it converts err as described for CodeOf. It returns nil for nil.
func As(err error) *Error {
	if err == nil {
		return nil
	}
	var e *Error
	switch {
	case errors.As(err, &e):
		return e.withMessageOf(err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &Error{Code: Unavailable, Message: messageOf(err), Err: err}
	}
	return &Error{Code: Internal, Message: err.Error(), Err: err}
}

// withMessageOf returns e with the text of the error that wraps it.
func (e *Error) withMessageOf(outer error) *Error {
	if outer == error(e) {
		return e
	}
	copied := *e
	copied.Message, copied.Err = messageOf(outer), outer
	return &copied
}
