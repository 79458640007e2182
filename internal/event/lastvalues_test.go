package event

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// unmarshalLastValues is like proto.Unmarshal, but checks only the last value of a field that occurs twice, as
// DecodeAppendRequest does. For example, it accepts the ID "\xff" if the ID "e" follows. lenient is from withoutUTF8Check.
func unmarshalLastValues(b []byte, lenient protoreflect.MessageDescriptor, m proto.Message) error {
	last := dynamicpb.NewMessage(lenient)
	if err := proto.Unmarshal(b, last); err != nil {
		return err
	}
	b, err := proto.Marshal(last)
	if err != nil {
		return err
	}
	return proto.Unmarshal(b, m)
}

// withoutUTF8Check returns the type of m in proto2, whose strings can contain any bytes.
func withoutUTF8Check(t testing.TB, m proto.Message) protoreflect.MessageDescriptor {
	t.Helper()
	original := m.ProtoReflect().Descriptor()
	var set descriptorpb.FileDescriptorSet
	for registered := range protoregistry.GlobalFiles.RangeFiles {
		file := protodesc.ToFileDescriptorProto(registered)
		if registered.Package() == original.ParentFile().Package() {
			file.Syntax = new("proto2")
			removeProto3Optional(file.GetMessageType())
		}
		set.File = append(set.File, file)
	}
	files, err := protodesc.NewFiles(&set)
	if err != nil {
		t.Fatal(err)
	}
	lenient, err := files.FindDescriptorByName(original.FullName())
	if err != nil {
		t.Fatal(err)
	}
	return lenient.(protoreflect.MessageDescriptor)
}

func removeProto3Optional(messages []*descriptorpb.DescriptorProto) {
	for _, message := range messages {
		for _, field := range message.GetField() {
			field.Proto3Optional = nil
		}
		removeProto3Optional(message.GetNestedType())
	}
}
