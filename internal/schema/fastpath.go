package schema

import (
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// The full validator decodes every document, which takes many allocations. A schema is therefore also compiled into a
// table for a fast path that scans the bytes once. The fast path can only confirm that a document is valid. In every
// other case, the full validator decides.

// fastRule is an entry of the fast-path table. It describes the values allowed at one location. If undecidable is set,
// only the full validator can decide.
type fastRule struct {
	undecidable bool
	slowKeyword string    // the keyword that requires the full validator
	nonNull     *fastRule // if set, the value is null or satisfies this entry, and no other constraint applies
	kinds       kinds
	fields      map[string]member
	required    uint64    // one bit per required field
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

// kindsByName maps the type names of JSON Schema to sets of types.
var kindsByName = map[string]kinds{
	"null": isNull, "boolean": isBool, "string": isString, "integer": isInteger, "number": isInteger | isNumber, "array": isArray, "object": isObject,
}

// fastRule returns the fast-path entry for a subschema. known holds the entries built so far, which ends the recursion
// for recursive schemas.
func (g *graph) fastRule(s *jsonschema.Schema, known map[*node]*fastRule) *fastRule {
	n := g.follow(s)
	if q := known[n]; q != nil {
		return q
	}
	q := &fastRule{kinds: n.types, maxLength: math.MaxInt, low: math.Inf(-1), high: math.Inf(1), fields: map[string]member{}}
	known[n] = q
	if other := g.nullable(n); other != nil {
		q.nonNull = g.fastRule(other, known)
		return q
	}
	for _, c := range n.constraints {
		switch c.keyword {
		case "false":
			q.kinds = 0
		case "properties":
			q.fields[c.value.(string)] = member{rule: g.fastRule(c.subschemas[0], known)}
		case "additionalProperties":
			q.additional = g.fastRule(c.subschemas[0], known)
		case "items":
			q.items = g.fastRule(c.subschemas[0], known)
		default:
			if !q.addAssertion(n, c.keyword) {
				q.undecidable, q.slowKeyword = true, c.keyword
			}
		}
	}
	q.require(n.Required)
	return q
}

// nullable returns X if n consists of an anyOf with the alternatives X and null, and otherwise nil.
func (g *graph) nullable(n *node) *jsonschema.Schema {
	if len(n.constraints) != 1 || len(n.AnyOf) != 2 {
		return nil
	}
	for i, s := range n.AnyOf {
		if null := g.follow(s); len(null.constraints) == 1 && null.types == isNull {
			return n.AnyOf[1-i]
		}
	}
	return nil
}

// addAssertion adds a keyword of n that has no subschema. It returns false if the fast path cannot check it.
func (r *fastRule) addAssertion(n *node, keyword string) bool {
	switch keyword {
	case "type":
	case "required":
		return len(n.Required) <= 64
	case "const":
		return r.addEnum([]any{*n.Const})
	case "enum":
		return n.Const == nil && r.addEnum(n.Enum.Values)
	case "format":
		r.format = fastFormats[n.Format.Name]
		return r.format != nil
	case "minLength":
		r.minLength = *n.MinLength
	case "maxLength":
		r.maxLength = *n.MaxLength
	case "minimum":
		r.low = max(r.low, conservativeBound(n.Minimum, 1))
	case "maximum":
		r.high = min(r.high, conservativeBound(n.Maximum, -1))
	case "exclusiveMinimum":
		r.low = max(r.low, math.Nextafter(conservativeBound(n.ExclusiveMinimum, 1), math.Inf(1)))
	case "exclusiveMaximum":
		r.high = min(r.high, math.Nextafter(conservativeBound(n.ExclusiveMaximum, -1), math.Inf(-1)))
	default:
		return false
	}
	return true
}

// SlowPaths lists the places at which only the full validator can decide, which is much slower. Each is preceded by the
// keyword that causes it.
func (s *JSON) SlowPaths() []string { return s.table.slowAt(root, map[*fastRule]bool{}) }

// slowAt implements JSON.SlowPaths for the entry at path and its descendants.
func (r *fastRule) slowAt(path string, seen map[*fastRule]bool) (all []string) {
	if r == nil || seen[r] {
		return nil
	}
	seen[r] = true
	if r.slowKeyword != "" {
		return []string{r.slowKeyword + " at " + path}
	}
	all = r.nonNull.slowAt(path, seen)
	for _, name := range slices.Sorted(maps.Keys(r.fields)) {
		all = append(all, r.fields[name].rule.slowAt(memberPath(path, name), seen)...)
	}
	return append(append(all, r.items.slowAt(path+"[]", seen)...), r.additional.slowAt(path+".*", seen)...)
}

// addEnum adds an enum keyword. It returns false unless all of its values are strings.
func (r *fastRule) addEnum(list []any) bool {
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

// conservativeBound converts a bound to a float. Unless the bound compares exactly as a float, it is moved by a margin
// in the given direction: 1 for a minimum, and -1 for a maximum.
func conservativeBound(bound *big.Rat, direction float64) float64 {
	f, _ := bound.Float64()
	if math.IsInf(f, 0) {
		return f
	}
	text := strconv.FormatFloat(f, 'f', -1, 64)
	if short, _ := new(big.Rat).SetString(text); len(text) <= maxExactDigits && short.Cmp(bound) == 0 {
		return f
	}
	return f + direction*margin(f)
}

// require assigns a bit to each required field.
func (r *fastRule) require(names []string) {
	for i, name := range names {
		f, declared := r.fields[name]
		if !declared {
			f.rule = r.additional
		}
		f.bit = 1 << i
		r.fields[name], r.required = f, r.required|f.bit
	}
}
