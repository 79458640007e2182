package codec

import (
	"encoding/json"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/base/cost"
)

// UnmarshalJSON decodes JSON into m, ignoring unknown members.
func UnmarshalJSON(data []byte, m proto.Message) error {
	if err := cost.CheckJSON(data, cost.MaxMessage, ""); err != nil {
		return err
	}
	proto.Reset(m)
	return readMessage(data, m.ProtoReflect())
}

func readMessage(data []byte, m protoreflect.Message) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(data, &members); err != nil {
		return err
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		value, ok := members[string(f.Name())]
		if !ok || string(value) == "null" {
			continue
		}
		if err := readField(value, m, f); err != nil {
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	return nil
}

func readField(data []byte, m protoreflect.Message, f protoreflect.FieldDescriptor) error {
	switch {
	case f.IsMap():
		return readMap(data, m.Mutable(f).Map(), f)
	case f.IsList():
		return readList(data, m.Mutable(f).List(), f)
	}
	v, err := readValue(data, f, func() protoreflect.Value { return m.NewField(f) })
	if err == nil {
		m.Set(f, v)
	}
	return err
}

func readMap(data []byte, into protoreflect.Map, f protoreflect.FieldDescriptor) error {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(data, &all); err != nil {
		return err
	}
	for name, one := range all {
		v, err := readValue(one, f.MapValue(), into.NewValue)
		if err != nil {
			return err
		}
		into.Set(protoreflect.ValueOfString(name).MapKey(), v)
	}
	return nil
}

func readList(data []byte, into protoreflect.List, f protoreflect.FieldDescriptor) error {
	var all []json.RawMessage
	if err := json.Unmarshal(data, &all); err != nil {
		return err
	}
	for _, one := range all {
		v, err := readValue(one, f, into.NewElement)
		if err != nil {
			return err
		}
		into.Append(v)
	}
	return nil
}

func readValue(data []byte, f protoreflect.FieldDescriptor, fresh func() protoreflect.Value) (v protoreflect.Value, err error) {
	switch f.Kind() {
	case protoreflect.MessageKind:
		v = fresh()
		return v, readNested(data, v.Message())
	case protoreflect.BoolKind:
		switch string(data) { // accept the same values as Chief of State
		case "true", `"true"`, "1":
			return protoreflect.ValueOfBool(true), nil
		}
		return protoreflect.ValueOfBool(false), nil
	case protoreflect.Uint32Kind:
		var n uint32
		err = json.Unmarshal(data, &n)
		return protoreflect.ValueOfUint32(n), err
	case protoreflect.Uint64Kind:
		var n uint64
		err = json.Unmarshal(data, &n)
		return protoreflect.ValueOfUint64(n), err
	}
	var text string
	if err = json.Unmarshal(data, &text); err != nil || f.Kind() != protoreflect.BytesKind {
		return protoreflect.ValueOfString(text), err
	}
	b, err := decodeBase64(text)
	return protoreflect.ValueOfBytes(b), err
}

// readNested decodes a nested message, handling the string encodings of Any and Timestamp.
func readNested(data []byte, m protoreflect.Message) error {
	name := m.Descriptor().FullName()
	if name != anyName && name != timeName {
		return readMessage(data, m)
	}
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}
	if name == anyName {
		encoded, err := decodeBase64(text)
		if err != nil {
			return err
		}
		return proto.Unmarshal(encoded, m.Interface())
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err == nil {
		proto.Merge(m.Interface(), timestamppb.New(t))
	}
	return err
}
