package resource

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// shape is what may stand in a field: a single value, an object, a list, or more than one of these. It is made of the Go types, so that
// reading and the JSON Schema follow them.
type shape struct {
	scalar   scalar
	enum     []string
	min, max int
	// object: its fields are these; each: its members may have any name, and have this shape.
	object []field
	each   *shape
	items  *shape // of a list
}

type scalar uint8

const (
	none scalar = iota
	text
	expression
	integer
	boolean
	duration
	size
	document // any value of JSON
)

// field is a member of an object.
type field struct {
	name     string
	of       string // the Go type that has it, and its name there: where its comment stands
	goName   string
	shape    *shape
	required bool
	fallback string // what it is when it is left out, as text
}

// noFields is the default of an object whose fields all have one.
const noFields = "{}"

// isDefault reports whether a value says what holds without it.
func (f *field) isDefault(v any) bool {
	if members, is := v.(map[string]any); is {
		return len(members) == 0 && f.fallback == noFields
	}
	return f.fallback != "" && fmt.Sprint(v) == f.fallback
}

// shapeOf gives the shape of a type. The types do not contain themselves.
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
	case reflect.TypeFor[Column]():
		return &shape{scalar: expression, object: fieldsOf(t)}
	case reflect.TypeFor[Keep]():
		return &shape{scalar: text, enum: []string{KeepNewest}, object: fieldsOf(t)}
	case reflect.TypeFor[Columns]():
		return &shape{scalar: expression, each: shapeOf(reflect.TypeFor[Column]())}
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
		return &shape{each: shapeOf(t.Elem())}
	case reflect.Slice:
		return &shape{items: shapeOf(t.Elem())}
	case reflect.Int, reflect.Uint32:
		return &shape{scalar: integer}
	case reflect.Bool:
		return &shape{scalar: boolean}
	}
	return &shape{scalar: text}
}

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
		all = append(all, field{name: name, of: t.Name(), goName: f.Name, shape: s, required: options == "", fallback: f.Tag.Get("default")})
	}
	return all
}

// String says what may stand there.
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
	case s.each != nil:
		forms = append(forms, "a mapping of names to values")
	}
	if s.items != nil {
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
