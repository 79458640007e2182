package writeside

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
)

// statusOf converts err to the gRPC status that Chief of State clients expect.
func statusOf(err error) error {
	if s := writehandler.StatusOf(err); s != nil {
		return s.Err()
	}
	e := errs.As(err)
	switch e.Code {
	case errs.NotFound:
		return status.Error(codes.NotFound, "")
	case errs.Gone:
		return status.Error(codes.NotFound, e.Message)
	case errs.Invalid, errs.TooLarge:
		return status.Error(codes.InvalidArgument, e.Message)
	case errs.Unauthenticated:
		return status.Error(codes.Unauthenticated, e.Message)
	case errs.Forbidden:
		return status.Error(codes.PermissionDenied, e.Message)
	case errs.UnknownOutcome:
		return status.Error(codes.DeadlineExceeded, e.Message)
	case errs.Unavailable:
		if isDraining(e) || e.Details["reason"] == "starting" {
			return status.Error(codes.Unavailable, e.Message)
		}
	}
	return status.Error(codes.Internal, e.Message)
}
