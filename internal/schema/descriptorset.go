// Package schema compiles JSON Schemas and Protobuf descriptors, validates data against them, compares their versions,
// and converts Protobuf messages to and from JSON. It knows nothing about events; package registry applies it to them.
// Start reading at json.go and message.go.
//
// Converting JSON to Protobuf is deterministic. Errors name the field that failed to parse or validate, and a
// [Violation] never contains a value from the data. The package reads only its input: a descriptor set that imports a
// file it does not contain is rejected, except for the well-known files in google/protobuf.
//
// # Validating JSON
//
// The fast path (fastpath*.go) scans a document once against a table of simple constraints, and can only confirm that
// it is valid. In every other case, the full validator (validate.go and assertions.go) decodes it and decides. As in
// the JSON Schema specification, an instance is a value being validated, and an assertion is a keyword that constrains
// it. An outcome summarizes the violations of one subschema by one instance. Validation and comparison count their work
// in steps on a meter, and give up when the budget is exhausted, so that every node reaches the same result.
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

	// Register the well-known files, which descriptor sets may omit.
	_ "google.golang.org/protobuf/types/known/anypb"
	_ "google.golang.org/protobuf/types/known/durationpb"
	_ "google.golang.org/protobuf/types/known/emptypb"
	_ "google.golang.org/protobuf/types/known/fieldmaskpb"
	_ "google.golang.org/protobuf/types/known/structpb"
	_ "google.golang.org/protobuf/types/known/timestamppb"
	_ "google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Set is an immutable, parsed descriptor set. A nil Set contains no messages.
type Set struct {
	files *protoregistry.Files
	types *dynamicpb.Types
}

// Parse parses a google.protobuf.FileDescriptorSet. Empty input yields a nil Set. The error is invalid or too_large.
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
		if longestScopeName(f) > maxNameBytes {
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

// longestScopeName returns the length of the longest package-qualified message or service name in a file. It is limited
// because every nested element stores a copy of that name.
func longestScopeName(f *descriptorpb.FileDescriptorProto) int {
	longest := longestMessageName(f.MessageType)
	for _, service := range f.Service {
		longest = max(longest, len(service.GetName()))
	}
	return len(f.GetPackage()) + longest
}

// longestMessageName returns the length of the longest message name, including the names of its enclosing messages.
func longestMessageName(messages []*descriptorpb.DescriptorProto) (longest int) {
	for _, m := range messages {
		longest = max(longest, 1+len(m.GetName())+longestMessageName(m.NestedType))
	}
	return longest
}

// maxImportDepth limits the length of an import chain, which also catches import cycles.
const maxImportDepth = 64

// add registers a file after its imports, regardless of their order in the set.
func (s *Set) add(f *descriptorpb.FileDescriptorProto, all map[string]*descriptorpb.FileDescriptorProto, depth int) error {
	if _, err := s.files.FindFileByPath(f.GetName()); err == nil {
		return nil
	}
	if depth > maxImportDepth {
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

// wellKnown is the import path prefix of Protobuf's well-known types, which are built in.
const wellKnown = "google/protobuf/"

// FindFileByPath returns a file of the set or a well-known file.
func (s *Set) FindFileByPath(path string) (protoreflect.FileDescriptor, error) {
	f, err := s.files.FindFileByPath(path)
	if err != nil && strings.HasPrefix(path, wellKnown) {
		return protoregistry.GlobalFiles.FindFileByPath(path)
	}
	return f, err
}

// FindDescriptorByName returns a descriptor from the set or from the well-known files.
func (s *Set) FindDescriptorByName(name protoreflect.FullName) (protoreflect.Descriptor, error) {
	d, err := s.files.FindDescriptorByName(name)
	if err != nil && strings.HasPrefix(string(name), "google.protobuf.") {
		return protoregistry.GlobalFiles.FindDescriptorByName(name)
	}
	return d, err
}

// message returns an empty message of the named type. ok is false if the set does not contain the type.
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

// Has reports whether the set contains a message type.
func (s *Set) Has(name string) bool {
	_, ok := s.message(name)
	return ok
}

// Encode converts JSON to an encoded message. Empty input yields an empty message. ok is false if the set does not
// contain the type. A parse error has the code invalid and names the field.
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
		options := protojson.UnmarshalOptions{Resolver: anyTypes{s.types}, RecursionLimit: cost.MaxProtoDepth}
		if err := options.Unmarshal(text, m); err != nil {
			return nil, true, parseError(name, err)
		}
	}
	if data, err = (proto.MarshalOptions{Deterministic: true}).Marshal(m); err != nil {
		return nil, true, parseError(name, err)
	}
	return data, true, nil
}

// Decode converts an encoded message to compact JSON, including fields with default values. ok is false if the set does
// not contain the type, or if the data is invalid or too large to convert. It is also false if the conversion panics,
// in which case callers pass the message on unconverted.
func (s *Set) Decode(name string, data []byte) (text []byte, ok bool) {
	err := errs.Guard(func() error { text, ok = s.decode(name, data); return nil })
	return text, ok && err == nil
}

// decode is like Decode, but does not recover from a panic.
func (s *Set) decode(name string, data []byte) (text []byte, ok bool) {
	m, ok := s.unmarshal(name, data)
	if !ok {
		return nil, false
	}
	return marshalJSON(m, anyTypes{s.types})
}

// unmarshal decodes a message. ok is false if the set does not contain the type, or the data is invalid or too large.
func (s *Set) unmarshal(name string, data []byte) (m *dynamicpb.Message, ok bool) {
	m, ok = s.message(name)
	return m, ok && s.checkSize(data, m.Descriptor()) == nil && proto.Unmarshal(data, m) == nil
}

// marshalJSON converts a message to compact JSON, including fields with default values.
func marshalJSON(m proto.Message, types typeResolver) (text []byte, ok bool) {
	text, err := protojson.MarshalOptions{Resolver: types, EmitDefaultValues: true}.Marshal(m)
	if err != nil {
		return nil, false
	}
	var compact bytes.Buffer // protojson randomizes its whitespace
	if json.Compact(&compact, text) != nil {
		return nil, false
	}
	return compact.Bytes(), true
}

// maxDecodedMessage bounds the estimated size of a decoded message. Its JSON is copied a few times.
const maxDecodedMessage = cost.MaxPayload / 2

// checkSize returns a too_large error if decoding data as message d would exceed the limits.
func (s *Set) checkSize(data []byte, d protoreflect.MessageDescriptor) error {
	return cost.CheckProto(data, d, maxDecodedMessage, anyTypes{s.types})
}

// fieldInError extracts the field name from a protojson error.
var fieldInError = regexp.MustCompile(`field "?([\w.]+)"?`)

// parseError converts a protojson error into one that names the field.
func parseError(name string, err error) error {
	text := strings.TrimLeft(strings.TrimPrefix(err.Error(), "proto:"), " \u00a0")
	e := errs.New(errs.Invalid, "the data is not a valid %s: %s", name, text)
	if field := fieldInError.FindStringSubmatch(text); field != nil {
		return e.With("field", "data."+field[1])
	}
	return e.With("field", "data")
}
