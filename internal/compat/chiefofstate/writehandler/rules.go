package writehandler

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
)

// DeadlineMargin is added to the client's deadline to obtain the call's deadline, so that a timeout is reported as a
// definite failure instead of an unknown outcome.
const DeadlineMargin = 250 * time.Millisecond

// TimeoutError returns the error for a command that timed out before anything was stored.
func TimeoutError(id string, timeout time.Duration) error {
	return status.Error(codes.Internal, fmt.Sprintf(timeoutPrefix+"[%s] after [%d ms]. Nothing was stored, and nothing will be: try again",
		id, timeout.Milliseconds()))
}

// timeoutPrefix starts the message of TimeoutError. Clients match on it.
const timeoutPrefix = "Ask timed out on "

// IsTimeout reports whether s was created by TimeoutError.
func IsTimeout(s *status.Status) bool {
	return s.Code() == codes.Internal && strings.HasPrefix(s.Message(), timeoutPrefix)
}

// allowList is a set of permitted message names. A nil list permits all.
type allowList map[string]bool

func newAllowList(validate bool, list []string) allowList {
	if !validate {
		return nil
	}
	all := make(allowList, len(list))
	for _, name := range list {
		all[name] = true
	}
	return all
}

// check returns an error if the type of m is not permitted.
func (n allowList) check(kind string, m *anypb.Any) error {
	if n == nil || n[codec.MessageName(m.GetTypeUrl())] {
		return nil
	}
	return status.Error(codes.InvalidArgument, "invalid "+kind+": "+m.GetTypeUrl())
}
