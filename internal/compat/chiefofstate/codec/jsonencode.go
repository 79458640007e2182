package codec

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// MarshalJSON returns the JSON encoding of m.
func MarshalJSON(m proto.Message) ([]byte, error) {
	return appendMessage(make([]byte, 0, 64+2*proto.Size(m)), m.ProtoReflect())
}

func appendMessage(b []byte, m protoreflect.Message) ([]byte, error) {
	b = append(b, '{')
	start := len(b)
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if v := m.Get(f); !m.Has(f) || isAny(f) && proto.Size(v.Message().Interface()) == 0 {
			continue
		}
		if len(b) > start {
			b = append(b, ',')
		}
		b = append(append(append(b, '"'), f.Name()...), '"', ':')
		var err error
		if b, err = appendField(b, f, m.Get(f)); err != nil {
			return nil, err
		}
	}
	return append(b, '}'), nil
}

func isAny(f protoreflect.FieldDescriptor) bool {
	return f.Message() != nil && f.Message().FullName() == anyName && !f.IsList()
}

func appendField(b []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) (_ []byte, err error) {
	switch {
	case f.IsMap():
		return appendMap(b, f, v.Map())
	case f.IsList():
		b = append(b, '[')
		for i := range v.List().Len() {
			if i > 0 {
				b = append(b, ',')
			}
			if b, err = appendValue(b, f, v.List().Get(i)); err != nil {
				return nil, err
			}
		}
		return append(b, ']'), nil
	}
	return appendValue(b, f, v)
}

func appendMap(b []byte, f protoreflect.FieldDescriptor, m protoreflect.Map) ([]byte, error) {
	b = append(b, '{')
	start, err := len(b), error(nil)
	m.Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
		if len(b) > start {
			b = append(b, ',')
		}
		b = append(appendString(b, k.String()), ':')
		b, err = appendValue(b, f.MapValue(), v)
		return err == nil
	})
	return append(b, '}'), err
}

func appendValue(b []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) ([]byte, error) {
	switch f.Kind() {
	case protoreflect.MessageKind:
		m := v.Message()
		switch f.Message().FullName() {
		case anyName:
			encoded, err := proto.Marshal(m.Interface())
			return appendBytes(b, encoded), err
		case timeName:
			return appendString(b, formatTime(m.Interface().(*timestamppb.Timestamp).AsTime())), nil
		}
		return appendMessage(b, m)
	case protoreflect.StringKind:
		return appendString(b, v.String()), nil
	case protoreflect.BytesKind:
		return appendBytes(b, v.Bytes()), nil
	}
	return fmt.Append(b, v.Interface()), nil // numbers and booleans
}

func appendBytes(b, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}

func appendString(b []byte, text string) []byte {
	quoted, err := json.Marshal(text)
	if err != nil {
		panic(err) // encoding a string cannot fail
	}
	return append(b, quoted...)
}

// JSONObject returns a JSON object with a single string member.
func JSONObject(name, text string) []byte {
	return append(appendString(append(appendString([]byte{'{'}, name), ':'), text), '}')
}
