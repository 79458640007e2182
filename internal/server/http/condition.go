package http

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

// condition is what a request expects of a stream; the zero value is nothing.
type condition struct {
	given    bool
	header   bool // by If-Match or If-None-Match: then a conflict is 412
	exact    bool
	revision uint64
	kind     event.ExpectKind // when not exact
	// oneOf are all revisions that will do, when there are several; revision is the first.
	oneOf []uint64
}

func (x condition) expect() event.Expect {
	if x.exact {
		return event.Expect{Kind: event.Exact, Revision: x.revision}
	}
	return event.Expect{Kind: x.kind}
}

// parseExpectation reads the field expectation: a revision, or a word.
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

// headerCondition reads If-Match: "N" (the stream is at revision N; of several, at one), If-Match: * (it has events)
// and If-None-Match: * (it has none).
func headerCondition(h http.Header) (x condition, err error) {
	name, value, err := oneCondition(h)
	switch {
	case err != nil || name == "":
		return x, err
	case name == ifNoneMatch && value != "*":
		return x, refuse(name, `invalid If-None-Match %.80q: only * is supported, which requires an empty stream`, value)
	case name == ifNoneMatch:
		return condition{given: true, header: true, kind: event.None}, nil
	case value == "*":
		return condition{given: true, header: true, kind: event.Exists}, nil
	}
	revisions, ok := parseRevisions(value)
	if !ok {
		return x, refuse(name, `invalid If-Match %.80q: use a quoted revision such as "5", or * to require a non-empty stream`, value)
	}
	x = condition{given: true, header: true, exact: true, revision: revisions[0]}
	if len(revisions) > 1 {
		x.oneOf = revisions
	}
	return x, nil
}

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

// choose takes of several revisions that will do the one at which the stream is. What comes between this look and the
// append is a conflict, as with one.
func (x *condition) choose(c *call, topic, key []byte) error {
	if len(x.oneOf) == 0 {
		return nil
	}
	head, _, err := c.gate.Head(c.Context(), c.who, topic, key)
	if err == nil && slices.Contains(x.oneOf, head.Revision) {
		x.revision = head.Revision
	}
	return err
}

const (
	ifMatch     = "If-Match"
	ifNoneMatch = "If-None-Match"
)

// oneCondition gives the one of If-Match and If-None-Match that a request has, and its value. An empty name: it has
// neither.
func oneCondition(h http.Header) (name, value string, err error) {
	match, none := h[ifMatch], h[ifNoneMatch]
	switch {
	case len(match) > 0 && len(none) > 0:
		return "", "", refuse(ifMatch, "If-Match and If-None-Match are mutually exclusive")
	case len(match) > 0:
		return ifMatch, strings.TrimSpace(strings.Join(match, ",")), nil
	case len(none) > 0:
		return ifNoneMatch, strings.TrimSpace(strings.Join(none, ",")), nil
	}
	return "", "", nil
}
