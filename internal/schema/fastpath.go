package schema

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"
)

// The full validator decodes every document, which takes many allocations. A schema is therefore also compiled into a
// table for a fast path that scans the bytes once. The fast path can only confirm that a document is valid. In every
// other case, the full validator decides.

// fastRule is an entry of the fast-path table. It describes the values allowed at one location. If unsure is set, only
// the full validator can decide.
type fastRule struct {
	unsure   bool
	slow     string // the keyword that requires the full validator
	kinds    kinds
	fields   map[string]member
	required uint64    // one bit per required field
	closed   bool      // additional fields are not allowed
	others   *fastRule // constraints on additional fields, or nil for none
	items    *fastRule
	texts    map[string]bool // the allowed strings, or nil for any
	shortest int
	longest  int
	low      float64 // the lowest value that is certainly valid
	high     float64
	format   func(text []byte) bool // returns true only for certainly valid strings
}

// member describes a named field of an object for the fast path: its constraints, and its bit in fastRule.required, or
// 0 if it is optional.
type member struct {
	is  *fastRule
	bit uint64
}

// kinds is a set of JSON types. isWhole stands for integers.
type kinds uint8

const (
	isNull kinds = 1 << iota
	isBool
	isText
	isWhole
	isNumber
	isList
	isObject
	isAny = 0xff
)

// kindNamed maps the type names of JSON Schema to sets of types.
var kindNamed = map[string]kinds{
	"null": isNull, "boolean": isBool, "string": isText, "integer": isWhole, "number": isWhole | isNumber, "array": isList, "object": isObject,
}

// buildFastPath builds the fast-path table for a schema.
func (d documents) buildFastPath() *fastRule {
	doc := d.doc
	// the root's own ID does not affect internal references
	if object, is := doc.(map[string]any); is && len(d.refs) == 0 {
		object = maps.Clone(object)
		delete(object, "$id")
		delete(object, "id")
		doc = object
	}
	if hasNames(doc) {
		return &fastRule{unsure: true, slow: "$id"}
	}
	return d.fastRule(d.doc, map[string]*fastRule{})
}

// hasNames reports whether a document identifies subschemas by IDs or anchors.
func hasNames(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, hasNames)
	case map[string]any:
		for name, one := range v {
			if isName(name, one) || hasNames(one) {
				return true
			}
		}
	}
	return false
}

// isName reports whether a member is an ID or anchor keyword, as opposed to a property of that name, whose value would
// be a schema.
func isName(name string, v any) bool {
	_, text := v.(string)
	return (text || strings.HasPrefix(name, "$")) && (name == "$id" || name == "id" || strings.HasSuffix(name, "nchor"))
}

// fastRule returns the fast-path entry for subschema v. known holds the entries built so far, by the address of their
// subschema, which ends the recursion for recursive schemas.
func (d documents) fastRule(v any, known map[string]*fastRule) *fastRule {
	v = d.follow(v)
	s, is := v.(map[string]any)
	if !is {
		return &fastRule{unsure: v != true, kinds: isAny, longest: math.MaxInt, low: math.Inf(-1), high: math.Inf(1)}
	}
	at := pointer(s)
	if q := known[at]; q != nil {
		return q
	}
	q := &fastRule{kinds: isAny, longest: math.MaxInt, low: math.Inf(-1), high: math.Inf(1)}
	known[at] = q
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !d.keyword(q, name, s[name], known) {
			q.unsure, q.slow = true, name
		}
	}
	d.require(q, s)
	return q
}

// keyword adds a keyword to the table. It returns false if the fast path cannot check it.
func (d documents) keyword(q *fastRule, name string, v any, known map[string]*fastRule) bool {
	switch name {
	case "$schema", "$id", "id", "$comment", "$defs", "definitions", "title", "description", "default", "examples", "readOnly", "writeOnly", "deprecated", "required":
		return true
	case "type":
		named := kinds(0)
		for _, one := range typesOf(map[string]any{"type": v}) {
			named |= kindNamed[one]
		}
		q.kinds &= named
		return true
	case "properties":
		object, _ := v.(map[string]any)
		if q.fields == nil {
			q.fields = map[string]member{}
		}
		for field, s := range object {
			q.fields[field] = member{d.fastRule(s, known), q.fields[field].bit}
		}
		return true
	case "additionalProperties":
		if q.closed = v == false; !q.closed {
			q.others = d.fastRule(v, known)
		}
		return true
	case "items":
		q.items = d.fastRule(v, known)
		_, list := v.([]any)
		return !list
	case "enum":
		return q.only(v)
	case "format":
		q.format = fastFormats[v.(string)]
		return q.format != nil
	}
	return strings.HasPrefix(name, "x-") || q.limit(name, v)
}

// Slow lists the places at which only the full validator can decide, which is much slower. Each is preceded by the
// keyword that causes it.
func (s *JSON) Slow() []string { return s.table.slowAt(root, map[*fastRule]bool{}) }

// slowAt implements JSON.Slow for the entry at path and its descendants.
func (q *fastRule) slowAt(path string, seen map[*fastRule]bool) (all []string) {
	if q == nil || seen[q] {
		return nil
	}
	seen[q] = true
	if q.slow != "" {
		return []string{q.slow + " at " + path}
	}
	for _, name := range slices.Sorted(maps.Keys(q.fields)) {
		all = append(all, q.fields[name].is.slowAt(memberPath(path, name), seen)...)
	}
	return append(append(all, q.items.slowAt(path+"[]", seen)...), q.others.slowAt(path+".*", seen)...)
}

// only adds an enum keyword. It returns false unless all of its values are strings.
func (q *fastRule) only(v any) bool {
	list, _ := v.([]any)
	q.texts = map[string]bool{}
	for _, one := range list {
		text, is := one.(string)
		if !is {
			return false
		}
		q.texts[text] = true
	}
	q.kinds &= isText
	return true
}

// limit adds a length or range keyword. It returns false for any other keyword, and for a bound that is too large to
// compare as a float.
func (q *fastRule) limit(name string, v any) bool {
	n, is := v.(json.Number)
	f, err := n.Float64()
	if !is || err != nil || math.Abs(f) > 1e15 {
		return false
	}
	around := 0.0
	if len(n) > maxExactDigits || strings.ContainsAny(n.String(), "eE") {
		around = margin(f)
	}
	switch name {
	case "minLength":
		q.shortest = int(f)
	case "maxLength":
		q.longest = int(f)
	case "minimum":
		q.low = max(q.low, f+around)
	case "maximum":
		q.high = min(q.high, f-around)
	case "exclusiveMinimum":
		q.low = max(q.low, math.Nextafter(f+around, math.Inf(1)))
	case "exclusiveMaximum":
		q.high = min(q.high, math.Nextafter(f-around, math.Inf(-1)))
	default:
		return false
	}
	return true
}

// require assigns a bit to each required field.
func (d documents) require(q *fastRule, s map[string]any) {
	for i, name := range stringsIn(s["required"]) {
		if i >= 64 {
			q.unsure, q.slow = true, "required"
			return
		}
		if q.fields == nil {
			q.fields = map[string]member{}
		}
		f := q.fields[name]
		if f.is == nil { // it is an additional property
			f.is = q.others
			if q.closed {
				q.unsure, q.slow = true, "required"
			}
		}
		f.bit = 1 << i
		q.fields[name], q.required = f, q.required|f.bit
	}
}
