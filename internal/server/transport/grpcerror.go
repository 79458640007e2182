package transport

import (
	"context"
	"errors"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// maxStatusBytes limits the strings of an error sent to a peer. It is large because the peer passes the whole error on.
const maxStatusBytes = 64 << 10

// toStatus converts an error for the wire. Context errors become coded errors, because a wait that ended on this node
// does not mean that the peer's call was canceled.
func toStatus(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = errs.As(err)
	}
	return rpc.ToStatusWithin(err, maxStatusBytes)
}

// remoteError rebuilds an error that a peer sent.
func remoteError(code, message string, details map[string]string) *errs.Error {
	e := &errs.Error{Code: errs.Code(code), Message: message}
	if len(details) > 0 {
		e.Details = details
	}
	if code == "" {
		e.Code = errs.Internal
	}
	return e
}

// callError returns the peer's own error if err carries one, and otherwise a connection error with code c.
func callError(err error, c errs.Code, format string, args ...any) error {
	if e, ok := rpc.FromStatus(err); ok {
		return e
	}
	return errs.New(c, format+": %w", append(args, unwrapStatus(err))...)
}

// unwrapStatus strips gRPC's "rpc error" prefix from a transport error, and replaces its wording of a timeout.
func unwrapStatus(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if status.Code(err) == codes.DeadlineExceeded {
		return errors.New("timed out waiting for a response")
	}
	if s, ok := status.FromError(err); ok {
		return errors.New(s.Message())
	}
	return err
}

// maxErrorText limits each string of an error that shares a frame with other replies.
const maxErrorText = 4096

// sanitizeText returns s as valid UTF-8, truncated to maxErrorText.
func sanitizeText(s string) string {
	s = rpc.ValidUTF8(s)
	if len(s) <= maxErrorText {
		return s
	}
	cut := maxErrorText
	for !utf8.RuneStart(s[cut]) {
		cut--
	}
	return s[:cut] + "…"
}
