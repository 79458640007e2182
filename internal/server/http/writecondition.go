package http

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

// condition is the expected state of a stream. The zero value imposes no condition.
type condition struct {
	given    bool // the request specifies a condition
	header   bool // set by If-Match or If-None-Match, so a conflict returns 412
	exact    bool // the stream must be at revision
	revision uint64
	kind     event.ExpectKind // used if exact is false
	// oneOf lists the acceptable revisions if there are several. The revision field starts as the first of them.
	oneOf []uint64
}

// expect converts the condition to an expectation of package event.
func (cond condition) expect() event.Expect {
	if cond.exact {
		return event.Expect{Kind: event.Exact, Revision: cond.revision}
	}
	return event.Expect{Kind: cond.kind}
}

// parseExpectation parses the expectation field: a revision, "any", "none" or "exists".
func parseExpectation(v []byte) (x condition, ok bool) {
	x.given = true
	switch string(v) {
	case `"any"`:
		x.kind = event.Any
	case `"none"`:
		x.kind = event.None
	case `"exists"`:
		x.kind = event.Exists
	default:
		revision, err := strconv.ParseUint(string(v), 10, 64)
		x.exact, x.revision = true, revision
		return x, err == nil
	}
	return x, true
}

// headerCondition parses the conditional headers. If-Match: "N" requires revision N, or any one of several listed.
// If-Match: * requires a non-empty stream, and If-None-Match: * an empty one.
func headerCondition(h http.Header) (x condition, err error) {
	name, value, err := conditionalHeader(h)
	switch {
	case err != nil || name == "":
		return x, err
	case name == ifNoneMatch && value != "*":
		return x, invalidField(name, `invalid If-None-Match %.80q: only * is supported, which requires an empty stream`, value)
	case name == ifNoneMatch:
		return condition{given: true, header: true, kind: event.None}, nil
	case value == "*":
		return condition{given: true, header: true, kind: event.Exists}, nil
	}
	revisions, ok := parseRevisions(value)
	if !ok {
		return x, invalidField(name, `invalid If-Match %.80q: use a quoted revision such as "5", or * to require a non-empty stream`, value)
	}
	x = condition{given: true, header: true, exact: true, revision: revisions[0]}
	if len(revisions) > 1 {
		x.oneOf = revisions
	}
	return x, nil
}

// parseRevisions parses a list of entity tags, each of which must be a revision.
func parseRevisions(list string) (revisions []uint64, ok bool) {
	tags, ok := parseTags(list)
	for _, tag := range tags {
		revision, err := strconv.ParseUint(tag, 10, 64)
		if err != nil {
			return nil, false
		}
		revisions = append(revisions, revision)
	}
	return revisions, ok
}

// choose selects the stream's current revision if it is one of several acceptable revisions. A write between this
// lookup and the append causes a conflict, as it does with a single revision.
func (cond *condition) choose(c *call, topic, key []byte) error {
	if len(cond.oneOf) == 0 {
		return nil
	}
	head, _, err := c.gw.Head(c.Context(), c.caller, topic, key)
	if err == nil && slices.Contains(cond.oneOf, head.Revision) {
		cond.revision = head.Revision
	}
	return err
}

const (
	ifMatch     = "If-Match"
	ifNoneMatch = "If-None-Match"
)

// conditionalHeader returns the name and value of the request's If-Match or If-None-Match header. The name is empty if
// it has neither.
func conditionalHeader(h http.Header) (name, value string, err error) {
	match, none := h[ifMatch], h[ifNoneMatch]
	switch {
	case len(match) > 0 && len(none) > 0:
		return "", "", invalidField(ifMatch, "If-Match and If-None-Match are mutually exclusive")
	case len(match) > 0:
		return ifMatch, strings.TrimSpace(strings.Join(match, ",")), nil
	case len(none) > 0:
		return ifNoneMatch, strings.TrimSpace(strings.Join(none, ",")), nil
	}
	return "", "", nil
}
