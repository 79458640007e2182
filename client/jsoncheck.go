package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
)

// marshal encodes v as JSON, and reports the parts of it that are lost. data is nil if v has no encoding. If the receiver
// decodes the same Go type, set typed: unless the type cannot change, marshal then also decodes the JSON, compares the
// result with v, and returns it as received.
func (c *valueCodec) marshal(v any, typed bool) (data []byte, received any, problem *valueError) {
	data, err := json.Marshal(v)
	value := reflect.ValueOf(v)
	if err == nil && !c.traits.inexact && !hasReplacement(data) && (!c.traits.times || onlyUTC(value)) {
		return data, nil, nil
	}
	if err != nil {
		if problem = dropped(value, 0); problem == nil {
			problem = refuse("has no JSON encoding")
		}
		problem.cause = err
		return nil, nil, problem
	}
	if received, problem = c.check(value, data, typed); problem == nil || c.typ != c.elem {
		return data, received, problem
	}
	// Marshalers with a pointer receiver, such as that of big.Int, are called only for an addressable value.
	pointer := pointerTo(value)
	other, err := json.Marshal(pointer.Interface())
	if err != nil {
		return data, received, problem
	}
	otherReceived, otherProblem := c.check(pointer.Elem(), other, typed)
	noBetter := otherProblem.count() > problem.count() || (otherProblem.count() == problem.count() && problem.sameField(otherProblem))
	if noBetter || (otherReceived == nil && received != nil) {
		return data, received, problem
	}
	return other, otherReceived, otherProblem
}

// hasReplacement reports whether JSON has the character that encoding/json writes for invalid UTF-8.
func hasReplacement(data []byte) bool {
	return bytes.Contains(data, []byte(`\ufffd`)) || bytes.Contains(data, []byte("\ufffd"))
}

// onlyUTC reports whether all times in v are in UTC. v must have been encoded, and its type must not be inexact.
func onlyUTC(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return onlyUTC(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isBytes(v); i++ {
			if !onlyUTC(v.Index(i)) {
				return false
			}
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			if !onlyUTC(entry.Key()) || !onlyUTC(entry.Value()) {
				return false
			}
		}
	case reflect.Struct:
		if v.Type() == timeType {
			t, _ := reflect.TypeAssert[time.Time](v)
			return t.Location() == time.UTC
		}
		fields := jsonTypeOf(v.Type()).fields
		for i := range fields {
			if !onlyUTC(fields[i].of(v)) {
				return false
			}
		}
	}
	return true
}

// check verifies that data, which is the encoding of v, contains all of v.
func (c *valueCodec) check(v reflect.Value, data []byte, typed bool) (received any, problem *valueError) {
	problem = dropped(v, 0)
	if !typed || problem.isEndless() || (v.Kind() == reflect.Pointer && v.IsNil()) {
		return nil, problem
	}
	received, err := c.read(typeJSON, data)
	if err != nil {
		return nil, problem.and(undecodable(err))
	}
	return received, problem.and(changed(v, reflect.ValueOf(received), 0))
}

// undecodable reports a value whose own encoding could not be decoded.
func undecodable(err error) *valueError {
	problem := refuse("cannot be decoded again; use a concrete type, or implement both MarshalJSON and UnmarshalJSON")
	problem.cause = err
	if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) && wrong.Field != "" {
		problem.under(wrong.Field)
	}
	return problem
}

// pointerTo returns a pointer to v, or to a copy of it.
func pointerTo(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v.Addr()
	}
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	return p
}

// dropped returns the parts of v that its JSON would lack, whichever type the receiver decodes.
func dropped(v reflect.Value, depth int) (all *valueError) {
	if depth > maxValueDepth {
		return tooDeep()
	}
	if !v.IsValid() {
		return nil
	}
	j := jsonTypeOf(v.Type())
	if v.Type() == timeType {
		if _, offset := v.Interface().(time.Time).Zone(); offset%60 != 0 {
			return refuse("has a time zone offset with seconds, which RFC 3339 cannot express; convert it to UTC")
		}
		return nil
	}
	if problem := displacedField(v, j); problem != nil {
		return problem
	}
	if j.marshals && (v.CanAddr() || hasMarshaler(v.Type())) {
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return refuse("is not valid UTF-8; use []byte for binary data")
		}
	case reflect.Float32, reflect.Float64:
		if f := v.Float(); math.IsNaN(f) || math.IsInf(f, 0) {
			return refuse("is %v, which JSON cannot express; use a string or a nil pointer", f)
		}
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return refuse(`has the type %v, which JSON cannot express; tag the field json:"-"`, v.Type())
	case reflect.Pointer, reflect.Interface:
		return dropped(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isBytes(v) && !all.isEndless(); i++ {
			if problem := dropped(v.Index(i), depth+1); problem != nil {
				all = all.and(problem.at(strconv.Itoa(i)))
			}
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			problem := dropped(key, depth+1)
			if problem == nil {
				problem = dropped(value, depth+1)
			}
			if problem != nil {
				all = all.and(problem.at(keyText(key)))
			}
			if all.isEndless() {
				break
			}
		}
	case reflect.Struct:
		return droppedField(v, j.fields, depth)
	}
	return all
}

// displacedField returns a non-zero field of a struct that is lost because the struct inherits the marshaler of an
// embedded field, such as a time.Time.
func displacedField(v reflect.Value, j *jsonType) *valueError {
	if !j.marshals || !v.CanInterface() {
		return nil
	}
	for _, embedded := range j.embeddedMarshalers {
		i := slices.IndexFunc(j.fields, func(f jsonField) bool {
			within := len(f.Index) >= len(embedded.Index) && slices.Equal(f.Index[:len(embedded.Index)], embedded.Index)
			return f.role == fieldStored && !within && !f.of(v).IsZero()
		})
		if i >= 0 && encodesOnly(v, &embedded) {
			return refuse("is not stored, because %v is encoded as the %v that it embeds; give that field a name, or implement MarshalJSON", v.Type(), embedded.Type).under(j.fields[i].key)
		}
	}
	return nil
}

// encodesOnly reports whether the JSON of a struct is that of an embedded field, even if its other fields are cleared.
// A marshaler of the struct's own may return the same JSON, but depends on them, as on the Valid of a nullable time.
func encodesOnly(v reflect.Value, embedded *jsonField) (only bool) {
	data := encoded(v)
	if data == nil || !bytes.Equal(data, encoded(embedded.of(v))) {
		return false
	}
	bare := reflect.New(v.Type()).Elem()
	field, err := bare.FieldByIndexErr(embedded.Index)
	if err != nil { // behind an embedded pointer
		return true
	}
	field.Set(embedded.of(v))
	defer func() { _ = recover() }() // a marshaler that needs the other fields may panic without them
	return bytes.Equal(data, encoded(bare))
}

func isBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem() == reflect.TypeFor[byte]()
}

// droppedField is dropped for a struct. An omitted field counts only if the omission cannot be deliberate: if it is
// unexported, and has a JSON name or is all that the struct has.
func droppedField(v reflect.Value, fields []jsonField, depth int) (all *valueError) {
	opaque := !slices.ContainsFunc(fields, func(f jsonField) bool { return f.IsExported() })
	for i := range fields {
		f := &fields[i]
		var problem *valueError
		switch value := f.of(v); {
		case f.role == fieldStored:
			problem = dropped(value, depth+1)
		case value.IsZero():
		case f.role == fieldAmbiguous:
			problem = nameCollision(v.Type())
		case f.role == fieldOmitted && f.Tag.Get("json") != "-" && (f.tagged || opaque):
			problem = refuse(`is not stored, because it is unexported; export it, implement MarshalJSON for %v, or tag it json:"-"`, v.Type())
		}
		all = all.and(problem.under(f.key))
		if all.isEndless() {
			break
		}
	}
	return all
}

// keyText returns the JSON name of a map key.
func keyText(key reflect.Value) string {
	var text string
	if key.Kind() == reflect.String {
		return key.String()
	}
	if data := encoded(key); json.Unmarshal(data, &text) != nil {
		return string(data)
	}
	return text
}

// encoded returns the JSON of v, or nil if it has none.
func encoded(v reflect.Value) []byte {
	data, _ := json.Marshal(pointerTo(v).Interface())
	return data
}

// changed returns the differences between a value and its decoded copy, which has the same type. It ignores omitted
// fields, the name of a time's location, and the difference between an empty and a nil slice or map.
func changed(sent, got reflect.Value, depth int) *valueError {
	t := sent.Type()
	j := jsonTypeOf(t)
	switch {
	case depth > maxValueDepth:
		return tooDeep()
	case t == timeType:
		return differsUnless(sent.Interface().(time.Time).Equal(got.Interface().(time.Time)))
	case !j.marshals || !sent.CanInterface():
		return changedParts(sent, got, j, depth)
	}
	var problem *valueError
	if j.unmarshals {
		problem = changedByMarshaler(sent, got, j)
	} else {
		problem = changedParts(sent, got, j, depth)
	}
	if problem != nil {
		return problem
	}
	return differsUnless(bytes.Equal(encoded(sent), encoded(got)))
}

func differsUnless(equal bool) *valueError {
	if equal {
		return nil
	}
	return refuse("changes when it is encoded and decoded; check the MarshalJSON and UnmarshalJSON methods and the omitempty and omitzero options on its path")
}

// changedByMarshaler is changed for a type with a marshaler and an unmarshaler. These define its precision and internal
// form, but must keep its strings, the types in its interfaces, and something of each exported field.
func changedByMarshaler(sent, got reflect.Value, j *jsonType) *valueError {
	if sent.Kind() == reflect.String {
		return differsUnless(sent.String() == got.String())
	}
	for i := range j.fields {
		f := &j.fields[i]
		a, b, kept := f.of(sent), f.of(got), true
		switch kind := a.Kind(); {
		case f.Tag.Get("json") == "-" || a.IsZero():
		case kind == reflect.String:
			kept = a.String() == b.String()
		case kind == reflect.Interface && a.NumMethod() > 0 && f.IsExported():
			kept = !b.IsNil() && a.Elem().Type() == b.Elem().Type()
		case f.IsExported():
			kept = !b.IsZero() || (kind == reflect.Slice || kind == reflect.Map) && a.Len() == 0
		}
		if !kept {
			return differsUnless(false).under(f.key)
		}
	}
	return nil
}

// changedParts is changed for the underlying type.
func changedParts(sent, got reflect.Value, j *jsonType, depth int) (all *valueError) {
	switch sent.Kind() {
	case reflect.Pointer, reflect.Interface:
		switch {
		case sent.IsNil():
			return differsUnless(got.IsNil())
		case sent.Kind() == reflect.Interface && (got.IsNil() || sent.Elem().Type() != got.Elem().Type()):
			return changedType(sent.Elem(), got.Elem(), depth+1)
		case got.IsNil():
			return refuse("points to a value that is encoded as null, so it is decoded as a nil pointer; use a nil pointer or an empty value")
		}
		return changed(sent.Elem(), got.Elem(), depth+1)
	case reflect.Slice, reflect.Array, reflect.Map:
		return changedElements(sent, got, depth, changed)
	case reflect.Struct:
		for i := range j.fields {
			f := &j.fields[i]
			if a, b := f.of(sent), f.of(got); f.role == fieldStored {
				all = all.and(changed(a, b, depth+1).under(f.key))
			} else if f.role != fieldOmitted && !a.IsZero() && b.IsZero() {
				all = all.and(nameCollision(sent.Type()).under(f.key))
			}
			if all.isEndless() {
				break
			}
		}
		return all
	case reflect.Func:
		return differsUnless(sent.IsNil() == got.IsNil())
	}
	return differsUnless(sent.Equal(got) || sent.Type() == numberType && sent.String() == "" && got.String() == "0")
}

// changedElements compares the elements of two slices, arrays or maps.
func changedElements(sent, got reflect.Value, depth int, compare func(sent, got reflect.Value, depth int) *valueError) (all *valueError) {
	switch {
	case sent.Len() != got.Len():
		return differsUnless(false)
	case isBytes(sent) && isBytes(got):
		return differsUnless(bytes.Equal(sent.Bytes(), got.Bytes()))
	case sent.Kind() != reflect.Map:
		for i := 0; i < sent.Len() && !all.isEndless(); i++ {
			if problem := compare(sent.Index(i), got.Index(i), depth+1); problem != nil {
				all = all.and(problem.at(strconv.Itoa(i)))
			}
		}
		return all
	}
	values := make(map[string]reflect.Value, got.Len())
	for key, value := range got.Seq2() {
		values[keyText(key)] = value
	}
	for key, value := range sent.Seq2() {
		name := keyText(key)
		if !values[name].IsValid() {
			all = all.and(differsUnless(false).at(name))
			continue
		}
		all = all.and(compare(value, values[name], depth+1).at(name))
		if all.isEndless() {
			break
		}
	}
	return all
}

// changedType is changed for a value in an interface, which is decoded as another type. JSON's own values, which are
// nil, booleans, numbers, strings, and slices and maps of them, are compared by content.
func changedType(sent, got reflect.Value, depth int) *valueError {
	sent = heldValue(sent)
	if got.Kind() == reflect.Interface {
		got = got.Elem()
	}
	kind := sent.Kind()
	switch isList := kind == reflect.Slice || kind == reflect.Array; {
	case !sent.IsValid() || nilable(kind) && sent.IsNil():
		return differsUnless(!got.IsValid())
	case !got.IsValid():
	case isNumber(sent) && isNumber(got):
		if !sameNumber(sent, got) {
			return refuse("is rounded when it is decoded into an interface; use a concrete type or a string")
		}
		return nil
	case sent.Type() == rawJSONType:
		return nil
	case isList && got.Kind() == reflect.Slice || kind == reflect.Map && got.Kind() == reflect.Map:
		return changedElements(sent, got, depth, changedType)
	case (kind == reflect.String || kind == reflect.Bool) && kind == got.Kind():
		return differsUnless(sent.Convert(got.Type()).Equal(got))
	}
	return lostType(sent.Type())
}
