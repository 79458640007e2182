package goethe

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// statusOf converts err to a gRPC status. Goethe clients check only the code and treat RESOURCE_EXHAUSTED as the end of
// a topic, so overload maps to UNAVAILABLE.
func statusOf(err error) error {
	if s, is := status.FromError(err); is {
		return s.Err()
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return status.FromContextError(err).Err()
	}
	e, code := errs.As(err), codes.Internal
	switch e.Code {
	case errs.Invalid, errs.TooLarge:
		code = codes.InvalidArgument
	case errs.Unauthenticated:
		code = codes.Unauthenticated
	case errs.Forbidden:
		code = codes.PermissionDenied
	case errs.Busy, errs.NoSpace, errs.NoLeader, errs.Unavailable, errs.UnknownOutcome:
		code = codes.Unavailable
	}
	return status.Error(code, e.Message)
}

// isTransient reports whether a retry may succeed soon. Errors from a draining node are not retried.
func isTransient(err error) bool {
	e := errs.As(err)
	switch e.Code {
	case errs.Busy, errs.NoLeader:
		return true
	case errs.Unavailable:
		return e.Details["reason"] != "draining"
	}
	return false
}
