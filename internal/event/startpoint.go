package event

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// PointKind is the kind of a read's starting point.
type PointKind uint8

// The kinds of starting point. The zero value is Start.
const (
	// Start is before the first retained event.
	Start PointKind = iota
	// End is after the newest event.
	End
	// Number is a revision of a stream, or an offset of a shard.
	Number
	// AtPosition continues after a position or, backward, at it.
	AtPosition
	// AtID is the stream's event with a given ID.
	AtID
	// AtTime is the first event recorded at or after a time or, backward, the last one recorded at or before it.
	AtTime
	// Ago is like AtTime for a time relative to the server's clock.
	Ago
)

// Point is a requested starting point, which the shard resolves. Only the field for its Kind is meaningful.
type Point struct {
	Kind     PointKind
	Number   uint64
	Position position.Position
	// Others holds the remaining shards of a multi-shard position. Position is for the lowest-numbered shard.
	Others position.List
	ID     []byte
	// Time is in UTC, between the years 1677 and 2262, which is the range of Unix nanoseconds.
	Time time.Time
	// Ago is not negative.
	Ago time.Duration
}

// grammar is the hint in parse errors.
const grammar = "use start, end, a number, pos:TOKEN, id:EVENTID, time:2006-01-02T15:04:05Z, time:2006-01-02 (UTC), or -2h"

// ParsePoint parses a starting point:
//
//	start | end | N | pos:TOKEN | id:EVENTID | time:RFC3339 | time:YYYY-MM-DD (UTC) | -2h
//
// Durations use Go's units (ns, us, ms, s, m, h), optionally preceded by days: -7d, -1d12h. The empty string means
// start, or end for a backward read. The error is errs.Invalid, or errs.Unsupported for a position from a newer
// version. Its "field" detail is "from".
func ParsePoint(s string, backwards bool) (Point, error) {
	kind, rest, _ := strings.Cut(s, ":")
	switch {
	case s == "" && backwards, s == "end":
		return Point{Kind: End}, nil
	case s == "", s == "start":
		return Point{Kind: Start}, nil
	case strings.HasPrefix(s, "-"):
		return parseAgo(s)
	case kind == "pos":
		return parsePosition(rest)
	case kind == "id":
		return parseID(rest)
	case kind == "time":
		return parseTime(rest)
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return Point{}, invalidPoint(s, grammar)
	}
	return Point{Kind: Number, Number: n}, nil
}

// invalidPoint returns the error for the unparsable starting point s.
func invalidPoint(s, why string) error {
	return errs.New(errs.Invalid, "invalid starting point %.100q: %s", s, why).With("field", "from")
}

// parsePosition parses the token that follows "pos:".
func parsePosition(token string) (Point, error) {
	p, others, err := parseToken(token)
	switch {
	case errors.Is(err, position.ErrVersion):
		return Point{}, errs.New(errs.Unsupported, "%w", err).With("field", "from")
	case err != nil:
		return Point{}, errs.New(errs.Invalid, "%w", err).With("field", "from")
	}
	return Point{Kind: AtPosition, Position: p, Others: others}, nil
}

// parseToken parses a position with any number of shards. It does not allocate for a single shard.
func parseToken(token string) (position.Position, position.List, error) {
	p, err := position.Parse(token)
	if !errors.Is(err, position.ErrSeveral) {
		return p, nil, err
	}
	l, err := position.ParseList(token)
	if err != nil {
		return p, nil, err
	}
	return l[0], l[1:], nil
}

// FullPosition returns the point's position in all of its shards.
func (p *Point) FullPosition() position.List {
	return append(position.List{p.Position}, p.Others...)
}

// parseID parses the event ID that follows "id:".
func parseID(id string) (Point, error) {
	if id == "" || !utf8.ValidString(id) {
		return Point{}, invalidPoint("id:"+id, "the ID is empty or not valid UTF-8")
	}
	return Point{Kind: AtID, ID: []byte(id)}, nil
}

// parseTime parses the time or date that follows "time:".
func parseTime(s string) (Point, error) {
	for _, layout := range []string{time.RFC3339Nano, time.DateOnly} {
		if t, err := time.Parse(layout, s); err == nil {
			return Point{Kind: AtTime, Time: clampToUnixNanos(t.UTC())}, nil
		}
	}
	return Point{}, invalidPoint("time:"+s, "use 2006-01-02T15:04:05Z (or an offset such as +02:00) or 2006-01-02 (UTC)")
}

// clampToUnixNanos clamps t to the range of Unix nanoseconds. No event is outside that range.
func clampToUnixNanos(t time.Time) time.Time {
	first, last := time.Unix(0, math.MinInt64+1).UTC(), time.Unix(0, math.MaxInt64-1).UTC()
	switch {
	case t.Before(first):
		return first
	case t.After(last):
		return last
	}
	return t
}

// day is always 24 hours, because times here are UTC.
const day = 24 * time.Hour

// parseAgo parses a relative time such as -2h, -7d or -1d12h.
func parseAgo(s string) (Point, error) {
	days, rest, hasDays := strings.Cut(s[1:], "d")
	var ago time.Duration
	if hasDays {
		n, err := strconv.ParseUint(days, 10, 32)
		if err != nil || n > uint64(math.MaxInt64/day) {
			return Point{}, invalidPoint(s, grammar)
		}
		ago = time.Duration(n) * day
	} else {
		rest = s[1:]
	}
	if rest != "" {
		d, err := time.ParseDuration(rest)
		if err != nil || d < 0 || d > math.MaxInt64-ago || rest[0] == '+' {
			return Point{}, invalidPoint(s, grammar)
		}
		ago += d
	}
	if s == "-" {
		return Point{}, invalidPoint(s, grammar)
	}
	return Point{Kind: Ago, Ago: ago}, nil
}

// String formats the point in the syntax of ParsePoint.
func (p Point) String() string {
	switch p.Kind {
	case End:
		return "end"
	case Number:
		return strconv.FormatUint(p.Number, 10)
	case AtPosition:
		return "pos:" + string(p.Position.AppendAmong(nil, p.Others))
	case AtID:
		return "id:" + string(p.ID)
	case AtTime:
		return "time:" + p.Time.Format(time.RFC3339Nano)
	case Ago:
		return "-" + p.Ago.String()
	}
	return "start"
}
