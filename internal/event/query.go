package event

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// These limits are not configurable. They bound the work of comparing an event with a query.
const (
	maxQueryItems = 16
	maxItemTypes  = 256
)

// Query selects the events that match any of its items. An empty query matches every event.
type Query []QueryItem

// QueryItem matches an event that has one of Types, or any type if there are none, and all of Tags.
type QueryItem struct{ Types, Tags [][]byte }

// NewQuery validates and copies a query. The "field" detail of an error starts with "query".
func NewQuery(items []wire.QueryItem, lim *limits.Limits) (Query, error) {
	var q Query
	for _, item := range items {
		q = append(q, QueryItem{convert[[]byte](item.Types), convert[[]byte](item.Tags)})
	}
	if name, bad := q.check(lim); bad != nil {
		return nil, bad.forField("query" + name)
	}
	return q, nil
}

// ToProto converts the query to the items of a gesta.v1.EventQuery.
func (q Query) ToProto() (items []wire.QueryItem) {
	for _, item := range q {
		items = append(items, wire.QueryItem{Types: convert[string](item.Types), Tags: convert[string](item.Tags)})
	}
	return items
}

// convert copies a list of strings to byte slices, or the reverse.
func convert[To, From string | []byte](from []From) (to []To) {
	for _, v := range from {
		to = append(to, To(v))
	}
	return to
}

// check validates the query. On failure, name is the suffix of the field's path.
func (q Query) check(lim *limits.Limits) (name string, bad *problem) {
	if len(q) > maxQueryItems {
		return ".items", tooMany("query_items", maxQueryItems)
	}
	for i, item := range q {
		switch {
		case len(item.Types) > maxItemTypes:
			name, bad = "types", tooMany("query_types", maxItemTypes)
		case len(item.Tags) > lim.Tags:
			name, bad = "tags", overLimit("tags", len(item.Tags), lim.Tags, "or more tags")
		default:
			if name, bad = valuesProblem("types", item.Types, "type_bytes", lim.TypeBytes); bad == nil {
				name, bad = valuesProblem("tags", item.Tags, "tag_bytes", lim.TagBytes)
			}
		}
		if bad != nil {
			return ".items[" + strconv.Itoa(i) + "]." + name, bad
		}
	}
	return "", nil
}

// tooMany returns the errs.TooLarge problem for a list that exceeds a limit that is not configurable.
func tooMany(limit string, maximum int) *problem {
	return &problem{code: errs.TooLarge, text: fmt.Sprintf("exceeds the fixed limit of %d entries", maximum), limit: limit, max: maximum}
}

// valuesProblem validates the types or tags of an item. A value that no event can have is an error, because it would
// silently disable a condition.
func valuesProblem(field string, values [][]byte, limit string, maximum int) (name string, bad *problem) {
	for i, v := range values {
		if bad = textProblem(v, limit, maximum); len(v) == 0 {
			bad = invalid("must not be empty")
		}
		if bad != nil {
			return field + "[" + strconv.Itoa(i) + "]", bad
		}
	}
	return "", nil
}

// Match returns the index of the first item that an event matches, or -1. For an empty query, it returns 0. encoded is
// a canonical gesta.v1.Event, or any part of one that has its tags.
func (q Query) Match(typ, encoded []byte) (item int, err error) {
	if len(q) == 0 {
		return 0, nil
	}
	for i := range q {
		if ok, err := q[i].Matches(typ, encoded); ok || err != nil {
			return i, err
		}
	}
	return -1, nil
}

// Matches reports whether an event matches the item. The arguments are those of Query.Match.
func (q *QueryItem) Matches(typ, encoded []byte) (bool, error) {
	if len(q.Types) > 0 && !slices.ContainsFunc(q.Types, func(t []byte) bool { return bytes.Equal(t, typ) }) {
		return false, nil
	}
	return HasTags(encoded, q.Tags)
}

// HasTags reports whether an encoded event has all the wanted tags.
func HasTags(encoded []byte, wanted [][]byte) (bool, error) {
	for _, tag := range wanted {
		tags, found := eventwire.WalkTags(encoded), false
		for !found && tags.Next() {
			found = bytes.Equal(tags.Tag(), tag)
		}
		if err := tags.Err(); err != nil {
			return false, errs.New(errs.Corrupt, "cannot read an event's tags: %w", err)
		}
		if !found {
			return false, nil
		}
	}
	return true, nil
}
