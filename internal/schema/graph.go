package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/gesta-db/gesta/internal/base/cost"
)

// graph is a compiled JSON Schema, prepared for the validator. The library parses schemas and resolves references, but
// its own validator takes exponential time on some recursive schemas and can be neither metered nor stopped.
type graph struct {
	root  *jsonschema.Schema
	nodes map[*jsonschema.Schema]*node
	// dynamic is set if the target of a reference depends on the path that leads to it.
	dynamic bool
	// annotates is set if the schema uses unevaluatedProperties or unevaluatedItems.
	annotates bool
}

// node is a subschema with lookup tables for its keywords.
type node struct {
	*jsonschema.Schema
	// referenced is set for the target of a reference. Only such a node can be applied twice to the same value.
	referenced     bool
	types          kinds
	constant, enum valueSet
	pattern        pattern
	patterns       []patternProperty
	dependencies   []dependency
	// discriminators are the properties with const or enum, which usually tell the alternatives of a union apart.
	discriminators []string
	constraints    []constraint
	// anchors are those of the enclosing schema resource. They are set only in a dynamic graph.
	anchors anchors
}

// pattern is a regular expression and its cost.
type pattern struct {
	jsonschema.Regexp
	// weight is the number of steps that 64 bytes of input cost.
	weight int
}

// steps returns the cost of matching text. Even an empty text can visit every instruction.
func (p pattern) steps(text string) int { return 1 + max(1, len(text))*p.weight/bytesPerStep }

// patternProperty is one entry of patternProperties.
type patternProperty struct {
	pattern
	schema *jsonschema.Schema
}

// dependency applies to objects that have the named property.
type dependency struct {
	name     string
	required []string
	schema   *jsonschema.Schema
}

// newGraph builds the nodes for all subschemas that are reachable from root, which c has compiled. documents holds
// the decoded documents by URL.
func newGraph(root *jsonschema.Schema, c *jsonschema.Compiler, documents map[string]any) *graph {
	g := &graph{root: root, nodes: map[*jsonschema.Schema]*node{}}
	g.add(trueSchema)
	g.add(falseSchema)
	g.add(root)
	if g.dynamic {
		g.addDynamicTargets(c, documents)
	}
	return g
}

// add adds the nodes for s and its subschemas, unless s is nil or already present.
func (g *graph) add(s *jsonschema.Schema) {
	if s == nil || g.nodes[s] != nil {
		return
	}
	n := newNode(s)
	g.nodes[s] = n
	g.dynamic = g.dynamic || s.DynamicRef != nil || s.RecursiveRef != nil
	g.annotates = g.annotates || s.UnevaluatedProperties != nil || s.UnevaluatedItems != nil
	for _, child := range n.subschemas() {
		g.add(child)
	}
	if s.Ref != nil {
		g.nodes[s.Ref].referenced = true
	}
}

// newNode builds the lookup tables for a subschema. It sorts them, so that validation is deterministic.
func newNode(s *jsonschema.Schema) *node {
	if s.Ref != nil && s.DraftVersion < 2019 {
		// These drafts ignore the keywords next to $ref, but the library compiles some of them.
		s.Const, s.Contains, s.PropertyNames, s.If, s.Then, s.Else = nil, nil, nil, nil, nil, nil
	}
	n := &node{Schema: s, types: isAny}
	if s.Types != nil && !s.Types.IsEmpty() {
		n.types = 0
		for _, name := range s.Types.ToStrings() {
			n.types |= kindsByName[name]
		}
	}
	if s.Const != nil {
		n.constant = newValueSet(*s.Const)
	}
	if s.Enum != nil {
		n.enum = newValueSet(s.Enum.Values...)
	}
	if s.Pattern != nil {
		n.pattern = newPattern(s.Pattern)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if sub := s.Properties[name]; sub.Const != nil || sub.Enum != nil {
			n.discriminators = append(n.discriminators, name)
		}
	}
	for re, sub := range s.PatternProperties {
		n.patterns = append(n.patterns, patternProperty{newPattern(re), sub})
	}
	slices.SortFunc(n.patterns, func(a, b patternProperty) int { return cmp.Compare(a.String(), b.String()) })
	for _, name := range slices.Sorted(maps.Keys(s.Dependencies)) {
		required, _ := s.Dependencies[name].([]string)
		n.dependencies = append(n.dependencies, dependency{name, required, asSchema(s.Dependencies[name])})
	}
	for _, name := range slices.Sorted(maps.Keys(s.DependentRequired)) {
		n.dependencies = append(n.dependencies, dependency{name: name, required: s.DependentRequired[name]})
	}
	for _, name := range slices.Sorted(maps.Keys(s.DependentSchemas)) {
		n.dependencies = append(n.dependencies, dependency{name: name, schema: s.DependentSchemas[name]})
	}
	n.constraints = n.listConstraints()
	return n
}

// newPattern estimates the cost of matching a regular expression from the size of its compiled program. An unanchored
// expression costs more, because it is tried at every position.
func newPattern(re jsonschema.Regexp) pattern {
	if p, ok := re.(*ecmaPattern); ok {
		return pattern{re, 4 * p.size}
	}
	size, _ := cost.RegexpSize(re.String()) // it has been compiled already
	if !strings.HasPrefix(re.String(), "^") {
		size *= 4
	}
	return pattern{re, size}
}

// asSchema returns v if it is a subschema, and otherwise nil. Some keywords also accept booleans or lists.
func asSchema(v any) *jsonschema.Schema {
	s, _ := v.(*jsonschema.Schema)
	return s
}

// subschemas lists the schemas that n applies. Some entries are nil.
func (n *node) subschemas() []*jsonschema.Schema {
	tuple, _ := n.Items.([]*jsonschema.Schema)
	all := slices.Concat(n.AllOf, n.AnyOf, n.OneOf, n.PrefixItems, tuple, slices.Collect(maps.Values(n.Properties)))
	all = append(all, n.Ref, n.RecursiveRef, n.Not, n.If, n.Then, n.Else, n.PropertyNames, n.Contains, n.Items2020,
		n.UnevaluatedProperties, n.UnevaluatedItems,
		asSchema(n.AdditionalProperties), asSchema(n.Items), asSchema(n.AdditionalItems))
	if n.DynamicRef != nil {
		all = append(all, n.DynamicRef.Ref)
	}
	for _, p := range n.patterns {
		all = append(all, p.schema)
	}
	for _, d := range n.dependencies {
		all = append(all, d.schema)
	}
	return all
}
