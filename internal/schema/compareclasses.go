package schema

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// class stands for all subschemas of two compared schemas that have the same constraints, at every depth. Annotations,
// references and the location of a definition do not affect the class of a subschema.
type class struct {
	*node // any one member
	id    int
	// kinds includes the types of all valid values. Here, isNumber stands only for numbers that are not integers.
	kinds  kinds
	unions []*union
	// valuesText caches the description of const or enum, which can be large.
	valuesText string
}

// union is an anyOf or a oneOf. Equal unions are represented by the same pointer.
type union struct {
	id           int
	alternatives []*class
	exclusive    bool
}

// classifier assigns the nodes of two schemas to classes.
type classifier struct {
	*graph // has the nodes of both schemas
	meter
	ids     map[*node]int
	classes map[int]*class
	unions  map[string]*union
}

// newClassifier partitions the nodes of two graphs. The result is unusable if its meter is exhausted.
func newClassifier(a, b *graph) *classifier {
	g := &graph{nodes: maps.Clone(a.nodes), dynamic: a.dynamic || b.dynamic, annotates: a.annotates || b.annotates}
	maps.Copy(g.nodes, b.nodes)
	c := &classifier{graph: g, meter: meter{maxCompareSteps}, ids: map[*node]int{}, classes: map[int]*class{}, unions: map[string]*union{}}
	c.partition()
	return c
}

// partition groups the nodes by their own keywords, and then splits the groups until the members of each have their
// subschemas in the same groups.
func (c *classifier) partition() {
	nodes, children := slices.Collect(maps.Values(c.nodes)), map[*node][]*node{}
	// A metaschema always means the same, unless one of the compared schemas redirects its dynamic references.
	redirected := slices.ContainsFunc(nodes, func(n *node) bool {
		return !n.inMetaschema() && (n.DynamicAnchor != "" || n.RecursiveAnchor)
	})
	labels := map[string]int{}
	for _, n := range nodes {
		var label []byte
		for _, k := range n.constraints {
			label = fmt.Appendf(label, "%s %#v %d,", k.keyword, k.value, len(k.subschemas))
			for _, s := range k.subschemas {
				children[n] = append(children[n], c.follow(s))
			}
		}
		if n.isDynamic() && n.inMetaschema() && !redirected {
			label = append(label, n.Location...)
		} else if n.isDynamic() {
			label = fmt.Appendf(label, "%p", n)
		}
		c.ids[n] = intern(labels, label)
	}
	for count := 0; count != len(labels) && !c.exhausted(); {
		count, labels = len(labels), map[string]int{}
		ids := make(map[*node]int, len(nodes))
		for _, n := range nodes {
			label := binary.AppendUvarint(nil, uint64(c.ids[n]))
			for _, child := range children[n] {
				label = binary.AppendUvarint(label, uint64(c.ids[child]))
			}
			c.spend(3 + len(children[n]))
			ids[n] = intern(labels, label)
		}
		c.ids = ids
	}
}

// intern returns the number of a label, assigning the next one if it is new.
func intern(labels map[string]int, label []byte) int {
	id, known := labels[string(label)]
	if !known {
		id = len(labels)
		labels[string(label)] = id
	}
	return id
}

func (n *node) isDynamic() bool { return n.DynamicRef != nil || n.RecursiveRef != nil }

func (n *node) inMetaschema() bool {
	return strings.HasPrefix(n.Location, "https://json-schema.org/")
}

// classOf returns the class of a subschema.
func (c *classifier) classOf(s *jsonschema.Schema) *class {
	n := c.follow(s)
	if known := c.classes[c.ids[n]]; known != nil {
		return known
	}
	k := &class{node: n, id: len(c.classes), kinds: n.ownKinds()}
	c.classes[c.ids[n]] = k
	for _, part := range n.parts() {
		k.kinds &= c.classOf(part).kinds
	}
	c.addUnion(k, n.AnyOf, false)
	c.addUnion(k, n.OneOf, true)
	return k
}

func (c *classifier) addUnion(k *class, alternatives []*jsonschema.Schema, exclusive bool) {
	if len(alternatives) == 0 {
		return
	}
	u, key, possible := &union{exclusive: exclusive}, fmt.Append(nil, exclusive), kinds(0)
	for _, s := range alternatives {
		alternative := c.classOf(s)
		u.alternatives, key = append(u.alternatives, alternative), binary.AppendUvarint(key, uint64(alternative.id))
		possible |= alternative.kinds
	}
	if c.unions[string(key)] == nil {
		u.id, c.unions[string(key)] = len(c.unions), u
	}
	k.unions, k.kinds = append(k.unions, c.unions[string(key)]), k.kinds&possible
}

// allKinds has exactly the bits of the JSON types.
const allKinds = isNull | isBool | isString | isInteger | isNumber | isArray | isObject

// ownKinds returns the types that the keywords of n allow, without regard to its subschemas.
func (n *node) ownKinds() kinds {
	if n.Bool != nil && !*n.Bool {
		return 0
	}
	possible := n.types & allKinds
	if values, listed := n.listedValues(); listed {
		var present kinds
		for _, v := range values {
			present |= exactKind(v)
		}
		possible &= present
	}
	if n.MultipleOf != nil && n.MultipleOf.IsInt() {
		possible &^= isNumber
	}
	return possible
}

// exactKind returns the type of a value, with isInteger instead of isNumber for an integer.
func exactKind(v any) kinds {
	if new(validator).hasType(v, isInteger) {
		return isInteger
	}
	return kindOfValue(v)
}

// listedValues returns the values of const or enum, and whether n has either.
func (n *node) listedValues() ([]any, bool) {
	switch {
	case n.Const != nil:
		return []any{*n.Const}, true
	case n.Enum != nil:
		return n.Enum.Values, true
	}
	return nil, false
}

// parts returns the subschemas that every valid value satisfies: those of $ref and allOf.
func (n *node) parts() []*jsonschema.Schema {
	if n.Ref == nil {
		return n.AllOf
	}
	return append([]*jsonschema.Schema{n.Ref}, n.AllOf...)
}

// inPlace returns all subschemas that n can apply to the same value, except through dynamic references.
func (n *node) inPlace() []*jsonschema.Schema {
	return slices.Concat(n.parts(), n.AnyOf, n.OneOf, n.conditionals())
}

// conditionals returns the subschemas of not, if, then, else and dependentSchemas.
func (n *node) conditionals() []*jsonschema.Schema {
	all := []*jsonschema.Schema{n.Not, n.If, n.Then, n.Else}
	for _, d := range n.dependencies {
		all = append(all, d.schema)
	}
	return slices.DeleteFunc(all, func(s *jsonschema.Schema) bool { return s == nil })
}

// hasCycle reports whether a subschema can be applied to a value while it is being applied to that value.
func (g *graph) hasCycle() bool {
	finished := map[*jsonschema.Schema]bool{}
	var visit func(s *jsonschema.Schema) bool
	visit = func(s *jsonschema.Schema) bool {
		if done, seen := finished[s]; seen {
			return !done
		}
		finished[s] = false
		finished[s] = !slices.ContainsFunc(g.nodes[s].inPlace(), visit)
		return !finished[s]
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(g.nodes)), visit)
}
