package decide

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/record"
)

// Margin is added to the client's deadline to obtain the call's deadline, so that a timeout is reported as a definite
// failure instead of an unknown outcome.
const Margin = 250 * time.Millisecond

// ErrLate returns the error for a command that timed out before anything was stored.
func ErrLate(id string, within time.Duration) error {
	return status.Error(codes.Internal, fmt.Sprintf(late+"[%s] after [%d ms]. Nothing was stored, and nothing will be: try again",
		id, within.Milliseconds()))
}

// timeoutPrefix starts the message of ErrLate. Clients match on it.
const late = "Ask timed out on "

// IsLate reports whether s was created by ErrLate.
func IsLate(s *status.Status) bool {
	return s.Code() == codes.Internal && strings.HasPrefix(s.Message(), late)
}

// allowList is a set of permitted message names. A nil list permits all.
type names map[string]bool

func allowed(validate bool, list []string) names {
	if !validate {
		return nil
	}
	all := make(names, len(list))
	for _, name := range list {
		all[name] = true
	}
	return all
}

// check returns an error if the type of m is not permitted.
func (n names) check(what string, m *anypb.Any) error {
	if n == nil || n[record.Name(m.GetTypeUrl())] {
		return nil
	}
	return status.Error(codes.InvalidArgument, "invalid "+what+": "+m.GetTypeUrl())
}
