package confluent

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/framing"
)

// mainFile is the import path given to the schema itself, which has none in the registry.
const mainFile = "(schema)"

// protoFile is a compiled Protobuf schema.
type protoFile struct {
	set      *schema.Set
	file     protoreflect.FileDescriptor
	messages map[protoreflect.FullName]*protoMessage // those that have been used
}

// protoMessage converts one message type.
type protoMessage struct {
	*schema.Message
	hasDecimals bool
}

func compileProto(ctx context.Context, d *document, references []file) (*protoFile, error) {
	files := byName(references)
	files[mainFile] = d.Schema
	descriptors, err := describe(ctx, files)
	if err != nil {
		return nil, err
	}
	set, err := schema.Parse(descriptors)
	if err != nil {
		return nil, err
	}
	file, err := set.FindFileByPath(mainFile)
	return &protoFile{set: set, file: file, messages: map[protoreflect.FullName]*protoMessage{}}, err
}

// describe returns the descriptor set for mainFile and its imports. Confluent's registry returns .proto source. Other
// registries can return what the Python, Go and .NET clients register, which is a base64-encoded file descriptor.
func describe(ctx context.Context, files map[string]string) ([]byte, error) {
	sources := maps.Clone(builtinFiles)
	for name, text := range files {
		sources[name] = explicitMapEntry.ReplaceAllString(text, fmt.Sprintf("$1 reserved %d;", mapEntryMark))
	}
	var set descriptorpb.FileDescriptorSet
	seen := map[string]bool{}
	for pending := []string{mainFile}; len(pending) > 0; pending = pending[1:] {
		name := pending[0]
		source, known := sources[name]
		if seen[name] || !known { // schema.Parse supplies the well-known files and reports the others
			continue
		}
		if f := serializedFile(source); f != nil {
			f.Name, seen[name] = &name, true
			set.File, pending = append(set.File, f), append(pending, f.Dependency...)
			continue
		}
		var compiled descriptorpb.FileDescriptorSet
		data, err := schema.Compile(ctx, name, sources)
		if err == nil {
			err = proto.Unmarshal(data, &compiled)
		}
		if err != nil {
			return nil, err
		}
		for _, f := range compiled.File {
			if !seen[f.GetName()] {
				restoreMapEntries(f.MessageType)
				set.File, seen[f.GetName()] = append(set.File, f), true
			}
		}
	}
	return proto.Marshal(&set)
}

// A registry that prints a descriptor as source spells out the entry type of each map, which compilers reject. The
// option is therefore replaced with a reserved field number, and restored after compilation.
var explicitMapEntry = regexp.MustCompile(`(Entry\s*\{)\s*option\s+map_entry\s*=\s*true\s*;`)

const mapEntryMark = 536_870_911

// restoreMapEntries turns the marked messages into map entries. It also moves the entries that the compiler generated
// to the end, because message indexes count only the messages in the source.
func restoreMapEntries(messages []*descriptorpb.DescriptorProto) {
	var declared, generated []*descriptorpb.DescriptorProto
	for _, m := range messages {
		if m.GetOptions().GetMapEntry() {
			generated = append(generated, m)
			continue
		}
		if r := m.ReservedRange; len(r) == 1 && r[0].GetStart() == mapEntryMark && strings.HasSuffix(m.GetName(), "Entry") {
			m.ReservedRange, m.Options = nil, &descriptorpb.MessageOptions{MapEntry: new(true)}
		}
		restoreMapEntries(m.NestedType)
		declared = append(declared, m)
	}
	copy(messages, append(declared, generated...))
}

// serializedFile decodes a base64-encoded file descriptor. It returns nil for any other text.
func serializedFile(text string) *descriptorpb.FileDescriptorProto {
	f := &descriptorpb.FileDescriptorProto{}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil || cost.CheckProto(data, f.ProtoReflect().Descriptor(), cost.MaxMessage, nil) != nil || proto.Unmarshal(data, f) != nil {
		return nil
	}
	return f
}

// maxMessages limits the message types that a protoFile remembers. Each can be as large as the whole schema.
const maxMessages = 64

// message returns the message type at a path of indexes.
func (f *protoFile) message(indexes []int) (*protoMessage, error) {
	var d protoreflect.MessageDescriptor
	for _, i := range indexes {
		within := f.file.Messages()
		if d != nil {
			within = d.Messages()
		}
		if i >= within.Len() {
			return nil, fmt.Errorf("the schema has no message at the indexes %v", indexes)
		}
		d = within.Get(i)
	}
	m := f.messages[d.FullName()]
	if m == nil {
		if len(f.messages) == maxMessages {
			clear(f.messages)
		}
		message, _ := f.set.Message(string(d.FullName())) // d is in the set
		m = &protoMessage{message, hasDecimals(d, map[protoreflect.FullName]bool{})}
		f.messages[d.FullName()] = m
	}
	return m, nil
}

// decode implements decodeFunc. Package schema bounds the memory that a message can take.
func (f *protoFile) decode(payload []byte, _ int) (text []byte, name string, err error) {
	indexes, data, ok := framing.SplitIndexes(payload)
	if !ok {
		return nil, "", errors.New("the message indexes are malformed")
	}
	m, err := f.message(indexes)
	if err != nil {
		return nil, "", err
	}
	name = string(m.Descriptor().FullName())
	if violation := m.Check(data); violation != nil { // decoding alone would skip a field with the wrong wire type
		return nil, "", violation
	}
	if text, ok = m.JSON(data, true); !ok {
		return nil, "", fmt.Errorf("the %s has no JSON form: %s", name, m.JSONFailureReason(data))
	}
	if m.hasDecimals {
		text, err = convertDecimals(m.Descriptor(), text, decimalToNumber)
	}
	return text, name, err
}

// encoder returns the encodeFunc for the named message, or for the first message if name is empty.
func (f *protoFile) encoder(name string) (encodeFunc, error) {
	indexes := []int{0}
	if name != "" {
		d, err := f.set.FindDescriptorByName(protoreflect.FullName(name))
		if _, is := d.(protoreflect.MessageDescriptor); err != nil || !is || d.ParentFile().Path() != mainFile {
			return nil, fmt.Errorf("it does not define the message %.80q", name)
		}
		for indexes = nil; d.Parent() != nil; d = d.Parent() {
			indexes = slices.Insert(indexes, 0, d.Index())
		}
	}
	m, err := f.message(indexes)
	return func(dst, text []byte) (_ []byte, err error) {
		if m.hasDecimals {
			if text, err = convertDecimals(m.Descriptor(), text, numberToDecimal); err != nil {
				return nil, err
			}
		}
		data, violation := m.FromJSON(text)
		if violation != nil {
			return nil, violation
		}
		return append(framing.AppendIndexes(dst, indexes), data...), nil
	}, err
}
