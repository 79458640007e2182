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

// fastRule is an entry of the fast-path table. It describes the values allowed at one location. If undecidable is set,
// only the full validator can decide.
type fastRule struct {
	undecidable bool
	slowKeyword string // the keyword that requires the full validator
	kinds       kinds
	fields      map[string]member
	required    uint64    // one bit per required field
	closed      bool      // additional fields are not allowed
	additional  *fastRule // constraints on additional fields, or nil for none
	items       *fastRule
	enum        map[string]bool // the allowed strings, or nil for any
	minLength   int
	maxLength   int
	low         float64 // the lowest value that is certainly valid
	high        float64
	format      func(text []byte) bool // returns true only for certainly valid strings
}

// member describes a named field of an object for the fast path: its constraints, and its bit in fastRule.required, or
// 0 if it is optional.
type member struct {
	rule *fastRule
	bit  uint64
}

// kinds is a set of JSON Schema types.
type kinds uint8

const (
	isNull kinds = 1 << iota
	isBool
	isString
	isInteger
	isNumber
	isArray
	isObject
	isAny = 0xff
)

// kindNamed maps the type names of JSON Schema to sets of types.
var kindNamed = map[string]kinds{
	"null": isNull, "boolean": isBool, "string": isString, "integer": isInteger, "number": isInteger | isNumber, "array": isArray, "object": isObject,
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
	if hasIDs(doc) {
		return &fastRule{undecidable: true, slowKeyword: "$id"}
	}
	return d.fastRule(d.doc, map[string]*fastRule{})
}

// hasIDs reports whether a document identifies subschemas by IDs or anchors.
func hasIDs(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, hasIDs)
	case map[string]any:
		for name, one := range v {
			if isIDKeyword(name, one) || hasIDs(one) {
				return true
			}
		}
	}
	return false
}

// isIDKeyword reports whether a member is an ID or anchor keyword, as opposed to a property of that name, whose value
// would be a schema.
func isIDKeyword(name string, v any) bool {
	_, text := v.(string)
	return (text || strings.HasPrefix(name, "$")) && (name == "$id" || name == "id" || strings.HasSuffix(name, "nchor"))
}

// fastRule returns the fast-path entry for subschema v. known holds the entries built so far, by the address of their
// subschema, which ends the recursion for recursive schemas.
func (d documents) fastRule(v any, known map[string]*fastRule) *fastRule {
	v = d.follow(v)
	s, is := v.(map[string]any)
	if !is {
		return &fastRule{undecidable: v != true, kinds: isAny, maxLength: math.MaxInt, low: math.Inf(-1), high: math.Inf(1)}
	}
	at := pointer(s)
	if q := known[at]; q != nil {
		return q
	}
	q := &fastRule{kinds: isAny, maxLength: math.MaxInt, low: math.Inf(-1), high: math.Inf(1)}
	known[at] = q
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !d.keyword(q, name, s[name], known) {
			q.undecidable, q.slowKeyword = true, name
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
			q.additional = d.fastRule(v, known)
		}
		return true
	case "items":
		q.items = d.fastRule(v, known)
		_, list := v.([]any)
		return !list
	case "enum":
		return q.addEnum(v)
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
func (r *fastRule) slowAt(path string, seen map[*fastRule]bool) (all []string) {
	if r == nil || seen[r] {
		return nil
	}
	seen[r] = true
	if r.slowKeyword != "" {
		return []string{r.slowKeyword + " at " + path}
	}
	for _, name := range slices.Sorted(maps.Keys(r.fields)) {
		all = append(all, r.fields[name].rule.slowAt(memberPath(path, name), seen)...)
	}
	return append(append(all, r.items.slowAt(path+"[]", seen)...), r.additional.slowAt(path+".*", seen)...)
}

// addEnum adds an enum keyword. It returns false unless all of its values are strings.
func (r *fastRule) addEnum(v any) bool {
	list, _ := v.([]any)
	r.enum = map[string]bool{}
	for _, one := range list {
		text, is := one.(string)
		if !is {
			return false
		}
		r.enum[text] = true
	}
	r.kinds &= isString
	return true
}

// limit adds a length or range keyword. It returns false for any other keyword, and for a bound that is too large to
// compare as a float.
func (r *fastRule) limit(name string, v any) bool {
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
		r.minLength = int(f)
	case "maxLength":
		r.maxLength = int(f)
	case "minimum":
		r.low = max(r.low, f+around)
	case "maximum":
		r.high = min(r.high, f-around)
	case "exclusiveMinimum":
		r.low = max(r.low, math.Nextafter(f+around, math.Inf(1)))
	case "exclusiveMaximum":
		r.high = min(r.high, math.Nextafter(f-around, math.Inf(-1)))
	default:
		return false
	}
	return true
}

// require assigns a bit to each required field.
func (d documents) require(q *fastRule, s map[string]any) {
	for i, name := range stringsIn(s["required"]) {
		if i >= 64 {
			q.undecidable, q.slowKeyword = true, "required"
			return
		}
		if q.fields == nil {
			q.fields = map[string]member{}
		}
		f := q.fields[name]
		if f.rule == nil { // it is an additional property
			f.rule = q.additional
			if q.closed {
				q.undecidable, q.slowKeyword = true, "required"
			}
		}
		f.bit = 1 << i
		q.fields[name], q.required = f, q.required|f.bit
	}
}
