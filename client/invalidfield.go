package client

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
)

// maxInvalidFieldDepth limits the search for an invalid field, which decodes the data once more for each level.
const maxInvalidFieldDepth = 32

// invalidField returns the detail "field" for a command of type t whose data could not be decoded.
//
// The path consists of the declared names of struct fields, so it is data.items.qty for {"Items": [{}, {"qty": "x"}]}.
// err does not suffice. Since Go 1.27, its path is Items.1.qty, or only qty if an item has an UnmarshalJSON method.
func invalidField(t reflect.Type, data []byte, err error) string {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return "data"
	}
	data = jsondata.Value(data)
	names := []string{"data"}
	var custom []string // the path of the innermost type that has its own unmarshaler
	var lastKey string
	for range maxInvalidFieldDepth {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
			continue
		}
		if jsonTypeOf(t).unmarshals {
			custom = names
		}
		var key string
		if key, data = firstInvalidPart(t, data); data == nil {
			break
		}
		if t.Kind() != reflect.Struct {
			t, lastKey = t.Elem(), cmp.Or(key, lastKey)
			continue
		}
		field, found := memberFor(t, key)
		if !found {
			break
		}
		names = append(names, declaredPath(t, field)...)
		t, lastKey = field.Type, key
	}
	// An unmarshaler's JSON can differ from its struct. For example, if gift is an Optional[T], the search in
	// {"gift": {"qty": "x"}} stops at gift, while err names qty. The path is then data.gift.qty.
	reported := strings.NewReplacer("~1", "/", "~0", "~").Replace(wrong.Field) // err escapes keys as a JSON pointer does
	if custom != nil && reported != "" && !strings.Contains("."+reported+".", "."+lastKey+".") {
		names = slices.Concat(custom, slices.DeleteFunc(strings.Split(reported, "."), isIndex))
	}
	return strings.Join(names, ".")
}

func isIndex(name string) bool { return strings.Trim(name, "0123456789") == "" }

func isTypeError(err error) bool {
	_, is := errors.AsType[*json.UnmarshalTypeError](err)
	return is
}

// firstInvalidPart returns the first member or element of data that t cannot decode by itself. value is nil if there is none.
func firstInvalidPart(t reflect.Type, data []byte) (key string, value json.RawMessage) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	start, _ := decoder.Token()
	isObject := start == json.Delim('{') && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map)
	isArray := start == json.Delim('[') && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array)
	for (isObject || isArray) && decoder.More() {
		if isObject {
			name, _ := decoder.Token()
			key, _ = name.(string)
		}
		if decoder.Decode(&value) != nil {
			break
		}
		var container any = []json.RawMessage{value}
		if isObject {
			container = map[string]json.RawMessage{key: value}
		}
		alone, _ := json.Marshal(container) // Decode has validated the value
		if isTypeError(withoutPanic(func() error { return json.Unmarshal(alone, reflect.New(t).Interface()) })) {
			return key, value
		}
	}
	return "", nil
}

// memberFor returns the field of a struct into which a key is decoded.
func memberFor(t reflect.Type, key string) (f jsonField, found bool) {
	members := jsonTypeOf(t).members
	i := slices.IndexFunc(members, func(f jsonField) bool { return f.key == key })
	if i < 0 {
		i = slices.IndexFunc(members, func(f jsonField) bool { return strings.EqualFold(f.key, key) })
	}
	if i < 0 {
		return f, false
	}
	return members[i], true
}

// declaredPath returns the names of the structs through which t embeds a field, followed by the field's key.
func declaredPath(t reflect.Type, f jsonField) (names []string) {
	for depth := 1; depth < len(f.Index); depth++ {
		names = append(names, t.FieldByIndex(f.Index[:depth]).Name)
	}
	return append(names, f.key)
}
