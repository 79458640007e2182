package schema

import (
	"cmp"
	"encoding/json"
	"math/big"
	"slices"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// general checks the keywords that apply to values of all types, and returns the first that fails.
func (v *validator) general(n *node, in *instance) jsonschema.ErrorKind {
	switch {
	case !v.hasType(in.value, n.types):
		return &kind.Type{Got: typeNames[kindOfValue(in.value)], Want: n.Types.ToStrings()}
	case n.Const != nil && !n.constant.contains(in, &v.meter):
		return &kind.Const{Want: *n.Const}
	case n.Enum != nil && !n.enum.contains(in, &v.meter):
		return &kind.Enum{Want: n.Enum.Values}
	case n.Format != nil && !v.hasFormat(in.value, n.Format):
		return &kind.Format{Want: n.Format.Name}
	}
	return nil
}

// typeNames maps each JSON type to its name in JSON Schema.
var typeNames = map[kinds]string{
	isNull: "null", isBool: "boolean", isString: "string", isNumber: "number", isArray: "array", isObject: "object",
}

// hasType reports whether a value has one of the given types. A number such as 1.0 counts as an integer.
func (v *validator) hasType(value any, types kinds) bool {
	if types&kindOfValue(value) != 0 {
		return true
	}
	n, numeric := value.(json.Number)
	return numeric && types&isInteger != 0 && (plainInteger(n) || v.rational(n).IsInt())
}

// hasFormat reports whether a value satisfies the format keyword, which applies only to strings.
func (v *validator) hasFormat(value any, format *jsonschema.Format) bool {
	text, ok := value.(string)
	switch {
	case !ok:
		return true
	case format.Name != "regex":
		return v.spend(4+len(text)/8) && format.Validate(value) == nil
	}
	_, err := v.patternSize(text)
	return err == nil
}

// matches reports whether text matches a pattern. It returns false without matching if that would exceed the step
// budget.
func (v *validator) matches(p pattern, text string) bool {
	return v.spend(p.steps(text)) && p.MatchString(text)
}

// text checks the length and pattern keywords of n against a string, and records violations in o.
func (v *validator) text(o *outcome, n *node, text string) {
	if (n.MinLength != nil || n.MaxLength != nil) && v.spend(len(text)/bytesPerStep) {
		length := utf8.RuneCountInString(text)
		if n.MinLength != nil && length < *n.MinLength {
			o.fail(&kind.MinLength{Want: *n.MinLength})
		}
		if n.MaxLength != nil && length > *n.MaxLength {
			o.fail(&kind.MaxLength{Want: *n.MaxLength})
		}
	}
	if n.Pattern != nil && !v.done(o) && !v.matches(n.pattern, text) {
		o.fail(&kind.Pattern{Want: n.Pattern.String()})
	}
}

// number checks the range and multipleOf keywords of n against a number, and records violations in o.
func (v *validator) number(o *outcome, n *node, text json.Number) {
	if cmp.Or(n.Minimum, n.Maximum, n.ExclusiveMinimum, n.ExclusiveMaximum, n.MultipleOf) == nil {
		return
	}
	value := v.rational(text)
	if n.Minimum != nil && value.Cmp(n.Minimum) < 0 {
		o.fail(&kind.Minimum{Want: n.Minimum})
	}
	if n.Maximum != nil && value.Cmp(n.Maximum) > 0 {
		o.fail(&kind.Maximum{Want: n.Maximum})
	}
	if n.ExclusiveMinimum != nil && value.Cmp(n.ExclusiveMinimum) <= 0 {
		o.fail(&kind.ExclusiveMinimum{Want: n.ExclusiveMinimum})
	}
	if n.ExclusiveMaximum != nil && value.Cmp(n.ExclusiveMaximum) >= 0 {
		o.fail(&kind.ExclusiveMaximum{Want: n.ExclusiveMaximum})
	}
	if n.MultipleOf != nil && v.spend(rationalSteps(n.MultipleOf)) && !new(big.Rat).Quo(value, n.MultipleOf).IsInt() {
		o.fail(&kind.MultipleOf{Want: n.MultipleOf})
	}
}

// object checks the object keywords of n, and records violations in o. object is the value of in.
func (v *validator) object(o *outcome, n *node, in *instance, object map[string]any) {
	if n.MinProperties != nil && len(object) < *n.MinProperties {
		o.fail(&kind.MinProperties{Want: *n.MinProperties})
	}
	if n.MaxProperties != nil && len(object) > *n.MaxProperties {
		o.fail(&kind.MaxProperties{Want: *n.MaxProperties})
	}
	if missing := v.firstMissing(object, n.Required); missing != nil {
		o.failAt(missing[0], &kind.Required{Missing: missing})
	}
	for _, d := range n.dependencies {
		if _, present := object[d.name]; v.spend(1) && present {
			if missing := v.firstMissing(object, d.required); missing != nil {
				o.failAt(missing[0], &kind.DependentRequired{Prop: d.name, Missing: missing})
			}
			v.require(o, d.schema, in)
		}
	}
	if n.Properties == nil && n.patterns == nil && n.AdditionalProperties == nil && n.PropertyNames == nil {
		return
	}
	if !v.exhaustive {
		v.discriminate(o, n, in)
	}
	for i := 0; i < len(in.names) && !v.done(o); i++ {
		v.property(o, n, in, i)
	}
}

// discriminate checks the discriminators ahead of the other properties, so that a wrong alternative fails cheaply.
func (v *validator) discriminate(o *outcome, n *node, in *instance) {
	for _, name := range n.discriminators {
		if v.spend(1); v.done(o) {
			return
		}
		if i, present := slices.BinarySearch(in.names, name); present {
			if k := v.general(v.nodes[n.Properties[name]], &in.children[i]); k != nil {
				o.merge(outcomeOf(&violation{kind: k, index: -1}).liftToParent(in, i))
			}
		}
	}
}

// firstMissing returns a slice that holds the first of names that the object lacks, or nil.
func (v *validator) firstMissing(object map[string]any, names []string) []string {
	for i, name := range names {
		v.spend(1 + len(name)/bytesPerStep)
		if _, present := object[name]; !present {
			return names[i : i+1]
		}
	}
	return nil
}

// property applies properties, patternProperties, additionalProperties and propertyNames to the i-th property of an
// object.
func (v *validator) property(o *outcome, n *node, in *instance, i int) {
	name := in.names[i]
	v.spend(1 + len(name)/bytesPerStep)
	s, described := n.Properties[name]
	if described {
		v.child(o, s, in, i)
	}
	for _, p := range n.patterns {
		if v.matches(p.pattern, name) {
			described = true
			v.child(o, p.schema, in, i)
		}
	}
	if !described && n.AdditionalProperties != nil {
		o.markEvaluated(i)
		if s := asSchema(n.AdditionalProperties); s != nil {
			v.child(o, s, in, i)
		} else if n.AdditionalProperties == false {
			o.failAt(name, &kind.AdditionalProperties{Properties: in.names[i : i+1]})
		}
	}
	if n.PropertyNames != nil && v.apply(n.PropertyNames, &instance{value: name}).first != nil {
		o.fail(&kind.PropertyNames{})
	}
}

// array checks the array keywords of n, and records violations in o.
func (v *validator) array(o *outcome, n *node, in *instance) {
	if n.MinItems != nil && len(in.children) < *n.MinItems {
		o.fail(&kind.MinItems{Want: *n.MinItems})
	}
	if n.MaxItems != nil && len(in.children) > *n.MaxItems {
		o.fail(&kind.MaxItems{Want: *n.MaxItems})
	}
	if n.UniqueItems && !v.done(o) && v.hasDuplicates(in.children) {
		o.fail(&kind.UniqueItems{})
	}
	v.items(o, n, in)
	if n.Contains != nil && !v.done(o) {
		v.contains(o, n, in)
	}
}

// items applies prefixItems and items, or the items and additionalItems of drafts before 2020-12.
func (v *validator) items(o *outcome, n *node, in *instance) {
	prefix, rest := n.PrefixItems, cmp.Or(n.Items2020, asSchema(n.Items), asSchema(n.AdditionalItems))
	if tuple, ok := n.Items.([]*jsonschema.Schema); ok {
		prefix = tuple
	}
	for i := 0; i < len(in.children) && !v.done(o); i++ {
		switch {
		case i < len(prefix):
			v.child(o, prefix[i], in, i)
		case rest != nil:
			v.child(o, rest, in, i)
		case n.AdditionalItems == false:
			o.fail(&kind.AdditionalItems{})
			return
		case n.AdditionalItems == true && v.spend(1):
			o.markEvaluated(i)
		default:
			return
		}
	}
}

// contains checks contains, minContains and maxContains against an array.
func (v *validator) contains(o *outcome, n *node, in *instance) {
	matched, failed := 0, outcome{}
	for i := 0; i < len(in.children) && !v.exhausted(); i++ {
		if sub := v.apply(n.Contains, &in.children[i]); !sub.valid() {
			if failed.valid() {
				failed = sub.liftToParent(in, i)
			}
			continue
		}
		if matched++; n.DraftVersion >= 2020 {
			o.markEvaluated(i)
		}
	}
	switch tooFew := n.MinContains == nil && matched == 0 || n.MinContains != nil && matched < *n.MinContains; {
	case tooFew && !failed.valid():
		o.merge(failed)
	case tooFew && n.MinContains != nil:
		o.fail(&kind.MinContains{Want: *n.MinContains})
	case tooFew:
		o.fail(&kind.Contains{})
	case n.MaxContains != nil && matched > *n.MaxContains:
		o.fail(&kind.MaxContains{Want: *n.MaxContains})
	}
}

// hasDuplicates reports whether two items are equal, for uniqueItems.
func (v *validator) hasDuplicates(items []instance) bool {
	if len(items) < 2 {
		return false
	}
	seen := map[string]bool{}
	var key []byte
	for i := 0; i < len(items) && v.spend(2); i++ {
		if key = v.appendKey(key[:0], &items[i]); seen[string(key)] {
			return true
		}
		seen[string(key)] = true
	}
	return false
}
