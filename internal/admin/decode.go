package admin

import (
	"errors"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Body returns a value into which encoding/json can decode the request body, and a function that then copies it to the
// request.
func (c *Call) Body(request proto.Message) (into any, apply func() error) {
	v := reflect.New(c.body.goType)
	return v.Interface(), func() error {
		m, whole := request.ProtoReflect(), c.body.bodyField
		switch {
		case whole != nil && isJSON(whole):
			m.Set(whole, protoreflect.ValueOfBytes(v.Elem().Bytes()))
			return nil
		case whole != nil:
			m = m.Mutable(whole).Message()
		}
		return readMembers(m, v.Elem(), c.body.fields)
	}
}

func readMembers(m protoreflect.Message, members reflect.Value, fields []protoreflect.FieldDescriptor) error {
	for i, f := range fields {
		if from := members.Field(i); !from.IsZero() {
			if err := readField(m, from, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func readField(m protoreflect.Message, from reflect.Value, f protoreflect.FieldDescriptor) error {
	if one := f.ContainingOneof(); one != nil && m.WhichOneof(one) != nil {
		return invalidField(Name(f), "%s and %s are mutually exclusive", Name(m.WhichOneof(one)), Name(f))
	}
	switch {
	case f.IsMap():
		entries := m.Mutable(f).Map()
		for key, one := range from.Seq2() {
			v, err := readValue(entries.NewValue, one, f.MapValue())
			if err != nil {
				return err
			}
			entries.Set(protoreflect.ValueOf(key.Interface()).MapKey(), v)
		}
		return nil
	case f.IsList():
		list := m.Mutable(f).List()
		for i := range from.Len() {
			v, err := readValue(list.NewElement, from.Index(i), f)
			if err != nil {
				return err
			}
			list.Append(v)
		}
		return nil
	}
	v, err := readValue(func() protoreflect.Value { return m.NewField(f) }, reflect.Indirect(from), f)
	if err == nil {
		m.Set(f, v)
	}
	return err
}

// readValue converts a Go value to a field value. The newValue function returns an empty message of the field's type.
func readValue(newValue func() protoreflect.Value, from reflect.Value, f protoreflect.FieldDescriptor) (protoreflect.Value, error) {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return readMessage(newValue, from, f)
	case protoreflect.EnumKind, protoreflect.Fixed64Kind:
		return parseText(f, from.String())
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(from.Bytes()), nil
	}
	return protoreflect.ValueOf(from.Interface()), nil
}

func readMessage(newValue func() protoreflect.Value, from reflect.Value, f protoreflect.FieldDescriptor) (protoreflect.Value, error) {
	var m proto.Message
	var err error
	switch v := from.Interface().(type) {
	case time.Time:
		m = timestamppb.New(v)
	case float64:
		m, err = secondsOf(f, v)
	default:
		one := newValue()
		return one, readMembers(one.Message(), from, fieldsOf(f.Message()))
	}
	if err != nil {
		return protoreflect.Value{}, err
	}
	return protoreflect.ValueOfMessage(m.ProtoReflect()), nil
}

func secondsOf(f protoreflect.FieldDescriptor, v float64) (proto.Message, error) {
	if math.Abs(v) >= math.MaxInt64/float64(time.Second) || math.IsNaN(v) {
		return nil, invalidField(Name(f), "%s is out of range: %v seconds", Name(f), v)
	}
	return durationpb.New(time.Duration(v * float64(time.Second))), nil
}

// SetText sets a request field from a path or query parameter. It appends to a repeated field.
func SetText(request proto.Message, f protoreflect.FieldDescriptor, text string) error {
	v, err := parseText(f, text)
	switch {
	case err != nil:
	case f.IsList():
		request.ProtoReflect().Mutable(f).List().Append(v)
	default:
		request.ProtoReflect().Set(f, v)
	}
	return err
}

func parseText(f protoreflect.FieldDescriptor, text string) (protoreflect.Value, error) {
	switch f.Kind() {
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(text), nil
	case protoreflect.BoolKind:
		return parseBool(f, text)
	case protoreflect.Uint32Kind, protoreflect.Uint64Kind:
		return parseNumber(f, text)
	case protoreflect.Fixed64Kind:
		if n, err := strconv.ParseUint(text, 16, 64); err == nil {
			return protoreflect.ValueOfUint64(n), nil
		}
		return protoreflect.Value{}, invalidField(Name(f), "%s must be a hexadecimal number, got %.40q", Name(f), text)
	case protoreflect.EnumKind:
		return parseEnum(f, text)
	case protoreflect.MessageKind:
		return parseTimeOrDuration(f, text)
	}
	return protoreflect.Value{}, invalidField(Name(f), "%s must be set in the request body", Name(f))
}

func parseBool(f protoreflect.FieldDescriptor, text string) (protoreflect.Value, error) {
	switch text {
	case "true", "":
		return protoreflect.ValueOfBool(true), nil
	case "false":
		return protoreflect.ValueOfBool(false), nil
	}
	return protoreflect.Value{}, invalidField(Name(f), "%s must be true or false, got %.40q", Name(f), text)
}

// parseNumber parses an unsigned integer. It accepts 0 only for fields that distinguish 0 from unset.
func parseNumber(f protoreflect.FieldDescriptor, text string) (protoreflect.Value, error) {
	bits, minValue := 64, uint64(1)
	if f.Kind() == protoreflect.Uint32Kind {
		bits = 32
	}
	if f.HasPresence() {
		minValue = 0
	}
	n, err := strconv.ParseUint(text, 10, bits)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return protoreflect.Value{}, errs.New(errs.TooLarge, "%s is out of range (%.40s): must be an integer from %d%s", Name(f), text, minValue, upperBoundHint(f)).
			With("field", Name(f))
	case err != nil || n < minValue:
		return protoreflect.Value{}, invalidField(Name(f), "invalid %s %.40q: must be an integer from %d%s", Name(f), text, minValue, upperBoundHint(f))
	case bits == 32:
		return protoreflect.ValueOfUint32(uint32(n)), nil
	}
	return protoreflect.ValueOfUint64(n), nil
}

// upperBoundHint returns the text that describes a field's fixed maximum in errors, or "" if it has none.
func upperBoundHint(f protoreflect.FieldDescriptor) string {
	if f.FullName() == "gesta.v1.CountsRequest.buckets" {
		return " to 10000"
	}
	return ""
}

func parseEnum(f protoreflect.FieldDescriptor, text string) (protoreflect.Value, error) {
	var names []string
	for i := range f.Enum().Values().Len() {
		n := f.Enum().Values().Get(i).Number()
		name := enumName(f.Enum(), n)
		if name == text && n != 0 {
			return protoreflect.ValueOfEnum(n), nil
		}
		if n != 0 {
			names = append(names, name)
		}
	}
	return protoreflect.Value{}, invalidField(Name(f), "invalid %s %.40q: must be one of %s", Name(f), text, strings.Join(names, ", "))
}

func parseTimeOrDuration(f protoreflect.FieldDescriptor, text string) (protoreflect.Value, error) {
	if isDuration(f) {
		seconds, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return protoreflect.Value{}, invalidField(Name(f), "%s must be a number of seconds, got %.40q", Name(f), text)
		}
		m, err := secondsOf(f, seconds)
		if err != nil {
			return protoreflect.Value{}, err
		}
		return protoreflect.ValueOfMessage(m.ProtoReflect()), nil
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || f.Message().FullName() != timestamp {
		return protoreflect.Value{}, invalidField(Name(f), "%s must be a time such as 2006-01-02T15:04:05Z, got %.40q", Name(f), text)
	}
	return protoreflect.ValueOfMessage(timestamppb.New(t).ProtoReflect()), nil
}

// invalidField returns an Invalid error about a field.
func invalidField(field, format string, args ...any) *errs.Error {
	return errs.New(errs.Invalid, format, args...).With("field", field)
}
