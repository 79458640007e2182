package committed

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// problem is an error response.
type problem struct {
	status  int
	Code    string            `json:"code"`
	Message string            `json:"message"`
	Details map[string]string `json:"details,omitempty"`
}

func (p *problem) Error() string { return p.Message }

func newProblem(status int, code, format string, args ...any) *problem {
	return &problem{status: status, Code: code, Message: fmt.Sprintf(format, args...)}
}

// withCode returns the problem that has one of Committed's codes, and the message and details of err.
func withCode(err error, status int, code string) *problem {
	return &problem{status: status, Code: code, Message: errs.As(err).Message, Details: errs.As(err).Details}
}

// problemOf returns the response for any error.
func problemOf(err error) *problem {
	if p, is := errors.AsType[*problem](err); is {
		return p
	}
	switch code := errs.CodeOf(err); code {
	case errs.NoLeader:
		return withCode(err, http.StatusServiceUnavailable, "leader_unavailable")
	case errs.UnknownOutcome:
		return withCode(err, http.StatusServiceUnavailable, "request_unconfirmed")
	case errs.Busy, errs.Unavailable:
		return withCode(err, http.StatusServiceUnavailable, "unavailable")
	case errs.NoSpace:
		return withCode(err, http.StatusInsufficientStorage, "insufficient_storage")
	case errs.Unauthenticated:
		return withCode(err, http.StatusUnauthorized, "unauthorized")
	case errs.Internal:
		return withCode(err, http.StatusInternalServerError, "internal_error")
	default:
		return withCode(err, errs.RowOf(code).HTTP, string(code))
	}
}
