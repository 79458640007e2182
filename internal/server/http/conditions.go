package http

import (
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// nativeConditions transcodes the "conditions" array, whose elements are
//
//	{"topic", "fail_if_events_match": {"items": [{"types", "tags"}]}, "after"}
func (req *appendRequest) nativeConditions() error {
	if req.conditions == nil {
		return nil
	}
	if err := cost.CheckJSON(req.conditions, cost.MaxMessage, ""); err != nil {
		return errs.As(err).With("field", "conditions")
	}
	return eachElement("conditions", req.conditions, func(field string, v []byte) error {
		var topic, after string
		var items []wire.QueryItem
		err := eachMember(field, v, []string{"topic", "fail_if_events_match", "after"}, func(name, field string, v []byte) (err error) {
			switch name {
			case "topic":
				topic, err = parseString(field, v)
			case "after":
				after, err = parseString(field, v)
			default:
				items, err = parseEventQuery(field, v)
			}
			return err
		})
		req.out.Condition(topic, items, after, "")
		return err
	})
}

// parseQueryParameter parses the "query" parameter of a read.
func parseQueryParameter(text string) ([]wire.QueryItem, error) {
	v, err := checkJSON([]byte(text))
	if err != nil {
		return nil, invalidField("query", `query must be JSON, such as {"items":[{"types":["Enrolled"],"tags":["course:go"]}]}`)
	}
	return parseEventQuery("query", v)
}

// parseEventQuery parses the JSON form of a gesta.v1.EventQuery. field is its path, for errors.
func parseEventQuery(field string, v []byte) (items []wire.QueryItem, err error) {
	parseItem := func(field string, v []byte) error {
		var item wire.QueryItem
		err := eachMember(field, v, []string{"types", "tags"}, func(name, field string, v []byte) error {
			list := &item.Types
			if name == "tags" {
				list = &item.Tags
			}
			return eachElement(field, v, func(field string, v []byte) error {
				text, err := parseString(field, v)
				*list = append(*list, text)
				return err
			})
		})
		items = append(items, item)
		return err
	}
	err = eachMember(field, v, []string{"items"}, func(_, field string, v []byte) error { return eachElement(field, v, parseItem) })
	return items, err
}

// parseString returns the value of a JSON string.
func parseString(field string, v []byte) (string, error) {
	if !isString(v) {
		return "", invalidField(field, "%s must be a string, not %.60s", field, v)
	}
	return string(jsonwalk.Unquote(v)), nil
}

// eachElement calls visit with the path and value of each element of a JSON array.
func eachElement(field string, v []byte, visit func(field string, v []byte) error) error {
	list, ok := jsonwalk.List(v)
	if !ok {
		return invalidField(field, "%s must be an array", field)
	}
	for i := 0; ; i++ {
		one, ok := list.Next()
		if !ok {
			return nil
		}
		if err := visit(field+"["+strconv.Itoa(i)+"]", one); err != nil {
			return err
		}
	}
}

// eachMember calls visit with the name, path and value of each member of a JSON object that is not null. It rejects
// unknown and repeated members, because ignoring one would change a condition.
func eachMember(field string, v []byte, allowed []string, visit func(name, field string, v []byte) error) error {
	w, ok := jsonwalk.Object(v)
	if !ok {
		return invalidField(field, "%s must be an object with the fields %s", field, strings.Join(allowed, ", "))
	}
	var seen []string
	for quoted, value, ok := w.Next(); ok; quoted, value, ok = w.Next() {
		name := displayName(quoted)
		path := field + "." + name
		switch {
		case !slices.Contains(allowed, name):
			return invalidField(path, "%s is not a known field; allowed fields: %s", path, strings.Join(allowed, ", "))
		case slices.Contains(seen, name):
			return invalidField(path, "%s is specified more than once", path)
		}
		if seen = append(seen, name); isNull(value) {
			continue
		}
		if err := visit(name, path, value); err != nil {
			return err
		}
	}
	return nil
}
