package client

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/gesta-db/gesta/api/jsondata"
)

const (
	typeJSON     = "application/json"
	typeProtobuf = "application/protobuf"
	typeBytes    = "application/octet-stream"
)

// valueCodec encodes and decodes the values of one Go type.
type valueCodec struct {
	typ      reflect.Type // the value type
	elem     reflect.Type // the element type if typ is a pointer, otherwise typ
	encoding valueEncoding
	content  string
	message  protoreflect.MessageDescriptor // set for Protobuf messages
	traits   jsonTraits                     // set for JSON
	shares   bool                           // see sharesMemory
	warnings *warnings
	initial  *initialParts // set for some states
}

// valueEncoding is the format in which the values of a Go type are stored.
type valueEncoding uint8

const (
	asJSON valueEncoding = iota
	asProtobuf
	asBytes
)

var (
	messageType = reflect.TypeFor[proto.Message]()
	rawJSONType = reflect.TypeFor[json.RawMessage]()
)

// codecOf returns the codec for t, which must be a concrete type.
func codecOf(t reflect.Type) (valueCodec, error) {
	if t == nil || t.Kind() == reflect.Interface {
		return valueCodec{}, fmt.Errorf("type is nil or an interface; pass a value of a concrete type")
	}
	f := valueCodec{typ: t, elem: t, content: typeJSON, shares: sharesMemory(t)}
	f.warnings = &warnings{logged: map[string]bool{}}
	if t.Kind() == reflect.Pointer {
		f.elem = t.Elem()
	}
	switch {
	case t.Implements(messageType):
		f.encoding, f.content = asProtobuf, typeProtobuf
		f.message = reflect.Zero(t).Interface().(proto.Message).ProtoReflect().Descriptor()
	case t == rawJSONType:
		f.encoding = asBytes
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		f.encoding, f.content = asBytes, typeBytes
	case reflect.PointerTo(t).Implements(messageType):
		return f, fmt.Errorf("%v is a Protobuf message; pass a pointer to it", t)
	default:
		f.traits = traitsOf(f.elem)
	}
	return f, nil
}

// name returns the full name of the Protobuf message, or "" for other types.
func (c *valueCodec) name() string {
	if c.message == nil {
		return ""
	}
	return string(c.message.FullName())
}

// encodedValue is the result of encoding a value.
type encodedValue struct {
	data     []byte
	received any         // the value that is decoded from data, if the check needed it
	change   *valueError // the parts that will not be read back identically
}

// append appends the encoding of v to dst. The paths of its changes and errors start with name. For typed, see marshal.
func (c *valueCodec) append(dst []byte, v any, name string, typed bool) (e encodedValue, err error) {
	switch t := reflect.TypeOf(v); {
	case t != c.typ && (typed || c.encoding != asJSON):
		e.change = refuse("has the type %v, but would be decoded as %v; use one concrete type", t, c.typ).under(name)
		e.data, err = c.appendUnchecked(dst, v)
		if err != nil {
			return e, e.change
		}
		return e, nil
	case c.encoding != asJSON:
		e.data, err = c.appendUnchecked(dst, v)
		return e, err
	}
	data, received, problem := c.marshal(v, typed)
	if data == nil {
		return e, problem.under(name)
	}
	return encodedValue{data: append(dst, data...), received: received, change: problem.under(name)}, nil
}

// appendUnchecked appends v to dst in the codec's format.
func (c *valueCodec) appendUnchecked(dst []byte, v any) ([]byte, error) {
	message, isMessage := v.(proto.Message)
	switch value := reflect.ValueOf(v); {
	case c.encoding == asJSON:
		data, err := json.Marshal(v)
		return append(dst, data...), err
	case c.encoding == asProtobuf && isMessage:
		return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, message)
	case c.encoding == asBytes && value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		return append(dst, value.Bytes()...), nil
	}
	return dst, fmt.Errorf("%T cannot be encoded as %s", v, c.content)
}

// write is like append, and also applies a policy to the changes.
func (c *valueCodec) write(dst []byte, v any, name string, typed bool, p valuePolicy) (encodedValue, error) {
	e, err := c.append(dst, v, name, typed)
	if err != nil {
		return e, err
	}
	if p.started && !typed && c.traits.dynamic && e.change == nil {
		e.change = lostVariants(reflect.ValueOf(v)).under(name)
	}
	return e, p.admit(c, e.change)
}

// payload encodes the data of a command or a reply, and also returns the changes that the policy has admitted.
func (c *valueCodec) payload(v any, name string, typed bool, p valuePolicy) (Payload, *valueError, error) {
	e, err := c.write(nil, v, name, typed, p)
	if err != nil {
		return Payload{}, nil, encodingError(err)
	}
	return Payload{ContentType: c.content, Type: c.name(), Data: e.data}, e.change, nil
}

// read decodes a value that shares no memory with data. Empty data decodes to the zero value, or a pointer to it.
func (c *valueCodec) read(contentType string, data []byte) (any, error) {
	if c.encoding == asBytes {
		return reflect.ValueOf(bytes.Clone(data)).Convert(c.typ).Interface(), nil
	}
	if c.initial != nil {
		return c.initial.read(c, contentType, data)
	}
	into := reflect.New(c.elem)
	err := c.fill(contentType, data, into.Interface())
	if err != nil {
		return nil, err
	}
	if c.typ != c.elem {
		return into.Interface(), nil
	}
	return into.Elem().Interface(), nil
}

// fill decodes data into the pointer into.
func (c *valueCodec) fill(contentType string, data []byte, into any) error {
	isJSON := contentType == "" || jsondata.IsType(contentType)
	if c.encoding == asProtobuf {
		if isJSON && len(data) > 0 {
			// Ignore fields added by a newer program, as binary Protobuf and encoding/json do.
			return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, into.(proto.Message))
		}
		return proto.Unmarshal(data, into.(proto.Message))
	}
	if !isJSON {
		return fmt.Errorf("expected JSON, got content type %s", contentType)
	}
	if len(data) == 0 {
		return nil
	}
	unmarshal := json.Unmarshal
	if c.traits.dynamic {
		unmarshal = unmarshalExact
	}
	err := unmarshal(data, into)
	if _, broken := err.(*json.SyntaxError); broken {
		if text := jsondata.Value(data); text != nil { // handles a byte order mark and UTF-16
			return unmarshal(text, into)
		}
	}
	return err
}
