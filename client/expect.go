package client

import (
	"fmt"
	"strconv"
)

// Expect is a precondition on a stream, for optimistic concurrency control. The server checks it linearizably. If it is
// not met, the append fails with [CodeConflict] and the detail actual_revision. The zero value accepts any stream.
type Expect struct {
	rule     rule
	revision uint64
}

// rule is the kind of an Expect.
type rule uint8

const (
	ruleAny rule = iota
	ruleNone
	ruleExists
	ruleRevision
)

// Any accepts a stream at any revision. It is the zero value of Expect.
func Any() Expect { return Expect{} }

// None expects a stream without events.
func None() Expect { return Expect{rule: ruleNone} }

// Exists expects a stream with at least one event.
func Exists() Expect { return Expect{rule: ruleExists} }

// Revision expects the stream to be at revision n. A stream without events is at revision 0.
func Revision(n uint64) Expect { return Expect{rule: ruleRevision, revision: n} }

// ParseExpect parses "any", "none", "exists" or a revision, as returned by [Expect.String]. It returns [CodeInvalid]
// for other input.
func ParseExpect(s string) (Expect, error) {
	switch s {
	case "", "any":
		return Any(), nil
	case "none":
		return None(), nil
	case "exists":
		return Exists(), nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return Expect{}, &Error{Code: CodeInvalid, Message: fmt.Sprintf("invalid expected revision %q: must be any, none, exists or a revision", s)}
	}
	return Revision(n), nil
}

// String returns any, none, exists or the revision.
func (e Expect) String() string {
	switch e.rule {
	case ruleNone:
		return "none"
	case ruleExists:
		return "exists"
	case ruleRevision:
		return strconv.FormatUint(e.revision, 10)
	}
	return "any"
}
