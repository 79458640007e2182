package schema

import (
	"bytes"
	"encoding/json"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter/int64mark"
)

// JSON converts an encoded message to compact JSON, including fields with default values. ok is false if data is not a
// valid message or has no JSON form. ProtoJSON encodes 64-bit integers as strings; if numbers is true, they are written
// as numbers instead. An Any of an unknown type is written as {"@type": URL, "@value": BASE64}. Unlike Set.Decode, JSON
// does not recover from a panic, which must reach the expression that reads the data.
func (m *Message) JSON(data []byte, numbers bool) (text []byte, ok bool) {
	return m.set.json(m.name, data, numbers, "")
}

// DecodeForExpressions implements Set.DecodeForExpressions for the message.
func (m *Message) DecodeForExpressions(data []byte) (text []byte, ok bool) {
	return m.set.DecodeForExpressions(m.name, data)
}

// DecodeForExpressions is like Decode, but yields what Message.JSON does with numbers, followed by the marks of
// package int64mark. It is for states.
func (s *Set) DecodeForExpressions(name string, data []byte) (text []byte, ok bool) {
	err := errs.Guard(func() error {
		text, ok = s.json(name, data, true, int64mark.Suffix)
		text = int64mark.Mark(text)
		return nil
	})
	return text, ok && err == nil
}

func (s *Set) json(name string, data []byte, numbers bool, suffix string) (text []byte, ok bool) {
	decoded, ok := s.unmarshal(name, data)
	if !ok {
		return nil, false
	}
	types := anyTypes{s.types}
	if text, ok = marshalJSON(decoded, types); !ok && types.wrapUnknown(decoded) {
		text, ok = marshalJSON(decoded, opaqueTypes{types})
	}
	if !ok || !numbers {
		return text, ok
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil {
		return nil, false
	}
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if e.Encode(numberWriter{types, suffix}.withNumbers(decoded.Descriptor(), v)) != nil {
		return nil, false
	}
	return bytes.TrimSpace(out.Bytes()), true
}

// numberWriter writes 64-bit integers as numbers with a suffix.
type numberWriter struct {
	anyTypes
	suffix string
}

// withNumbers replaces ProtoJSON's string encoding of 64-bit integers with numbers.
func (t numberWriter) withNumbers(d protoreflect.MessageDescriptor, v any) any {
	switch name := d.FullName(); {
	case name == "google.protobuf.Int64Value", name == "google.protobuf.UInt64Value":
		return t.asNumber(v)
	case name == anyMessage:
		return t.anyWithNumbers(v)
	case strings.HasPrefix(string(name), "google.protobuf."):
		return v // well-known types have their own JSON form
	}
	members, _ := v.(map[string]any)
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		if value, present := members[f.JSONName()]; present {
			members[f.JSONName()] = t.fieldWithNumbers(f, value)
		}
	}
	return v
}

// anyWithNumbers applies withNumbers to the contents of an Any, if their type is known.
func (t numberWriter) anyWithNumbers(v any) any {
	members, _ := v.(map[string]any)
	url, _ := members["@type"].(string)
	contents, err := t.FindMessageByURL(url)
	if err != nil {
		return v
	}
	d := contents.Descriptor()
	if d.ParentFile().Package() != "google.protobuf" {
		return t.withNumbers(d, v)
	}
	if value, present := members["value"]; present {
		members["value"] = t.withNumbers(d, value)
	}
	return v
}

// fieldWithNumbers applies oneWithNumbers to a field's value, or to each element if the field is a list or map.
func (t numberWriter) fieldWithNumbers(f protoreflect.FieldDescriptor, v any) any {
	switch v := v.(type) {
	case []any:
		if f.IsList() {
			for i := range v {
				v[i] = t.oneWithNumbers(f, v[i])
			}
		}
		return v
	case map[string]any:
		if f.IsMap() {
			for name := range v {
				v[name] = t.oneWithNumbers(f.MapValue(), v[name])
			}
			return v
		}
	}
	return t.oneWithNumbers(f, v)
}

// oneWithNumbers converts a single value of field f to a number if it is a 64-bit integer, and descends into a message.
func (t numberWriter) oneWithNumbers(f protoreflect.FieldDescriptor, v any) any {
	switch f.Kind() {
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind, protoreflect.Uint64Kind,
		protoreflect.Fixed64Kind:
		return t.asNumber(v)
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return t.withNumbers(f.Message(), v)
	}
	return v
}

// asNumber converts a string of digits to a JSON number, and returns other values unchanged.
func (t numberWriter) asNumber(v any) any {
	if text, is := v.(string); is {
		return json.Number(text + t.suffix)
	}
	return v
}

// FromJSON converts JSON to an encoded message, or returns the violation that prevents it.
func (m *Message) FromJSON(text []byte) (data []byte, problem *Violation) {
	data, _, err := m.set.Encode(m.name, text)
	if err == nil {
		return data, nil
	}
	e := errs.As(err)
	switch e.Code {
	case errs.TooLarge:
		return nil, limitViolation(err)
	case errs.Internal:
		return nil, &Violation{Field: root, Rule: "cannot be converted: " + e.Message, Panic: err}
	}
	problem = &Violation{Field: e.Details["field"], Rule: "has a value that is invalid for " + m.name + ""}
	if strings.Contains(e.Message, "unknown field") { // the library's message may quote values, so it is not passed on
		problem.Rule = "is not a field of " + m.name
		problem.ValidNames = m.Fields()
	}
	return nil, problem
}

// TooLarge reports whether data exceeds the limits on a decoded message, in which case JSON does not convert it.
func (m *Message) TooLarge(data []byte) bool { return m.set.checkSize(data, m.descriptor) != nil }

// JSONFailureReason returns the reason why JSON does not convert data. The reason contains no values from the data.
func (m *Message) JSONFailureReason(data []byte) string {
	if problem := m.Check(data); problem != nil {
		return problem.Error()
	}
	return "it contains a value that ProtoJSON cannot represent, such as a timestamp or duration that is out of range, " +
		"a string that is not valid UTF-8, or a malformed Any"
}
