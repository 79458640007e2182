package cost

import (
	"math"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Estimated memory of the parts of a decoded Protobuf message. A message pays for every field that its type declares,
// including the name, because structs have room for all fields and ProtoJSON can print all of them.
const (
	messageBytes       = 128
	declaredFieldBytes = 32
	presentFieldBytes  = 32
)

const (
	// MaxProtoDepth is how deeply messages can be nested.
	MaxProtoDepth = 1000
	// smallProto is the size up to which a message is not examined: it cannot contain enough elements to matter.
	smallProto = 256
)

// CheckProto returns a too_large error if decoding data as a message of type d would take more than limit bytes of
// memory, or if messages are nested too deeply. With a resolver, the contents of google.protobuf.Any are included.
func CheckProto(data []byte, d protoreflect.MessageDescriptor, limit int, r protoregistry.MessageTypeResolver) error {
	if len(data) <= smallProto {
		return nil
	}
	w := protoWalk{remaining: limit, resolver: r}
	w.message(data, d, 1)
	switch {
	case w.tooDeep:
		return errs.New(errs.TooLarge, "messages are nested more than %d levels deep, which is a fixed limit; "+
			"flatten the message", MaxProtoDepth).With("limit", "decoded_depth")
	case w.remaining < 0:
		return tooManyElements(limit)
	}
	return nil
}

// MaxProtoExpansion returns an upper bound on what CheckProto charges per encoded byte of a message of type d, not
// counting the messages nested in it.
func MaxProtoExpansion(d protoreflect.MessageDescriptor) int {
	if d.FullName() == anyName {
		return math.MaxInt // it can contain any type
	}
	fields := d.Fields()
	maxBytes := emptyMessageBytes(fields)
	for i := range fields.Len() {
		if e := fields.Get(i).Enum(); e != nil {
			maxBytes = max(maxBytes, longestName(e))
		}
	}
	return presentFieldBytes + maxBytes
}

const anyName = "google.protobuf.Any"

func emptyMessageBytes(fields protoreflect.FieldDescriptors) int {
	size := messageBytes
	for i := range fields.Len() {
		size += declaredFieldBytes + len(fields.Get(i).JSONName())
	}
	return size
}

type protoWalk struct {
	remaining int
	tooDeep   bool
	resolver  protoregistry.MessageTypeResolver
	enums     map[protoreflect.EnumDescriptor]int // results of longestName
}

func (w *protoWalk) enumBytes(e protoreflect.EnumDescriptor) int {
	if w.enums == nil {
		w.enums = map[protoreflect.EnumDescriptor]int{}
	}
	if w.enums[e] == 0 {
		w.enums[e] = longestName(e)
	}
	return w.enums[e]
}

func (w *protoWalk) message(data []byte, d protoreflect.MessageDescriptor, depth int) {
	if depth > MaxProtoDepth {
		w.tooDeep, w.remaining = true, -1
		return
	}
	fields := d.Fields()
	w.remaining -= emptyMessageBytes(fields)
	var first, second []byte // the type URL and the value, if this is an Any
	for len(data) > 0 && w.remaining >= 0 {
		number, wire, value, n := nextField(data)
		if n < 0 {
			return
		}
		data = data[n:]
		f := fields.ByNumber(number)
		if f == nil {
			continue // unknown fields stay encoded
		}
		w.field(f, wire, value, depth)
		switch {
		case wire != protowire.BytesType:
		case number == 1:
			first = value
		case number == 2:
			second = value
		}
	}
	if w.resolver != nil && d.FullName() == anyName {
		if t, err := w.resolver.FindMessageByURL(string(first)); err == nil {
			w.remaining -= len(second) // each level of nesting has its own copy
			w.message(second, t.Descriptor(), depth+1)
		}
	}
}

func (w *protoWalk) field(f protoreflect.FieldDescriptor, wire protowire.Type, value []byte, depth int) {
	w.remaining -= presentFieldBytes
	if wire != protowire.BytesType && wire != protowire.StartGroupType {
		if e := f.Enum(); e != nil {
			w.remaining -= w.enumBytes(e)
		}
		return
	}
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		w.message(value, f.Message(), depth+1)
	case protoreflect.StringKind, protoreflect.BytesKind:
	case protoreflect.EnumKind:
		w.remaining -= len(value) * (presentFieldBytes + w.enumBytes(f.Enum()))
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		w.remaining -= len(value) / 8 * presentFieldBytes
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		w.remaining -= len(value) / 4 * presentFieldBytes
	default: // packed varints
		w.remaining -= len(value) * presentFieldBytes
	}
}

// longestName returns the length of the longest name that ProtoJSON can print for a value of the enum.
func longestName(e protoreflect.EnumDescriptor) (n int) {
	values := e.Values()
	for i := range values.Len() {
		n = max(n, len(values.Get(i).Name()))
	}
	return n
}

// nextField returns the first field of data and its encoded length, which is negative if the field is malformed. The
// value is set for length-delimited fields and groups.
func nextField(data []byte) (number protowire.Number, wire protowire.Type, value []byte, n int) {
	number, wire, tag := protowire.ConsumeTag(data)
	if tag < 0 {
		return 0, 0, nil, tag
	}
	switch wire {
	case protowire.BytesType:
		value, n = protowire.ConsumeBytes(data[tag:])
	case protowire.StartGroupType:
		value, n = protowire.ConsumeGroup(number, data[tag:])
	default:
		n = protowire.ConsumeFieldValue(number, wire, data[tag:])
	}
	if n < 0 {
		return 0, 0, nil, n
	}
	return number, wire, value, tag + n
}
