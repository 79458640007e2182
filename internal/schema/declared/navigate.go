package declared

import (
	"slices"
	"strings"
)

// Presence describes what a type declares about a member. A greater value is more definite.
type Presence int

const (
	// Absent means that no value has the member.
	Absent Presence = iota
	// Unlisted means that an object lists other fields, but keeps unknown ones.
	Unlisted
	// Dynamic means that the name is the key of a map, or is below an opaque value.
	Dynamic
	// Listed means that an object lists the member.
	Listed
)

// Steps of a path.
const (
	itemsStep  = "[]"
	valuesStep = "*"
)

// join appends a step to a path.
func join(path, step string) string {
	if path == "" || step == "" || step == itemsStep {
		return path + step
	}
	return path + "." + step
}

// Field returns the type of a member, and its greatest presence among the variants.
func (t *Type) Field(name string) (*Type, Presence) {
	var types []*Type
	presence := Absent
	for _, v := range t.variants() {
		switch at, listed := v.field(name); {
		case listed:
			types = append(types, v.Fields[at].Type)
			presence = Listed
		case v.Class == Opaque, v.isMap():
			types = append(types, v.Values)
			presence = max(presence, Dynamic)
		case v.Values != nil:
			presence = max(presence, Unlisted)
		}
	}
	return unionOrNil(types), presence
}

// Lookup follows a path of members. It returns the type at its end, and the least presence along it.
func (t *Type) Lookup(names ...string) (*Type, Presence) {
	least := Listed
	for _, name := range names {
		var presence Presence
		t, presence = t.Field(name)
		least = min(least, presence)
	}
	return t, least
}

// FieldNames returns the sorted names of the fields that any variant lists.
func (t *Type) FieldNames() (names []string) {
	for _, v := range t.variants() {
		for _, f := range v.Fields {
			names = append(names, f.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Items returns the type of an array's elements, or nil if no variant is an array or opaque.
func (t *Type) Items() *Type {
	var types []*Type
	for _, v := range t.variants() {
		if v.Class == Array || v.Class == Opaque {
			types = append(append(types, v.Prefix...), v.Items)
		}
	}
	return unionOrNil(types)
}

// MapValues returns the type of a map's values, or nil if no variant is a map or opaque.
func (t *Type) MapValues() *Type {
	var types []*Type
	for _, v := range t.variants() {
		if v.isMap() || v.Class == Opaque {
			types = append(types, v.Values)
		}
	}
	return unionOrNil(types)
}

func unionOrNil(types []*Type) *Type {
	if types == nil {
		return nil
	}
	return Union(types...)
}

// Unchecked is a part of a type that comparisons cannot fully check.
type Unchecked struct {
	Path    string
	Refined bool // otherwise it is opaque
}

const (
	// maxPaths limits the length of a list of paths.
	maxPaths = 256
	// maxVisits limits the paths through one shared part of a type, which can be exponentially many.
	maxVisits = 16
	// maxPathBytes is the length beyond which a path is not extended, so that it names an ancestor.
	maxPathBytes = 1024
)

// descend is like join, for a walk of unlimited depth.
func descend(path, step string) string {
	if len(path) > maxPathBytes {
		return path
	}
	return join(path, step)
}

// Unchecked returns the first opaque and refined parts, sorted by path.
func (t *Type) Unchecked() []Unchecked {
	w := uncheckedWalk{visits: map[*Variant]int{}, above: map[*Variant]bool{}}
	w.walk(t, "")
	slices.SortStableFunc(w.found, func(a, b Unchecked) int { return strings.Compare(a.Path, b.Path) })
	return w.found
}

type uncheckedWalk struct {
	visits map[*Variant]int
	above  map[*Variant]bool
	found  []Unchecked
}

func (w *uncheckedWalk) walk(t *Type, path string) {
	for _, v := range t.variants() {
		if w.above[v] || len(w.found) == maxPaths {
			continue
		}
		part := Unchecked{Path: path, Refined: v.Class != Opaque}
		if (v.Class == Opaque || v.Refined) && !slices.Contains(w.found, part) {
			w.found = append(w.found, part)
		}
		if w.visits[v] < maxVisits {
			w.walkChildren(v, path)
		}
	}
}

func (w *uncheckedWalk) walkChildren(v *Variant, path string) {
	w.visits[v]++
	w.above[v] = true
	defer delete(w.above, v)
	for _, f := range v.Fields {
		w.walk(f.Type, descend(path, f.Name))
	}
	if v.isMap() {
		w.walk(v.Values, descend(path, valuesStep))
	}
	if v.Class == Array {
		w.walk(typeOf(v).Items(), descend(path, itemsStep))
	}
}
