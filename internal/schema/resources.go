package schema

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// A schema resource is a document, or a subschema with an $id. $dynamicRef and $recursiveRef search the anchors of the
// resources that validation has entered. The library does not export resources, so this file locates them in the
// documents, and asks the compiler for the schemas at those locations.

// anchors holds the targets that a resource offers to dynamic references.
type anchors struct {
	recursive bool
	dynamic   map[string]*jsonschema.Schema
}

// resource is a schema resource. Its locations have the format of jsonschema.Schema.Location.
type resource struct {
	location        string
	draft           int
	anchorLocations []string
}

// resourceIndex finds the resources of compiled subschemas.
type resourceIndex struct {
	compiler *jsonschema.Compiler
	// documents holds the decoded documents by URL. It lacks the library's metaschemas, each of which is one resource
	// with an anchor only at its root.
	documents map[string]any
	// owners maps the location of a subschema to the innermost resource that contains it.
	owners map[string]*resource
}

// addDynamicTargets sets the anchors of all nodes, and adds the subschemas that are reachable only through them.
func (g *graph) addDynamicTargets(c *jsonschema.Compiler, documents map[string]any) {
	x := resourceIndex{compiler: c, documents: documents, owners: map[string]*resource{}}
	resolved := map[*resource]anchors{}
	for size := 0; size != len(g.nodes); {
		size = len(g.nodes)
		pending := slices.DeleteFunc(slices.Collect(maps.Values(g.nodes)), func(n *node) bool {
			return n.Bool != nil || n.anchors.dynamic != nil
		})
		slices.SortFunc(pending, func(a, b *node) int { return cmp.Compare(a.Location, b.Location) }) // parents first
		for _, n := range pending {
			x.add(n.Schema, g)
		}
		for _, n := range pending {
			r := x.owners[n.Location]
			if _, ok := resolved[r]; !ok {
				resolved[r] = x.anchorsOf(r)
				for _, target := range resolved[r].dynamic {
					g.add(target)
				}
			}
			n.anchors = resolved[r]
		}
	}
}

// add indexes a subschema of g and its document.
func (x *resourceIndex) add(s *jsonschema.Schema, g *graph) {
	address, pointer, _ := strings.Cut(s.Location, "#")
	top := address + "#"
	if x.owners[top] == nil {
		draft := cmp.Or(x.schemaAt(top), s).DraftVersion
		x.walk(x.documents[address], top, &resource{location: top, draft: draft})
	}
	if x.owners[s.Location] != nil {
		return
	}
	// A reference has led into a metaschema or an unknown keyword, such as OpenAPI's "components".
	parent := s.Location
	for x.owners[parent] == nil {
		parent = parent[:strings.LastIndexByte(parent, '/')]
	}
	r := x.owners[parent]
	declared := r.anchorLocations
	x.walk(valueAt(x.documents[address], pointer), s.Location, r)
	if g.nodes[x.schemaAt(r.location)] != nil {
		// Like the library, ignore such anchors if the resource is used as a schema, and not only as a container.
		r.anchorLocations = declared
	}
}

// walk indexes the subschema v, which is inside r, and the subschemas of its keywords.
func (x *resourceIndex) walk(v any, location string, r *resource) {
	if x.owners[location] != nil {
		return
	}
	object, _ := v.(map[string]any)
	draft := r.draft
	if declared := draftOf(object); object["$schema"] != nil && idOf(object, declared) != "" {
		draft = declared
	}
	if location != r.location && idOf(object, draft) != "" {
		r = &resource{location: location, draft: draft}
	}
	x.owners[location] = r
	if object["$dynamicAnchor"] != nil && keywords["$dynamicAnchor"].definedIn(r.draft) {
		r.anchorLocations = append(r.anchorLocations, location)
	}
	for name, value := range object {
		k := keywords[name]
		if k.content == plainValue || r.draft < k.from {
			continue
		}
		at := childLocation(location, name)
		switch value := value.(type) {
		case []any:
			for i, item := range value {
				x.walk(item, childLocation(at, strconv.Itoa(i)), r)
			}
		case map[string]any:
			if k.content == oneSchema || k.content == schemaOrList {
				x.walk(value, at, r)
				continue
			}
			for key, member := range value {
				x.walk(member, childLocation(at, key), r)
			}
		}
	}
}

// anchorsOf returns the compiled anchors of a resource.
func (x *resourceIndex) anchorsOf(r *resource) anchors {
	a := anchors{dynamic: map[string]*jsonschema.Schema{}}
	if s := x.schemaAt(r.location); s != nil {
		a.recursive = s.RecursiveAnchor
	}
	for _, location := range append([]string{r.location}, r.anchorLocations...) {
		if s := x.schemaAt(location); s != nil && s.DynamicAnchor != "" {
			a.dynamic[s.DynamicAnchor] = s
		}
	}
	return a
}

// schemaAt returns the schema at a location, or nil if it does not compile. The compiler has cached every resource and
// anchor that the schema uses, so a failure concerns an unused part of a document.
func (x *resourceIndex) schemaAt(location string) *jsonschema.Schema {
	s, _ := x.compiler.Compile(location)
	return s
}

var (
	pointerEscaper   = strings.NewReplacer("~", "~0", "/", "~1")
	pointerUnescaper = strings.NewReplacer("~1", "/", "~0", "~")
)

// childLocation returns the location of a member or item of the value at parent.
func childLocation(parent, name string) string {
	return parent + "/" + url.PathEscape(pointerEscaper.Replace(name))
}

// valueAt returns the value that a URL-encoded JSON pointer selects in v, or nil if there is none.
func valueAt(v any, pointer string) any {
	for _, token := range strings.Split(pointer, "/")[1:] {
		name, _ := url.PathUnescape(token) // the library has encoded it
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(list) {
			v = list[i]
		} else {
			v = object[pointerUnescaper.Replace(name)]
		}
	}
	return v
}
