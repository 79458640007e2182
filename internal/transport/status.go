package transport

import (
	"context"
	"errors"
	"unicode/utf8"

	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// statusRoom is for the texts of an error on its way to a peer, which gives it to its caller whole.
const statusRoom = 64 << 10

// toStatus puts an error on the wire. That a wait has ended here says nothing of the peer's own, so it is no cancelled
// call there.
func toStatus(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = errs.As(err)
	}
	return rpc.ToStatusWithin(err, statusRoom)
}

// failure is an error as a peer told it.
func failure(code, message string, details map[string]string) *errs.Error {
	e := &errs.Error{Code: errs.Code(code), Message: message}
	if len(details) > 0 {
		e.Details = details
	}
	if code == "" {
		e.Code = errs.Internal
	}
	return e
}

// broken gives what a peer said, or an error of code c for a connection that failed.
func broken(err error, c errs.Code, format string, args ...any) error {
	if e, ok := rpc.FromStatus(err); ok {
		return e
	}
	return errs.New(c, format+": %w", append(args, plain(err))...)
}

// plain is a transport's error without the wrapping of gRPC's text.
func plain(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if s, ok := status.FromError(err); ok {
		return errors.New(s.Message())
	}
	return err
}

// largestText keeps the parts of an error short that is in a frame with others.
const largestText = 4096

// sentence makes any text fit for such a frame: valid UTF-8 and not too long.
func sentence(s string) string {
	s = rpc.Valid(s)
	if len(s) <= largestText {
		return s
	}
	cut := largestText
	for !utf8.RuneStart(s[cut]) {
		cut--
	}
	return s[:cut] + "…"
}
