package resource

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// shape describes the values that a field accepts: a scalar, an object, a list, or several of these. Shapes derive from
// the Go types, so that the parser and the JSON Schema always match them.
type shape struct {
	scalar   scalar
	enum     []string
	min, max int
	// object lists the fields of a fixed object. mapValues is the shape of the values of a map with arbitrary keys.
	object    []field
	mapValues *shape
	items     *shape // the shape of list items
	isColumns bool   // the map can also be written as a list of columns
}

// scalar is the type of scalar value that a field accepts.
type scalar uint8

const (
	none scalar = iota
	text
	expression
	integer
	boolean
	duration
	size
	document // any JSON value
)

// field is a member of an object.
type field struct {
	name        string
	goType      string // the Go type that declares the field; with goName, it locates the comment
	goName      string
	shape       *shape
	required    bool
	defaultText string // the default value, as text
}

// noFields is the default value of an object whose fields all have defaults.
const noFields = "{}"

// isDefault reports whether v equals the field's default.
func (f *field) isDefault(v any) bool {
	if members, is := v.(map[string]any); is {
		return len(members) == 0 && f.defaultText == noFields
	}
	return f.defaultText != "" && fmt.Sprint(v) == f.defaultText
}

// shapeOf returns the shape of a type. The type must not be recursive.
func shapeOf(t reflect.Type) *shape {
	switch t {
	case reflect.TypeFor[Expression]():
		return &shape{scalar: expression}
	case reflect.TypeFor[Duration]():
		return &shape{scalar: duration}
	case reflect.TypeFor[Size]():
		return &shape{scalar: size}
	case reflect.TypeFor[Document]():
		return &shape{scalar: document}
	case reflect.TypeFor[Text]():
		return &shape{scalar: text, object: fieldsOf(reflect.TypeFor[secret]())}
	case reflect.TypeFor[Column](), reflect.TypeFor[ViewColumn]():
		return &shape{scalar: expression, object: fieldsOf(t)}
	case reflect.TypeFor[RetentionPolicy]():
		return &shape{scalar: text, enum: []string{KeepNewest}, object: fieldsOf(t)}
	case reflect.TypeFor[Columns]():
		return &shape{scalar: expression, mapValues: shapeOf(reflect.TypeFor[Column]()), isColumns: true}
	case reflect.TypeFor[map[string]ViewColumn]():
		return &shape{mapValues: shapeOf(t.Elem()), isColumns: true}
	case reflect.TypeFor[Texts](), reflect.TypeFor[Statements]():
		one := shapeOf(t.Elem())
		both := *one
		both.items = one
		return &both
	}
	switch t.Kind() {
	case reflect.Pointer:
		return shapeOf(t.Elem())
	case reflect.Struct:
		return &shape{object: fieldsOf(t)}
	case reflect.Map:
		return &shape{mapValues: shapeOf(t.Elem())}
	case reflect.Slice:
		return &shape{items: shapeOf(t.Elem())}
	case reflect.Int, reflect.Uint32:
		return &shape{scalar: integer}
	case reflect.Bool:
		return &shape{scalar: boolean}
	}
	return &shape{scalar: text}
}

// fieldsOf derives the fields of a struct from its tags. Embedded structs are flattened, and a field is required unless
// its json tag has an option such as omitempty.
func fieldsOf(t reflect.Type) (all []field) {
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Anonymous {
			all = append(all, fieldsOf(f.Type)...)
			continue
		}
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		s := shapeOf(f.Type)
		limited := s
		if s.items != nil {
			limited = s.items
		}
		if enum := f.Tag.Get("enum"); enum != "" {
			limited.enum = strings.Split(enum, ",")
		}
		limited.min, _ = strconv.Atoi(f.Tag.Get("min"))
		limited.max, _ = strconv.Atoi(f.Tag.Get("max"))
		all = append(all, field{name: name, goType: t.Name(), goName: f.Name, shape: s, required: options == "", defaultText: f.Tag.Get("default")})
	}
	return all
}

// String describes the accepted values, for error messages.
func (s *shape) String() string {
	var forms []string
	switch s.scalar {
	case text:
		forms = append(forms, "a string")
	case expression:
		forms = append(forms, "an expression")
	case integer:
		forms = append(forms, "an integer")
	case boolean:
		forms = append(forms, "true or false")
	case duration:
		forms = append(forms, "a duration such as 30s or 7d")
	case size:
		forms = append(forms, "a size such as 512MiB or 10GiB")
	case document:
		forms = append(forms, "any value, or @ followed by a file name")
	}
	if len(s.enum) > 0 {
		forms = []string{strings.Join(s.enum, ", ")}
	}
	switch {
	case s.object != nil:
		forms = append(forms, "a mapping with "+strings.Join(names(s.object), ", "))
	case s.mapValues != nil:
		forms = append(forms, "a mapping of names to values")
	}
	if s.items != nil || s.isColumns {
		forms = append(forms, "a list")
	}
	return strings.Join(forms, ", or ")
}

func names(fields []field) (all []string) {
	for _, f := range fields {
		all = append(all, f.name)
	}
	return all
}
