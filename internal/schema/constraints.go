package schema

import (
	"cmp"
	"maps"
	"math/big"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// constraint is a keyword of a compiled subschema that can reject a value. It has the same form in all drafts.
type constraint struct {
	keyword string
	// value is the part of the keyword's value that is not a subschema.
	value      any
	subschemas []*jsonschema.Schema
}

// trueSchema and falseSchema stand for the booleans that the library does not compile to subschemas. Every graph has
// nodes for them.
var trueSchema, falseSchema = &jsonschema.Schema{Bool: new(true)}, &jsonschema.Schema{Bool: new(false)}

// schemaOrBool converts the value of additionalProperties or additionalItems to a subschema, or nil if it is absent.
func schemaOrBool(v any) *jsonschema.Schema {
	switch v {
	case true:
		return trueSchema
	case false:
		return falseSchema
	}
	return asSchema(v)
}

// tuple returns the subschemas for the first items of an array, and the one for the remaining items, which may be nil.
func (n *node) tuple() (prefix []*jsonschema.Schema, rest *jsonschema.Schema) {
	if prefix, ok := n.Items.([]*jsonschema.Schema); ok {
		return prefix, schemaOrBool(n.AdditionalItems)
	}
	return n.PrefixItems, cmp.Or(n.Items2020, asSchema(n.Items))
}

// constraintList collects the keywords that are present in a subschema.
type constraintList []constraint

func (l *constraintList) add(present bool, keyword string, value any, subschemas ...*jsonschema.Schema) {
	if present {
		*l = append(*l, constraint{keyword, value, subschemas})
	}
}

func (l *constraintList) count(keyword string, n *int) {
	if n != nil {
		l.add(true, keyword, *n)
	}
}

func (l *constraintList) number(keyword string, n *big.Rat) {
	if n != nil {
		l.add(true, keyword, n.RatString())
	}
}

func (l *constraintList) schemas(keyword string, all ...*jsonschema.Schema) {
	l.add(len(all) > 0 && all[0] != nil, keyword, nil, all...)
}

// listConstraints returns all constraints of n. The fast path and the compatibility check rely on its completeness.
func (n *node) listConstraints() []constraint {
	var l constraintList
	l.add(n.Bool != nil && !*n.Bool, "false", nil)
	l.add(n.types != isAny, "type", n.types)
	l.add(n.Const != nil, "const", n.constant.keys)
	l.add(n.Enum != nil, "enum", n.enum.keys)
	if n.Format != nil {
		l.add(true, "format", n.Format.Name)
	}
	if n.Pattern != nil {
		l.add(true, "pattern", n.Pattern.String())
	}
	l.count("minLength", n.MinLength)
	l.count("maxLength", n.MaxLength)
	l.number("minimum", n.Minimum)
	l.number("maximum", n.Maximum)
	l.number("exclusiveMinimum", n.ExclusiveMinimum)
	l.number("exclusiveMaximum", n.ExclusiveMaximum)
	l.number("multipleOf", n.MultipleOf)
	l.addObject(n)
	l.addArray(n)
	l.schemas("$ref", n.Ref)
	l.add(n.DynamicRef != nil, "$dynamicRef", nil)
	l.add(n.RecursiveRef != nil, "$recursiveRef", nil)
	l.schemas("allOf", n.AllOf...)
	l.schemas("anyOf", n.AnyOf...)
	l.schemas("oneOf", n.OneOf...)
	l.schemas("not", n.Not)
	l.schemas("if", n.If)
	l.schemas("then", n.Then)
	l.schemas("else", n.Else)
	return l
}

func (l *constraintList) addObject(n *node) {
	for _, name := range slices.Sorted(maps.Keys(n.Properties)) {
		l.add(true, "properties", name, n.Properties[name])
	}
	for _, p := range n.patterns {
		l.add(true, "patternProperties", p.String(), p.schema)
	}
	for _, d := range n.dependencies {
		l.add(d.schema == nil, "dependentRequired", append([]string{d.name}, d.required...))
		l.add(d.schema != nil, "dependentSchemas", d.name, d.schema)
	}
	l.add(len(n.Required) > 0, "required", slices.Sorted(slices.Values(n.Required)))
	l.schemas("additionalProperties", schemaOrBool(n.AdditionalProperties))
	l.schemas("unevaluatedProperties", n.UnevaluatedProperties)
	l.schemas("propertyNames", n.PropertyNames)
	l.count("minProperties", n.MinProperties)
	l.count("maxProperties", n.MaxProperties)
}

func (l *constraintList) addArray(n *node) {
	prefix, rest := n.tuple()
	l.schemas("prefixItems", prefix...)
	l.schemas("items", rest)
	l.schemas("unevaluatedItems", n.UnevaluatedItems)
	l.add(n.Contains != nil, "contains", n.DraftVersion >= 2020, n.Contains) // since 2020-12, it evaluates items
	l.add(n.UniqueItems, "uniqueItems", nil)
	l.count("minContains", n.MinContains)
	l.count("maxContains", n.MaxContains)
	l.count("minItems", n.MinItems)
	l.count("maxItems", n.MaxItems)
}

// maxRefChain limits the length of a chain of references that follow resolves.
const maxRefChain = 32

// follow returns the node for s, skipping subschemas that only refer to another one.
func (g *graph) follow(s *jsonschema.Schema) *node {
	n := g.nodes[s]
	for i := 0; i < maxRefChain && len(n.constraints) == 1 && (n.Ref != nil || len(n.AllOf) == 1); i++ {
		n = g.nodes[n.constraints[0].subschemas[0]]
	}
	return n
}
