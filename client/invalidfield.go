package client

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
)

// invalidField returns the path of the field that could not be decoded in a command of type t, for the detail "field".
//
// The path consists of the declared names of struct fields. It is data.items.qty for {"Items": [{}, {"qty": "x"}]}, although
// encoding/json reports Items.1.qty since Go 1.27.
func invalidField(t reflect.Type, err error) string {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok || wrong.Field == "" {
		return "data"
	}
	names := []string{"data"}
	inMapKey := false // a key such as "1.5" has several parts
	for part := range strings.SplitSeq(wrong.Field, ".") {
		for t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		members := jsonTypeOf(t).members
		i := slices.IndexFunc(members, func(f jsonField) bool { return strings.EqualFold(f.key, part) })
		switch kind := t.Kind(); {
		case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
			t, inMapKey = t.Elem(), kind == reflect.Map
		case i >= 0:
			names = append(names, declaredPath(t, members[i])...)
			t, inMapKey = members[i].Type, false
		case !inMapKey:
			names = append(names, part)
		}
	}
	return strings.Join(names, ".")
}

// declaredPath returns the names of the structs through which t embeds a field, followed by the field's key.
func declaredPath(t reflect.Type, f jsonField) (names []string) {
	for depth := 1; depth < len(f.Index); depth++ {
		names = append(names, t.FieldByIndex(f.Index[:depth]).Name)
	}
	return append(names, f.key)
}
