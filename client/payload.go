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
	f := valueCodec{typ: t, elem: t, content: typeJSON}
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

// append appends the encoding of v to dst, or returns a valueError whose path starts with name. For typed and received,
// see marshal.
func (c *valueCodec) append(dst []byte, v any, name string, typed bool) (_ []byte, received any, err error) {
	switch t := reflect.TypeOf(v); {
	case t != c.typ && (typed || c.encoding != asJSON):
		return dst, nil, refuse("has the type %v, but would be decoded as %v; use one concrete type", t, c.typ).under(name)
	case c.encoding == asProtobuf:
		dst, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, v.(proto.Message))
		return dst, v, err
	case c.encoding == asBytes:
		return append(dst, reflect.ValueOf(v).Bytes()...), v, nil
	}
	data, received, problem := c.marshal(v, typed)
	if problem != nil {
		return dst, nil, problem.under(name)
	}
	return append(dst, data...), received, nil
}

// payload encodes the data of a command.
func (c *valueCodec) payload(v any, typed bool) (Payload, error) {
	data, _, err := c.append(nil, v, "data", typed)
	if err != nil {
		return Payload{}, encodingError(err)
	}
	return Payload{ContentType: c.content, Type: c.name(), Data: data}, nil
}

// read decodes a value that shares no memory with data. Empty data decodes to the zero value, or a pointer to it.
func (c *valueCodec) read(contentType string, data []byte) (any, error) {
	if c.encoding == asBytes {
		return reflect.ValueOf(bytes.Clone(data)).Convert(c.typ).Interface(), nil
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
