package resource

import (
	"fmt"
	"reflect"
	"strings"
)

// walk calls visit for every Text, Expression and Template in a body, with the field's path.
func walk(body any, visit func(field string, v any)) { walkValue(reflect.ValueOf(body), "", visit) }

// walkValue implements walk for the value at path.
func walkValue(v reflect.Value, path string, visit func(string, any)) {
	switch value := v.Interface().(type) {
	case Text:
		visit(path, value)
		return
	case Document: // opaque user content
		return
	case Expression:
		if value != "" {
			visit(path, value)
		}
		return
	case Column:
		if value.Type == "" { // written in the short form
			walkValue(reflect.ValueOf(value.Value), path, visit)
			return
		}
	case ViewColumn:
		if value.isShort() {
			walkValue(reflect.ValueOf(value.Value), path, visit)
			return
		}
	case Columns:
		walkValue(reflect.ValueOf(value.Members), path, visit)
		walkValue(reflect.ValueOf(value.Each), path, visit)
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			walkValue(v.Elem(), path, visit)
		}
	case reflect.Struct:
		walkFields(v, path, visit)
	case reflect.Map:
		for _, name := range v.MapKeys() {
			walkValue(v.MapIndex(name), join(path, name.String()), visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			walkValue(v.Index(i), fmt.Sprintf("%s[%d]", path, i), visit)
		}
	}
}

// walkFields implements walk for the fields of a struct.
func walkFields(v reflect.Value, path string, visit func(string, any)) {
	for i := range v.NumField() {
		f := v.Type().Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous:
			walkValue(v.Field(i), path, visit)
		case f.Tag.Get("template") != "":
			visit(join(path, name), Template(v.Field(i).String()))
		default:
			walkValue(v.Field(i), join(path, name), visit)
		}
	}
}

// Expressions calls visit for every expression in the resource, with the path of its field.
func (d *Declaration) Expressions(visit func(field string, x Expression)) {
	walk(d.Body, func(field string, v any) {
		switch v := v.(type) {
		case Expression:
			visit(field, v)
		case Template:
			parts, _ := v.Parts() // already validated
			for _, p := range parts {
				if p.Text == "" {
					visit(field, p.Expression)
				}
			}
		}
	})
}

// Secrets returns the names of the secrets that the resource uses.
func (d *Declaration) Secrets() (all []string) {
	walk(d.Body, func(_ string, v any) {
		if t, is := v.(Text); is && t.Secret != "" {
			all = append(all, t.Secret)
		}
	})
	return all
}
