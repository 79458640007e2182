package event

import (
	"errors"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// maxConditions limits the conditions of a commit. It is not configurable.
	maxConditions = 8
	// conditionOverhead is an upper bound for the encoded size of a condition beyond its topic and items, and
	// valueOverhead for that of an item, type or tag beyond its content.
	conditionOverhead = 96
	valueOverhead     = 4
)

// Condition fails a commit if Topic has an event that matches Query. The commit's own events do not count.
type Condition struct {
	Topic []byte
	Query Query
	// After, if not nil, excludes the events up to this position. No event after it may have been deleted.
	After *position.Position
	// CheckedTo, if not nil, is the position up to which an earlier attempt found no match.
	CheckedTo *position.Position
}

// AfterOffset returns the offset of After, or 0 if there is none.
func (c *Condition) AfterOffset() uint64 {
	if c.After == nil {
		return 0
	}
	return c.After.Offset
}

// The details of an error that a condition caused.
const (
	// ConditionDetail holds the index of the condition in its commit.
	ConditionDetail = "condition"
	// CheckedToDetail is set in an errs.Busy error if the search for a match is incomplete. It holds the value of
	// Condition.CheckedTo for the next attempt.
	CheckedToDetail = "checked_to"
)

// ConditionError returns an error for the condition with index i. The message continues a sentence that starts with the
// condition's field path.
func ConditionError(i int, code errs.Code, format string, args ...any) *errs.Error {
	field := conditionField(i)
	return errs.New(code, field+" "+format, args...).With("field", field).With(ConditionDetail, strconv.Itoa(i))
}

// conditionField returns the field path of the condition with index i.
func conditionField(i int) string { return "conditions[" + strconv.Itoa(i) + "]" }

// Resumed returns a copy of the commit that continues the incomplete search that err reports. It returns nil for any
// other error.
func (c *Commit) Resumed(err error) *Commit {
	if len(c.Conditions) == 0 || err == nil || errs.CodeOf(err) != errs.Busy {
		return nil
	}
	details := errs.As(err).Details
	i, badIndex := strconv.Atoi(details[ConditionDetail])
	at, badPosition := position.Parse(details[CheckedToDetail])
	if badIndex != nil || badPosition != nil || i < 0 || i >= len(c.Conditions) {
		return nil
	}
	resumed := *c
	resumed.Conditions = slices.Clone(c.Conditions)
	resumed.Conditions[i].CheckedTo = &at
	return &resumed
}

// Write writes the condition as a field of a gesta.v1.AppendRequest.
func (c *Condition) Write(w *wire.Codec) {
	token := func(p *position.Position) string {
		if p == nil {
			return ""
		}
		return p.String()
	}
	w.Condition(string(c.Topic), c.Query.ToProto(), token(c.After), token(c.CheckedTo))
}

// decodeCondition decodes a gesta.v1.AppendCondition and adds it to the commit.
func (m *builder) decodeCondition(b []byte) error {
	commit := m.commit
	if len(commit.Conditions) == maxConditions {
		return m.reject("conditions", tooMany("commit_conditions", maxConditions))
	}
	var c Condition
	if name, bad := m.scanCondition(m.copyBytes(b), &c); bad != nil {
		return m.reject(conditionField(len(commit.Conditions))+name, bad)
	}
	commit.Conditions = append(commit.Conditions, c)
	commit.Bytes += conditionOverhead + len(c.Topic)
	for _, item := range c.Query {
		commit.Bytes += valueOverhead + valuesSize(item.Types) + valuesSize(item.Tags)
	}
	return nil
}

// valuesSize returns an upper bound for the encoded size of an item's types or tags.
func valuesSize(values [][]byte) (size int) {
	for _, v := range values {
		size += valueOverhead + len(v)
	}
	return size
}

// scanCondition decodes and validates a condition, which aliases b. On failure, name is the suffix of the field's path.
func (m *builder) scanCondition(b []byte, c *Condition) (name string, bad *problem) {
	const query = ".fail_if_events_match"
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		switch b = rest; {
		case !ok:
			name, bad = "", malformedField()
		case f.Is(1, wire.Bytes):
			c.Topic = f.Bytes
		case f.Is(2, wire.Bytes):
			name, bad = query, m.scanQuery(f.Bytes, &c.Query)
		case f.Is(3, wire.Bytes):
			name = ".after"
			c.After, bad = scanPosition(f.Bytes)
		case f.Is(4, wire.Bytes):
			name = ".checked_to"
			c.CheckedTo, bad = scanPosition(f.Bytes)
		default:
			name, bad = "", unknownField(&f)
		}
		if bad != nil {
			return name, bad
		}
	}
	if bad := topicProblem(c.Topic, m.lim.TopicBytes); bad != nil {
		return ".topic", bad
	}
	if name, bad := c.Query.check(m.lim); bad != nil {
		return query + name, bad
	}
	return "", nil
}

// scanQuery adds the items of a gesta.v1.EventQuery to q. To bound its memory, it stops when a limit is exceeded, which
// Query.check then reports.
func (m *builder) scanQuery(b []byte, q *Query) *problem {
	for f := (wire.Field{}); len(b) > 0 && len(*q) <= maxQueryItems; {
		rest, ok := f.Next(b)
		switch b = rest; {
		case !ok:
			return malformedField()
		case !f.Is(1, wire.Bytes):
			return unknownField(&f)
		}
		var item QueryItem
		if bad := m.scanItem(f.Bytes, &item); bad != nil {
			return bad
		}
		*q = append(*q, item)
	}
	return nil
}

// scanItem decodes a gesta.v1.QueryItem. Like scanQuery, it stops when a limit is exceeded.
func (m *builder) scanItem(b []byte, item *QueryItem) *problem {
	for f := (wire.Field{}); len(b) > 0 && len(item.Types) <= maxItemTypes && len(item.Tags) <= m.lim.Tags; {
		rest, ok := f.Next(b)
		switch b = rest; {
		case !ok:
			return malformedField()
		case f.Is(1, wire.Bytes):
			item.Types = append(item.Types, f.Bytes)
		case f.Is(2, wire.Bytes):
			item.Tags = append(item.Tags, f.Bytes)
		default:
			return unknownField(&f)
		}
	}
	return nil
}

// scanPosition parses a position token. It returns nil for an empty one.
func scanPosition(token []byte) (*position.Position, *problem) {
	if len(token) == 0 {
		return nil, nil
	}
	p, err := position.Parse(string(token))
	switch {
	case errors.Is(err, position.ErrSeveral):
		return nil, invalid("covers several shards, but a condition covers one; use a topic with one partition")
	case err != nil:
		return nil, invalid("must be the head of a read: %v", err)
	}
	return &p, nil
}
