package event

import (
	"path"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// ReadRequirements describes the events that a forward read must not miss. It does not filter events.
//
// Retention can delete one topic's events while older events of other topics remain. A position before the deleted
// events then does not show whether its reader has lost them or started after they were deleted. A reader that stores
// AcceptedExpiry with its position can tell the two apart.
type ReadRequirements struct {
	// Topics and Except apply to ScopeAll. They are patterns for the topics that the reader uses, and for those among
	// them that it does not. Without Topics, the read fails only if the start of the log was trimmed.
	Topics, Except []string
	// AcceptedExpiry is the number of the newest expiry (see TopicRemoval.Expiry) whose events the read skips without
	// failing.
	AcceptedExpiry uint64
}

// Includes reports whether a topic matches Topics and not Except. System topics never do.
func (n *ReadRequirements) Includes(topic string) bool {
	matches := func(pattern string) bool {
		ok, _ := path.Match(pattern, topic) // * is the only special character in a topic pattern
		return ok
	}
	return !IsSystem([]byte(topic)) && slices.ContainsFunc(n.Topics, matches) && !slices.ContainsFunc(n.Except, matches)
}

// ExpiryDetail is the detail of an errs.Trimmed error that holds the number of the shard's newest expiry, if it has
// one.
const ExpiryDetail = "expiry"

// ExpiryOf returns the value for ReadRequirements.AcceptedExpiry that accepts the loss that err reports. It returns 0
// for other errors.
func ExpiryOf(err error) uint64 {
	if err == nil || errs.CodeOf(err) != errs.Trimmed {
		return 0
	}
	n, _ := strconv.ParseUint(errs.As(err).Details[ExpiryDetail], 10, 64)
	return n
}
