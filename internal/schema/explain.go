package schema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// leaves returns the root causes of a validation error. For anyOf and oneOf, it keeps only the errors of the
// alternatives that matched deepest.
func leaves(e *jsonschema.ValidationError) (all []*jsonschema.ValidationError) {
	if _, names := e.ErrorKind.(*kind.PropertyNames); names || len(e.Causes) == 0 {
		return []*jsonschema.ValidationError{e}
	}
	for _, cause := range e.Causes {
		all = append(all, leaves(cause)...)
	}
	switch e.ErrorKind.(type) {
	case *kind.AnyOf, *kind.OneOf:
		deepest := 0
		for _, leaf := range all {
			deepest = max(deepest, len(leaf.InstanceLocation))
		}
		if deepest <= len(e.InstanceLocation) {
			return bestUnionError(e, all)
		}
		all = slices.DeleteFunc(all,
			func(leaf *jsonschema.ValidationError) bool { return len(leaf.InstanceLocation) < deepest })
	}
	return all
}

// bestUnionError picks the most useful error for a union that no alternative matched. It discards the type mismatches
// from all, which it modifies. If exactly one error remains, it returns that error, and otherwise the union's own error
// e.
func bestUnionError(e *jsonschema.ValidationError, all []*jsonschema.ValidationError) []*jsonschema.ValidationError {
	all = slices.DeleteFunc(all, func(leaf *jsonschema.ValidationError) bool {
		_, other := leaf.ErrorKind.(*kind.Type)
		return other
	})
	if len(all) != 1 {
		return []*jsonschema.ValidationError{e}
	}
	return all
}

// explain converts the first error, by location, that the library found in a schema document.
func explain(e *jsonschema.ValidationError) *Violation {
	var first *Violation
	for _, leaf := range leaves(e) {
		m := newViolation(locate(leaf.InstanceLocation), leaf.ErrorKind)
		if first == nil || m.Error() < first.Error() {
			first = m
		}
	}
	return first
}

// locate formats a location in a schema document. Numbers are taken for array indexes.
func locate(tokens []string) (path string) {
	for _, token := range tokens {
		if i, err := strconv.Atoi(token); err == nil {
			path = itemPath(path, i)
		} else {
			path = memberPath(path, token)
		}
	}
	return path
}

// newViolation returns the Violation for a keyword that failed on the value at path.
func newViolation(path string, k jsonschema.ErrorKind) *Violation {
	switch k := k.(type) {
	case *kind.Required:
		return &Violation{Field: memberPath(path, k.Missing[0]), Rule: "is missing"}
	case *kind.Dependency:
		return &Violation{Field: memberPath(path, k.Missing[0]), Rule: "is required by the presence of " + k.Prop}
	case *kind.DependentRequired:
		return &Violation{Field: memberPath(path, k.Missing[0]), Rule: "is required by the presence of " + k.Prop}
	case *kind.AdditionalProperties:
		return &Violation{Field: memberPath(path, slices.Min(k.Properties)), Rule: "is not a field in the schema"}
	}
	return &Violation{Field: path, Rule: rule(k)}
}

// rule describes the constraint that a value violates. It reveals at most the value's type.
func rule(k jsonschema.ErrorKind) string {
	switch k := k.(type) {
	case *kind.Type:
		return "is " + article(k.Got) + ", but must be " + article(strings.Join(k.Want, " or "))
	case *kind.FalseSchema:
		return "is not allowed"
	case *kind.Enum:
		return "must be one of " + formatValues(k.Want)
	case *kind.Const:
		return "must be " + formatValues([]any{k.Want})
	case *kind.Format:
		return "is not a valid " + k.Want
	case *kind.Minimum:
		return "must be at least " + number(k.Want)
	case *kind.Maximum:
		return "must be at most " + number(k.Want)
	case *kind.ExclusiveMinimum:
		return "must be greater than " + number(k.Want)
	case *kind.ExclusiveMaximum:
		return "must be less than " + number(k.Want)
	case *kind.MultipleOf:
		return "must be a multiple of " + number(k.Want)
	case *kind.Pattern:
		return "must match the pattern " + k.Want
	case *kind.OneOf:
		if len(k.Subschemas) > 0 {
			return "matches more than one oneOf alternative"
		}
		return "matches none of the allowed alternatives"
	case *kind.AnyOf:
		return "matches none of the allowed alternatives"
	case *kind.Not:
		return "matches a schema excluded by not"
	case *kind.UniqueItems:
		return "has duplicate items"
	case *kind.PropertyNames:
		return "has a field whose name is not allowed"
	}
	return "violates " + sizeRule(k)
}

// sizeRule describes a violated size constraint, or names any other keyword.
func sizeRule(k jsonschema.ErrorKind) string {
	want := 0
	switch k := k.(type) {
	case *kind.MinLength:
		want = k.Want
	case *kind.MaxLength:
		want = k.Want
	case *kind.MinItems:
		want = k.Want
	case *kind.MaxItems:
		want = k.Want
	case *kind.MinProperties:
		want = k.Want
	case *kind.MaxProperties:
		want = k.Want
	case *kind.MinContains:
		want = k.Want
	case *kind.MaxContains:
		want = k.Want
	default:
		return strings.Join(k.KeywordPath(), ".")
	}
	return strings.Join(k.KeywordPath(), ".") + ": " + strconv.Itoa(want)
}

// article prefixes the name of a JSON type with "a" or "an", except for null.
func article(what string) string {
	switch {
	case what == "null":
		return what
	case strings.ContainsRune("aeiou", rune((what + " ")[0])):
		return "an " + what
	}
	return "a " + what
}

// number formats a numeric bound for a message.
func number(n *big.Rat) string {
	if n.IsInt() {
		return n.Num().String()
	}
	f, _ := n.Float64()
	return strconv.FormatFloat(f, 'g', -1, 64)
}

// maxShown limits the length of the schema excerpt in a rule.
const maxShown = 200

// formatValues returns values from a schema as comma-separated JSON, truncated to maxShown bytes.
func formatValues(values []any) string {
	var all []string
	for _, v := range values {
		b, _ := json.Marshal(v)
		all = append(all, string(b))
	}
	text := strings.Join(all, ", ")
	if len(text) > maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + fmt.Sprintf("… (%d total)", len(values))
	}
	return text
}
