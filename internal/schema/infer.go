package schema

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

const (
	// maxFields is the number of distinct property names above which an object is treated as a map, such as one keyed
	// by customer.
	maxFields = 100
	// maxShapes limits the number of locations that a Draft tracks.
	maxShapes = 5000
)

// Draft infers a JSON Schema from sample documents.
type Draft struct {
	root   shape
	shapes int
}

// shape summarizes the values seen at one location.
type shape struct {
	kinds   map[string]int // number of values of each type
	objects int            // number of objects; a field present in all of them is required
	seen    int            // number of parent objects that had this field
	fields  map[string]*shape
	items   *shape
	isMap   bool // the object is a map, and fields holds all its values under anyName
}

// Add adds a sample document. It returns the document's top-level field names, or its type if it is not an object. ok
// is false if data is not valid JSON.
func (d *Draft) Add(data []byte) (form string, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var v any
	if longNumber(data) >= 0 || decoder.Decode(&v) != nil {
		return "", false
	}
	d.observe(&d.root, v)
	object, is := v.(map[string]any)
	if !is {
		return typeOf(v), true
	}
	return strings.Join(slices.Sorted(maps.Keys(object)), ", "), true
}

// typeOf returns the JSON Schema type of a decoded value. Only a number without a fraction or exponent is an integer.
func typeOf(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case bool:
		return "boolean"
	case string:
		return "string"
	case []any:
		return "array"
	case map[string]any:
		return "object"
	case json.Number:
		if !strings.ContainsAny(v.String(), ".eE") {
			return "integer"
		}
	}
	return "number"
}

// observe records a sample value, and recursively its contents, in the shape of its location.
func (d *Draft) observe(l *shape, v any) {
	if l.kinds == nil {
		l.kinds = map[string]int{}
	}
	l.kinds[typeOf(v)]++
	switch v := v.(type) {
	case []any:
		if l.items == nil {
			l.items = d.newShape()
		}
		for i := range v {
			if l.items != nil {
				d.observe(l.items, v[i])
			}
		}
	case map[string]any:
		l.objects++
		for name, value := range v {
			if f := d.field(l, name); f != nil {
				f.seen++
				d.observe(f, value)
			}
		}
	}
}

// newShape returns a shape for another location, or nil if maxShapes has been reached.
func (d *Draft) newShape() *shape {
	if d.shapes++; d.shapes > maxShapes {
		return nil
	}
	return &shape{}
}

// anyName represents all keys of an object that is treated as a map.
const anyName = ""

// field returns the shape of an object's field, creating it if necessary. It returns nil if maxShapes has been reached.
func (d *Draft) field(l *shape, name string) *shape {
	if l.isMap {
		name = anyName
	}
	if f := l.fields[name]; f != nil {
		return f
	}
	if len(l.fields) == maxFields {
		l.collapse()
		return l.fields[anyName]
	}
	f := d.newShape()
	if f == nil {
		return nil
	}
	if l.fields == nil {
		l.fields = map[string]*shape{}
	}
	l.fields[name] = f
	return f
}

// collapse merges all fields and treats the object as a map from now on.
func (sh *shape) collapse() {
	one := &shape{}
	for _, f := range sh.fields {
		one.merge(f)
	}
	sh.fields, sh.isMap = map[string]*shape{anyName: one}, true
}

// merge adds the samples that other has recorded to sh.
func (sh *shape) merge(other *shape) {
	if sh.kinds == nil {
		sh.kinds = map[string]int{}
	}
	for kind, n := range other.kinds {
		sh.kinds[kind] += n
	}
	sh.objects += other.objects
	sh.isMap = sh.isMap || other.isMap
	for name, f := range other.fields {
		if sh.fields == nil {
			sh.fields = map[string]*shape{}
		}
		if sh.fields[name] == nil {
			sh.fields[name] = &shape{}
		}
		sh.fields[name].seen += f.seen
		sh.fields[name].merge(f)
	}
	if sh.isMap && (len(sh.fields) > 1 || sh.fields[anyName] == nil) {
		sh.collapse()
	}
	if other.items != nil {
		if sh.items == nil {
			sh.items = &shape{}
		}
		sh.items.merge(other.items)
	}
}

// Schema returns a JSON Schema that accepts all samples. It lists their types and requires the fields that every sample
// had.
func (d *Draft) Schema() map[string]any { return d.root.schema() }

// schema returns a JSON Schema that accepts the values seen at this location.
func (sh *shape) schema() map[string]any {
	s := map[string]any{}
	if sh.kinds["number"] > 0 {
		delete(sh.kinds, "integer") // "number" includes integers
	}
	switch kinds := slices.Sorted(maps.Keys(sh.kinds)); len(kinds) {
	case 0:
		return s
	case 1:
		s["type"] = kinds[0]
	default:
		s["type"] = kinds
	}
	if sh.items != nil && len(sh.items.kinds) > 0 {
		s["items"] = sh.items.schema()
	}
	if sh.isMap {
		s["additionalProperties"] = sh.fields[anyName].schema()
		return s
	}
	properties, required := map[string]any{}, []string(nil)
	for _, name := range slices.Sorted(maps.Keys(sh.fields)) {
		f := sh.fields[name]
		if properties[name] = f.schema(); f.seen == sh.objects {
			required = append(required, name)
		}
	}
	if len(properties) > 0 {
		s["properties"] = properties
	}
	if required != nil {
		s["required"] = required
	}
	return s
}
