package schema

import (
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

const anyMessage = "google.protobuf.Any"

// typeResolver finds the types of extensions and of the messages in a google.protobuf.Any.
type typeResolver interface {
	protoregistry.MessageTypeResolver
	protoregistry.ExtensionTypeResolver
}

// anyTypes resolves the types of a descriptor set, and the well-known types.
type anyTypes struct{ *dynamicpb.Types }

// FindMessageByURL returns the message type that an Any's type URL names.
func (t anyTypes) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	found, err := t.Types.FindMessageByURL(url)
	if err != nil && strings.HasPrefix(url[strings.LastIndexByte(url, '/')+1:], "google.protobuf.") {
		if known, err := protoregistry.GlobalTypes.FindMessageByURL(url); err == nil {
			return dynamicpb.NewMessageType(known.Descriptor()), nil
		}
	}
	return found, err
}

// opaqueTypes is like anyTypes, but resolves unknown types to opaqueType. It is for messages that wrapUnknown has
// changed.
type opaqueTypes struct{ anyTypes }

// FindMessageByURL returns the message type that an Any's type URL names, or opaqueType.
func (t opaqueTypes) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if found, err := t.anyTypes.FindMessageByURL(url); err == nil {
		return found, nil
	}
	return opaqueType()
}

// opaqueType returns a message type with a single bytes field. Its JSON name, "@value", cannot be mistaken for a field
// of the unknown type.
var opaqueType = sync.OnceValues(func() (protoreflect.MessageType, error) {
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{
		Name: new("opaque.proto"),
		MessageType: []*descriptorpb.DescriptorProto{{Name: new("Opaque"), Field: []*descriptorpb.FieldDescriptorProto{{
			Name: new("value"), JsonName: new("@value"), Number: new(int32(1)), Type: descriptorpb.FieldDescriptorProto_TYPE_BYTES.Enum(),
		}}}},
	}, nil)
	if err != nil {
		return nil, err
	}
	return dynamicpb.NewMessageType(file.Messages().Get(0)), nil
})

// wrapUnknown wraps the contents of every Any of an unknown type in an opaqueType, and reports whether there was one.
func (t anyTypes) wrapUnknown(m protoreflect.Message) (found bool) {
	if m.Descriptor().FullName() == anyMessage {
		return t.wrapContents(m)
	}
	visit := func(v protoreflect.Value) { found = t.wrapUnknown(v.Message()) || found }
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil, f.IsMap() && f.MapValue().Message() == nil:
		case f.IsMap():
			v.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool { visit(v); return true })
		case f.IsList():
			for i := range v.List().Len() {
				visit(v.List().Get(i))
			}
		default:
			visit(v)
		}
		return true
	})
	return found
}

// wrapContents implements wrapUnknown for an Any.
func (t anyTypes) wrapContents(m protoreflect.Message) bool {
	url, value := m.Descriptor().Fields().ByNumber(1), m.Descriptor().Fields().ByNumber(2)
	if !m.Has(url) {
		return false
	}
	data := m.Get(value).Bytes()
	known, err := t.FindMessageByURL(m.Get(url).String())
	if err != nil {
		m.Set(value, protoreflect.ValueOfBytes(protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), data)))
		return true
	}
	inner := known.New()
	if (proto.UnmarshalOptions{AllowPartial: true, Resolver: t}).Unmarshal(data, inner.Interface()) != nil || !t.wrapUnknown(inner) {
		return false
	}
	if data, err = (proto.MarshalOptions{AllowPartial: true}).Marshal(inner.Interface()); err != nil {
		return false
	}
	m.Set(value, protoreflect.ValueOfBytes(data))
	return true
}
