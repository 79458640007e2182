package schema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/gesta-db/gesta/internal/base/cost"
)

// Message validates data against a Protobuf message type. It is immutable and safe for concurrent use.
type Message struct {
	set        *Set
	name       string
	descriptor protoreflect.MessageDescriptor
	*layout
	// hasRequired is set if this or a nested message has required fields, which can only be checked by decoding.
	hasRequired bool
	// safeSize is the size up to which no encoding can exceed maxDecodedMessage when it is decoded.
	safeSize int
}

// layout describes the wire format of a message. The layout of a recursive message refers to itself.
type layout struct {
	fields map[protowire.Number]*slot
	first  [16]*slot // fast lookup for the lowest field numbers, which are the most common
}

// slot returns the field with the given number, or nil if the message does not define it.
func (l *layout) slot(number protowire.Number) *slot {
	if int(number) < len(l.first) {
		return l.first[number]
	}
	return l.fields[number]
}

// slot describes the wire format of one field.
type slot struct {
	name    string
	wire    protowire.Type
	packed  bool // packed encoding is allowed
	utf8    bool // the value must be valid UTF-8
	message *layout
}

// Message returns the message type with the given full name.
func (s *Set) Message(name string) (*Message, bool) {
	m, ok := s.message(name)
	if !ok {
		return nil, false
	}
	known := map[protoreflect.FullName]*layout{}
	msg := &Message{set: s, name: name, descriptor: m.Descriptor(), safeSize: math.MaxInt}
	msg.layout = msg.buildLayout(msg.descriptor, known)
	return msg, true
}

// Descriptor returns the message's type.
func (m *Message) Descriptor() protoreflect.MessageDescriptor { return m.descriptor }

// buildLayout returns the layout of a message type, and updates m.requires and m.safeSize. known holds the layouts
// built so far, which ends the recursion for recursive types.
func (m *Message) buildLayout(d protoreflect.MessageDescriptor, known map[protoreflect.FullName]*layout) *layout {
	if l := known[d.FullName()]; l != nil {
		return l
	}
	l := &layout{fields: map[protowire.Number]*slot{}}
	known[d.FullName()] = l
	m.safeSize = min(m.safeSize, maxDecodedMessage/cost.MaxProtoExpansion(d))
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		m.hasRequired = m.hasRequired || f.Cardinality() == protoreflect.Required
		s := &slot{name: string(f.Name()), wire: wireTypeOf(f.Kind()),
			utf8: f.Kind() == protoreflect.StringKind && utf8Only(f)}
		s.packed = f.IsList() && s.wire != protowire.BytesType && s.wire != protowire.StartGroupType
		if f.Message() != nil {
			s.message = m.buildLayout(f.Message(), known)
		}
		if l.fields[f.Number()] = s; int(f.Number()) < len(l.first) {
			l.first[f.Number()] = s
		}
	}
	return l
}

// wireTypeOf returns the wire type of an unpacked field of the given kind.
func wireTypeOf(k protoreflect.Kind) protowire.Type {
	switch k {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

// utf8Only reports whether the file's syntax requires a string field to be valid UTF-8.
func utf8Only(f protoreflect.FieldDescriptor) bool {
	if enforcer, is := f.(interface{ EnforceUTF8() bool }); is {
		return enforcer.EnforceUTF8()
	}
	return f.Syntax() == protoreflect.Proto3
}

// maxMessageDepth limits the nesting of messages.
const maxMessageDepth = 1000

// Check validates encoded data and returns the violation, or nil if it is valid. Unknown fields are allowed, because a
// later version may define them.
func (m *Message) Check(data []byte) *Violation {
	return Guard(func() *Violation { return m.validate(data) })
}

// validate implements Check. It decodes the data only if the message has required fields.
func (m *Message) validate(data []byte) *Violation {
	if problem := m.check(data, maxMessageDepth); problem != nil {
		problem.Field = strings.TrimSuffix(root+"."+problem.Field, ".")
		return problem
	}
	if len(data) > m.safeSize {
		if err := m.set.checkSize(data, m.descriptor); err != nil {
			return limitViolation(err)
		}
	}
	if !m.hasRequired {
		return nil
	}
	whole := dynamicpb.NewMessage(m.descriptor)
	if err := proto.Unmarshal(data, whole); err != nil {
		return &Violation{Field: root, Rule: "lacks a field that " + m.name + " requires"}
	}
	return nil
}

var errTruncated = &Violation{Rule: "is not a valid Protobuf message: a field is truncated"}

// UnknownFields returns the encoded top-level fields of data that the message does not define.
func (m *Message) UnknownFields(data []byte) (fields []byte) {
	for len(data) > 0 {
		number, _, n := protowire.ConsumeField(data)
		if n < 0 {
			break
		}
		if m.fields[number] == nil {
			fields = append(fields, data[:n]...)
		}
		data = data[n:]
	}
	return fields
}

// check validates an encoded message without decoding it. remainingDepth is the number of nesting levels that remain.
func (l *layout) check(b []byte, remainingDepth int) *Violation {
	if remainingDepth == 0 {
		return &Violation{Rule: fmt.Sprintf("has more than %d levels of nested messages", maxMessageDepth)}
	}
	for len(b) > 0 {
		number, wire, n := protowire.ConsumeTag(b)
		if n < 0 {
			return truncated()
		}
		if number > protowire.MaxValidNumber {
			return &Violation{Rule: fmt.Sprintf("is not a valid Protobuf message: field number %d is out of range", number)}
		}
		b = b[n:]
		size := protowire.ConsumeFieldValue(number, wire, b)
		if size < 0 {
			return truncated()
		}
		if s := l.slot(number); s != nil {
			if problem := s.check(number, wire, b[:size], remainingDepth); problem != nil {
				problem.Field = strings.TrimSuffix(s.name+"."+problem.Field, ".")
				return problem
			}
		}
		b = b[size:]
	}
	return nil
}

// truncated returns a copy of errTruncated, whose Field the caller may modify.
func truncated() *Violation { m := *errTruncated; return &m }

// check validates one occurrence of a field. remainingDepth is the number of nesting levels that remain.
func (s *slot) check(number protowire.Number, wire protowire.Type, value []byte, remainingDepth int) *Violation {
	switch {
	case s.packed && wire == protowire.BytesType:
		value, _ = protowire.ConsumeBytes(value)
		return s.checkPacked(value)
	case wire != s.wire:
		return &Violation{Rule: fmt.Sprintf("(field number %d) has a wire type that does not match the schema", number)}
	case wire == protowire.StartGroupType:
		value, _ = protowire.ConsumeGroup(number, value)
		return s.message.check(value, remainingDepth-1)
	case wire != protowire.BytesType:
		return nil
	}
	value, _ = protowire.ConsumeBytes(value)
	if s.message != nil {
		return s.message.check(value, remainingDepth-1)
	}
	if s.utf8 && !utf8.Valid(value) {
		return &Violation{Rule: "is not valid UTF-8"}
	}
	return nil
}

// checkPacked checks that no value of a packed field is truncated.
func (s *slot) checkPacked(b []byte) *Violation {
	for len(b) > 0 {
		n := protowire.ConsumeFieldValue(1, s.wire, b)
		if n < 0 {
			return &Violation{Rule: "has a truncated packed value"}
		}
		b = b[n:]
	}
	return nil
}

// maxUnprunedBytes is the size up to which Subset keeps whole files. Small schemas thus have the same descriptors in
// all releases, and applying them again after an upgrade changes nothing.
const maxUnprunedBytes = 8 << 10

// Subset returns a canonical descriptor set that contains only the file of the named message and its imports. If those
// are large, it contains only the definitions that the message needs.
func (s *Set) Subset(name string) ([]byte, error) {
	m, ok := s.message(name)
	if !ok {
		return nil, fmt.Errorf("has no message %.80q; available messages: %s", name, cmp.Or(strings.Join(s.messages(), ", "), "none"))
	}
	whole, err := describe(m.Descriptor().ParentFile())
	if err != nil || len(whole) <= maxUnprunedBytes {
		return whole, err
	}
	return prune(whole, m.Descriptor().FullName())
}

// maxListed limits the number of messages listed in an error.
const maxListed = 20

// messages returns the sorted names of the set's top-level messages, up to maxListed.
func (s *Set) messages() (all []string) {
	s.files.RangeFiles(func(f protoreflect.FileDescriptor) bool {
		for i := range f.Messages().Len() {
			all = append(all, string(f.Messages().Get(i).FullName()))
		}
		return true
	})
	slices.Sort(all)
	return all[:min(len(all), maxListed)]
}
