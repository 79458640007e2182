package declared

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Limits of derived field paths, which are within those of gesta.v1.CommandFields.
const (
	maxFieldPaths = 1024
	maxFieldDepth = 16
	maxFieldSteps = 1 << 18
)

var nameEscapes = strings.NewReplacer(`\`, `\\`, ".", `\.`, "[", `\[`, "]", `\]`, "*", `\*`)

// WithFields returns a copy of a declaration in which each command that has a schema also lists its fields. Fields that
// are already listed are kept.
func WithFields(m *gestav1.EntityKind) *gestav1.EntityKind {
	m = proto.CloneOf(m)
	for _, c := range m.GetCommands() {
		if c.GetFields() == nil && c.GetSchema() != "" {
			t, _ := parseDeclared(c.Schema) // Validate reports the error
			c.Fields = t.fieldPaths()
		}
	}
	return m
}

// pathEnd is a path of gesta.v1.CommandFields with its type.
type pathEnd struct {
	path  string
	depth int
	typ   *Type
}

// fieldPaths lists the fields of a type breadth first, or returns nil if it cannot list those at the top. A path at
// which a limit is reached accepts any value.
func (t *Type) fieldPaths() *gestav1.CommandFields {
	fields := &gestav1.CommandFields{}
	fields.IgnoreCase = slices.ContainsFunc(t.variants(), func(v *Variant) bool { return v.ignoreCase })
	steps := budget(maxFieldSteps)
	ends := []pathEnd{{typ: t}}
	for i := 0; i < len(ends); i++ {
		children, ok := ends[i].children(&steps)
		ok = ok && len(ends)+len(children) <= maxFieldPaths
		switch {
		case ok && len(children) > 0:
			ends = append(ends, children...)
		case i > 0:
			fields.Paths = append(fields.Paths, ends[i].path)
		case !ok:
			return nil
		}
	}
	return fields
}

// children returns the paths that continue e. ok is false if they cannot be listed.
func (e pathEnd) children(steps *budget) (children []pathEnd, ok bool) {
	if e.typ.IsOpaque() || e.depth == maxFieldDepth || steps.exhausted() {
		return nil, false
	}
	byStep := map[string][]*Type{}
	for _, v := range e.typ.Variants {
		for _, f := range v.Fields {
			step := nameEscapes.Replace(f.Name)
			byStep[step] = append(byStep[step], f.Type)
		}
		for alias, name := range v.aliases {
			step := nameEscapes.Replace(alias)
			target, _ := typeOf(v).Field(name)
			byStep[step] = append(byStep[step], target)
		}
		if v.Values != nil {
			byStep[valuesStep] = append(byStep[valuesStep], v.Values)
		}
	}
	if items := e.typ.Items(); items != nil {
		byStep[itemsStep] = []*Type{items}
	}
	for _, step := range slices.Sorted(maps.Keys(byStep)) {
		types := byStep[step]
		if len(e.typ.NonNull().Variants) > 1 { // another variant may read the member as an unlisted one
			types = slices.Concat(types, byStep[valuesStep])
		}
		child := pathEnd{join(e.path, step), e.depth + 1, Union(types...)}
		steps.spend(len(types) + len(e.typ.Variants) + len(child.typ.variants()))
		if step == "" || len(child.path) > maxPathBytes || steps.exhausted() {
			return nil, false
		}
		children = append(children, child)
	}
	return children, true
}
