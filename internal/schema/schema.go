// Package schema knows JSON Schemas and descriptions of Protobuf messages. It holds data against them, and writes messages as JSON and back.
//
// It promises that what it makes of JSON is the same bytes each time, that an error names the field that did not parse or fit, and that it
// reads nothing but what it was given: a description that refers to files it does not hold is refused, except for those of
// google/protobuf that every description may refer to. What says why data do not fit (Misfit) shows no value of them. It does not know what
// the data are for.
package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	// The files that descriptions may leave out.
	_ "google.golang.org/protobuf/types/known/anypb"
	_ "google.golang.org/protobuf/types/known/durationpb"
	_ "google.golang.org/protobuf/types/known/emptypb"
	_ "google.golang.org/protobuf/types/known/fieldmaskpb"
	_ "google.golang.org/protobuf/types/known/structpb"
	_ "google.golang.org/protobuf/types/known/timestamppb"
	_ "google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/cost"
	"github.com/gesta-db/gesta/internal/errs"
)

// Set is what one description holds. The nil Set knows no message. It does not change.
type Set struct {
	files *protoregistry.Files
	types *dynamicpb.Types
}

// Parse reads a google.protobuf.FileDescriptorSet; nothing gives the nil Set. The error is invalid or too_large.
func Parse(description []byte) (_ *Set, err error) {
	defer errs.Recover(&err)
	if len(description) == 0 {
		return nil, nil
	}
	set := &descriptorpb.FileDescriptorSet{}
	if err := cost.CheckProto(description, set.ProtoReflect().Descriptor(), cost.MaxPayload, nil); err != nil {
		return nil, fmt.Errorf("cannot be decoded: %w", err)
	}
	if err := proto.Unmarshal(description, set); err != nil {
		return nil, errs.New(errs.Invalid, "is not a google.protobuf.FileDescriptorSet: %w", err)
	}
	s := &Set{files: &protoregistry.Files{}}
	todo := map[string]*descriptorpb.FileDescriptorProto{}
	for _, f := range set.File {
		if longestScope(f) > maxNameBytes {
			return nil, tooComplex(maxNameBytes, "bytes in a qualified name", "use shorter names")
		}
		todo[f.GetName()] = f
	}
	for _, f := range set.File {
		if err := s.add(f, todo, 0); err != nil {
			return nil, err
		}
	}
	s.types = dynamicpb.NewTypes(s.files)
	return s, nil
}

// longestScope returns the length of the longest qualified name in a file that is a prefix of other names.
func longestScope(f *descriptorpb.FileDescriptorProto) int {
	longest := longestMessageName(f.MessageType)
	for _, service := range f.Service {
		longest = max(longest, len(service.GetName()))
	}
	return len(f.GetPackage()) + longest
}

func longestMessageName(messages []*descriptorpb.DescriptorProto) (longest int) {
	for _, m := range messages {
		longest = max(longest, 1+len(m.GetName())+longestMessageName(m.NestedType))
	}
	return longest
}

// deepest bounds how many files may import each other in a row, so that a ring ends.
const deepest = 64

// add registers a file after those that it imports, in whatever order they come.
func (s *Set) add(f *descriptorpb.FileDescriptorProto, all map[string]*descriptorpb.FileDescriptorProto, depth int) error {
	if _, err := s.files.FindFileByPath(f.GetName()); err == nil {
		return nil
	}
	if depth > deepest {
		return errs.New(errs.Invalid, "has an import cycle involving %q", f.GetName())
	}
	for _, name := range f.GetDependency() {
		if d := all[name]; d != nil {
			if err := s.add(d, all, depth+1); err != nil {
				return err
			}
		}
	}
	made, err := protodesc.NewFile(f, s)
	if err == nil {
		err = s.files.RegisterFile(made)
	}
	if err != nil {
		return errs.New(errs.Invalid, "contains an invalid file %q: %w; include all of its imports", f.GetName(), err)
	}
	return nil
}

const wellKnown = "google/protobuf/"

// FindFileByPath finds a file of the set, or one of those that every set may refer to.
func (s *Set) FindFileByPath(path string) (protoreflect.FileDescriptor, error) {
	f, err := s.files.FindFileByPath(path)
	if err != nil && strings.HasPrefix(path, wellKnown) {
		return protoregistry.GlobalFiles.FindFileByPath(path)
	}
	return f, err
}

// FindDescriptorByName is as FindFileByPath for names.
func (s *Set) FindDescriptorByName(name protoreflect.FullName) (protoreflect.Descriptor, error) {
	d, err := s.files.FindDescriptorByName(name)
	if err != nil && strings.HasPrefix(string(name), "google.protobuf.") {
		return protoregistry.GlobalFiles.FindDescriptorByName(name)
	}
	return d, err
}

// message makes an empty message of a type; ok is false for one that is not in the set.
func (s *Set) message(name string) (m *dynamicpb.Message, ok bool) {
	if s == nil || name == "" {
		return nil, false
	}
	d, err := s.FindDescriptorByName(protoreflect.FullName(name))
	if err != nil {
		return nil, false
	}
	of, ok := d.(protoreflect.MessageDescriptor)
	if !ok {
		return nil, false
	}
	return dynamicpb.NewMessage(of), true
}

// Has tells whether the set holds a message.
func (s *Set) Has(name string) bool {
	_, ok := s.message(name)
	return ok
}

// Encode makes a message of JSON; no JSON at all is the empty message. The error is invalid and names the field; ok is false for a type
// that is not in the set.
func (s *Set) Encode(name string, text []byte) (data []byte, ok bool, err error) {
	defer errs.Recover(&err)
	m, ok := s.message(name)
	if !ok {
		return nil, false, nil
	}
	if err := cost.CheckJSON(text, cost.MaxPayload, ""); err != nil {
		return nil, true, errs.As(err).With("field", "data")
	}
	if len(bytes.TrimSpace(text)) > 0 {
		options := protojson.UnmarshalOptions{Resolver: s.types, RecursionLimit: cost.MaxProtoDepth}
		if err := options.Unmarshal(text, m); err != nil {
			return nil, true, notParsed(name, err)
		}
	}
	if data, err = (proto.MarshalOptions{Deterministic: true}).Marshal(m); err != nil {
		return nil, true, notParsed(name, err)
	}
	return data, true, nil
}

// Decode writes a message as JSON without blanks, fields of default values included; ok is false for a type that is not in the set, and
// for data that is no such message or is too large to convert.
// It is also false if the conversion panics, in which case callers pass the message on unconverted.
func (s *Set) Decode(name string, data []byte) (text []byte, ok bool) {
	err := errs.Guard(func() error { text, ok = s.decode(name, data); return nil })
	return text, ok && err == nil
}

func (s *Set) decode(name string, data []byte) (text []byte, ok bool) {
	m, ok := s.message(name)
	if !ok || s.checkSize(data, m.Descriptor()) != nil || proto.Unmarshal(data, m) != nil {
		return nil, false
	}
	text, err := protojson.MarshalOptions{Resolver: s.types, EmitDefaultValues: true}.Marshal(m)
	if err != nil {
		return nil, false
	}
	var compact bytes.Buffer // the library varies its blanks
	if json.Compact(&compact, text) != nil {
		return nil, false
	}
	return compact.Bytes(), true
}

// maxDecodedMessage bounds the estimated size of a decoded message. Its JSON is copied a few times.
const maxDecodedMessage = cost.MaxPayload / 2

func (s *Set) checkSize(data []byte, d protoreflect.MessageDescriptor) error {
	return cost.CheckProto(data, d, maxDecodedMessage, s.types)
}

var named = regexp.MustCompile(`field "?([\w.]+)"?`)

// notParsed says what of a message was wrong.
func notParsed(name string, err error) error {
	text := strings.TrimLeft(strings.TrimPrefix(err.Error(), "proto:"), " \u00a0")
	e := errs.New(errs.Invalid, "the data is not a valid %s: %s", name, text)
	if field := named.FindStringSubmatch(text); field != nil {
		return e.With("field", "data."+field[1])
	}
	return e.With("field", "data")
}
