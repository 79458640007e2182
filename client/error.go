package client

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Code classifies an error. The values are the server's error codes.
type Code string

// The error codes.
const (
	CodeInvalid         Code = "invalid"         // malformed or out of range; see the detail "field"
	CodeUnauthenticated Code = "unauthenticated" // missing or invalid credentials
	CodeForbidden       Code = "forbidden"       // permission denied
	CodeNotFound        Code = "not_found"       // does not exist
	CodeGone            Code = "gone"            // was deleted
	CodeExists          Code = "exists"          // already exists
	CodeConflict        Code = "conflict"        // expectation or condition not met; see the detail "actual_revision", or ConflictOf
	CodeRejected        Code = "rejected"        // the handler rejected the command
	CodeTooLarge        Code = "too_large"       // exceeds the limit named in the error
	CodeBusy            Code = "busy"            // a queue or quota is full; nothing was written; retried
	CodeNoSpace         Code = "no_space"        // the server is low on disk space; nothing was written
	CodeTrimmed         Code = "trimmed"         // position no longer retained; names the first available one
	CodeNoLeader        Code = "no_leader"       // nothing was written; retried
	CodeUnavailable     Code = "unavailable"     // nothing was written; retried
	CodeUnknownOutcome  Code = "unknown_outcome" // may have been written; retry with the same IDs
	CodeCorrupt         Code = "corrupt"         // corrupt data; names the file and offset
	CodeUnsupported     Code = "unsupported"     // the server does not support this version or feature
	CodeInternal        Code = "internal"        // a bug in the server or the client
)

// Error is the type of every error that this package returns, except io.EOF at the end of a read.
type Error struct {
	Code    Code
	Message string            // human-readable
	Details map[string]string // machine-readable, for example field, limit or actual_revision
	// IDs identifies a write with CodeUnknownOutcome, so that the caller can repeat it. It lists the event IDs of an
	// append in order, or the ID of a command or deletion. An ID that the server derives from a [CommandID] is empty.
	IDs []string

	cause         error // the context or transport error, for errors.Is
	final         bool  // do not retry, even if the code is retryable
	foreign       bool  // the peer is not a Gesta server
	unimplemented bool  // this node does not implement the call, but another may
}

// Error returns the code and the message.
func (e *Error) Error() string { return string(e.Code) + ": " + e.Message }

// Unwrap returns the underlying context or transport error, if any.
func (e *Error) Unwrap() error { return e.cause }

// Because returns a copy of e that wraps cause, for use with errors.Is and errors.As.
func (e *Error) Because(cause error) *Error {
	c := *e
	c.cause = cause
	return &c
}

// CodeOf returns the code of the first *Error in err's chain. It returns "" for nil, and [CodeInternal] if the chain
// has no *Error.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return CodeInternal
}

// retryable reports whether a call that failed with e may be retried.
func (e *Error) retryable() bool {
	if e.final {
		return false
	}
	switch e.Code {
	case CodeBusy, CodeNoLeader, CodeUnavailable, CodeUnknownOutcome:
		return true
	}
	return false
}

// definitive reports whether e proves that no attempt of the call was or will be written, including an unanswered
// attempt that is still in flight. This is true if the server has evaluated the call's IDs and conditions and the
// rejection is permanent. A rejection before that point, such as for disk space or permissions, proves nothing about
// earlier attempts.
func (e *Error) definitive() bool {
	switch e.Code {
	case CodeInvalid, CodeGone:
		return true
	}
	return e.Code == CodeConflict && e.Details["lasting"] != ""
}

// with returns a copy of e with an additional detail.
func (e *Error) with(key, value string) *Error {
	c := *e
	c.Details = maps.Clone(e.Details)
	if c.Details == nil {
		c.Details = map[string]string{}
	}
	c.Details[key] = value
	return &c
}

// errorOf converts the gRPC error of a read-only call to an *Error. The bool reports whether the server supplied the
// code; otherwise the code is derived from the gRPC status.
func errorOf(addr string, err error) (*Error, bool) {
	if e, ok := err.(*Error); ok {
		return e, true // from clusterAffinity.checkError
	}
	st, ok := status.FromError(err)
	if !ok {
		return &Error{Code: CodeInternal, Message: err.Error(), cause: err}, false
	}
	for _, d := range st.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.GetDomain() == "gesta" {
			return &Error{Code: Code(info.GetReason()), Message: explainUnknownField(addr, st.Message()), Details: info.GetMetadata()}, true
		}
	}
	e := &Error{Code: codeOfStatus(st.Code()), Message: hint(addr, st, err), cause: causeOf(st.Code(), err)}
	switch httpCode := httpStatusOf(err); {
	case strings.Contains(st.Message(), streamReset): // gRPC maps some resets to the codes of refusals
		e.Code = CodeUnavailable
	case st.Code() == codes.Unauthenticated, st.Code() == codes.PermissionDenied: // sent by a proxy
	case httpCode == http.StatusRequestEntityTooLarge, exceedsMessageLimit(st):
		e.Code = CodeTooLarge
	case httpCode != 0, strings.Contains(st.Message(), "without sending trailers"):
		e.Code = CodeUnavailable
		e.foreign = isRefusal(httpCode)
	}
	e.unimplemented = st.Code() == codes.Unimplemented
	return e, false
}

// isRefusal reports whether an HTTP status comes from a server that does not pass the call to Gesta. It excludes a
// proxy's errors for an unavailable backend or a timeout, because the server may have received those calls.
func isRefusal(httpCode int) bool {
	const clientClosedRequest = 499
	transient := httpCode == http.StatusRequestTimeout || httpCode == http.StatusTooManyRequests
	return httpCode == http.StatusOK || (httpCode >= 300 && httpCode < clientClosedRequest && !transient)
}

// exceedsMessageLimit reports whether gRPC rejected a message for its size.
func exceedsMessageLimit(st *status.Status) bool {
	return st.Code() == codes.ResourceExhausted && strings.Contains(st.Message(), "larger than max")
}

// httpStatusOf returns the HTTP status of a response that was not gRPC, or 0.
func httpStatusOf(err error) int {
	_, text, _ := strings.Cut(status.Convert(err).Message(), httpStatus)
	code, _ := strconv.Atoi(text[:min(3, len(text))]) // 0 if there is none
	return code
}

// httpStatus is the prefix that gRPC uses to report an HTTP status.
const httpStatus = "unexpected HTTP status code received from server: "

// streamReset is how gRPC reports that the peer reset an HTTP/2 stream.
const streamReset = "terminated by RST_STREAM"

// notProcessed reports whether the peer declined a call for now, before it passed the call on.
func notProcessed(err error) bool {
	text := status.Convert(err).Message()
	afterGoAway := text == "the connection is draining"
	return afterGoAway || strings.HasSuffix(text, "REFUSED_STREAM") || httpStatusOf(err) == http.StatusTooManyRequests
}

// writeErrorOf is like errorOf, for a call that may have written. A transport failure becomes CodeUnknownOutcome,
// unless its status can occur only before the server's handler runs. Once a node has responded, a page with status 200
// no longer indicates a wrong address: a proxy may have sent it in place of a lost response.
func writeErrorOf(addr string, err error, everResponded bool) *Error {
	e, fromServer := errorOf(addr, err)
	if everResponded && httpStatusOf(err) == http.StatusOK {
		e.foreign = false
	}
	if fromServer || e.foreign || notProcessed(err) {
		return e
	}
	switch e.Code {
	case CodeUnsupported, CodeUnauthenticated, CodeForbidden, CodeTooLarge:
		return e
	}
	return lostError(e)
}

// lostError turns e into the error for a write whose response was lost.
func lostError(e *Error) *Error {
	e.Code = CodeUnknownOutcome
	e.Message = "no response arrived, so the write may have been committed: " + e.Message
	return e
}

// codeOfStatus maps a gRPC code to an error code, for a status that did not come from a Gesta server.
func codeOfStatus(c codes.Code) Code {
	switch c {
	case codes.InvalidArgument:
		return CodeInvalid
	case codes.NotFound:
		return CodeNotFound
	case codes.Unauthenticated:
		return CodeUnauthenticated
	case codes.PermissionDenied:
		return CodeForbidden
	case codes.Unimplemented:
		return CodeUnsupported
	case codes.Unavailable, codes.Canceled, codes.DeadlineExceeded, codes.ResourceExhausted:
		return CodeUnavailable
	}
	return CodeInternal
}

// causeOf returns the context error that corresponds to c, or err if there is none.
func causeOf(c codes.Code, err error) error {
	switch c {
	case codes.Canceled:
		return context.Canceled
	case codes.DeadlineExceeded:
		return context.DeadlineExceeded
	}
	return err
}
