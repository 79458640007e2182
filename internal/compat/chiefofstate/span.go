package chiefofstate

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// EndSpan ends the span of a call whose error is a gRPC status. A rejected command does not count as a fault. The
// error's message is omitted, because it may quote an event.
func EndSpan(span gateway.Span, err error) {
	switch code := status.Code(err); code {
	case codes.OK:
		span.End(nil)
	case codes.Unknown, codes.DeadlineExceeded, codes.Unimplemented, codes.Internal, codes.Unavailable, codes.DataLoss:
		span.End(errs.New(errs.Unavailable, "the call failed with the status %s", code))
	default:
		span.End(errs.New(errs.Rejected, "the call failed with the status %s", code))
	}
}
