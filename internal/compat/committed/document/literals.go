package document

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/filter/jsonpath"
)

// null is the CEL literal.
const null = "null"

// ParsePath translates a JSONPath. It reports false if the path is invalid or can select more than one value.
func ParsePath(text string) (Path, bool) {
	p := Path{Text: text, Expression: pathExpression(text)}
	return p, p.Expression != "" && !strings.ContainsAny(text, "*?")
}

// path returns a required path.
func (s *section) path(key string) Path { return s.asPath(key, s.required(key)) }

// valuePath returns a required path that selects one value or a list of matches.
func (s *section) valuePath(key string) Path {
	text := s.required(key)
	if expression := pathExpression(text); expression != "" {
		return Path{Text: text, Expression: expression}
	}
	path, err := jsonpath.Parse(text)
	switch {
	case err != nil:
		s.fail(key, "is %.80q, which is not a path such as $.items[0].sku or $.items[*].sku: %s", text, err)
	case path.IsSingular():
		s.fail(key, "is %.80q; write the path of one value without spaces, escapes and negative indexes", text)
	}
	return Path{Text: text, Expression: "data", Select: text}
}

func (s *section) asPath(key, text string) Path {
	p, ok := ParsePath(text)
	if !ok {
		s.fail(key, "is %.80q; it must select one value with $, fields and list indexes, as in $.items[0].sku", text)
	}
	return p
}

// literal returns a string, number or boolean in CEL: one form for comparisons, and one that preserves all digits.
func (s *section) literal(key string) (comparable, exact string) {
	var digits string
	switch value := s.value(key).(type) {
	case string:
		quoted := strconv.Quote(s.asText(key, value))
		return quoted, quoted
	case bool:
		return strconv.FormatBool(value), strconv.FormatBool(value)
	case int64:
		digits = strconv.FormatInt(value, 10)
	case float64:
		digits = strconv.FormatFloat(value, 'f', -1, 64)
	case json.Number:
		digits = value.String()
	}
	if _, err := strconv.ParseInt(digits, 10, 64); err == nil {
		return digits, digits
	}
	if _, err := strconv.ParseUint(digits, 10, 64); err == nil {
		return digits + "u", digits + "u"
	}
	f, err := strconv.ParseFloat(digits, 64)
	if err != nil || math.IsInf(f, 0) || math.IsNaN(f) {
		s.fail(key, "must be a string, a finite number or a boolean")
	}
	if comparable = strconv.FormatFloat(f, 'e', -1, 64); strconv.FormatFloat(f, 'f', -1, 64) == digits {
		return comparable, comparable
	}
	return comparable, strconv.Quote(digits)
}

// null reads the key null, which must be true.
func (s *section) null() string {
	if !s.boolean("null") {
		s.fail("null", "is false; only null = true is allowed")
	}
	return null
}

// condition reads the key when, which is a list of clauses or a value of the discriminator.
func (s *section) condition() (all []Clause) {
	if _, short := s.value("when").(string); short {
		return []Clause{{Equals: strconv.Quote(s.required("when"))}}
	}
	for _, in := range s.list("when") {
		in.refuseUnreleased("expr", "notNull", "notEquals", "greaterThan", "lessThan")
		c := Clause{Path: in.path("path")}
		if in.exactlyOne("equals", "null") == "equals" {
			c.Equals, _ = in.literal("equals")
		} else {
			c.Equals = in.null()
		}
		all = append(all, c)
	}
	return all
}
