package declared

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Values of Variant.wire. Integers that differ only in their range share an encoding.
const (
	wireMessage = "message"
	wireEnum    = "enum"
	wireList    = "list"
	wireMap     = "map with keys of type " // followed by their encoding
	wireVarint  = "varint"
	wireZigzag  = "zigzag"
)

var (
	int32Bounds  = interval{new(float64(math.MinInt32)), new(float64(math.MaxInt32))}
	int64Bounds  = interval{new(float64(math.MinInt64)), new(float64(math.MaxInt64))}
	uint32Bounds = interval{new(0.0), new(float64(math.MaxUint32))}
	uint64Bounds = interval{new(0.0), new(float64(math.MaxUint64))}
)

var scalars = map[protoreflect.Kind]*Variant{
	protoreflect.BoolKind:     {Class: Boolean, wire: "bool"},
	protoreflect.StringKind:   {Class: String, wire: "string"},
	protoreflect.BytesKind:    {Class: String, Format: "byte", wire: "bytes"},
	protoreflect.FloatKind:    {Class: Number, wire: "float"},
	protoreflect.DoubleKind:   {Class: Number, wire: "double"},
	protoreflect.Int32Kind:    {Class: Integer, bounds: int32Bounds, wire: wireVarint},
	protoreflect.Uint32Kind:   {Class: Integer, bounds: uint32Bounds, wire: wireVarint},
	protoreflect.Sint32Kind:   {Class: Integer, bounds: int32Bounds, wire: wireZigzag},
	protoreflect.Fixed32Kind:  {Class: Integer, bounds: uint32Bounds, wire: "fixed32"},
	protoreflect.Sfixed32Kind: {Class: Integer, bounds: int32Bounds, wire: "sfixed32"},
	protoreflect.Int64Kind:    {Class: Integer, Format: Int64, bounds: int64Bounds, wire: wireVarint},
	protoreflect.Uint64Kind:   {Class: Integer, Format: Uint64, bounds: uint64Bounds, wire: wireVarint},
	protoreflect.Sint64Kind:   {Class: Integer, Format: Int64, bounds: int64Bounds, wire: wireZigzag},
	protoreflect.Fixed64Kind:  {Class: Integer, Format: Uint64, bounds: uint64Bounds, wire: "fixed64"},
	protoreflect.Sfixed64Kind: {Class: Integer, Format: Int64, bounds: int64Bounds, wire: "sfixed64"},
}

// wrappers has the kind of the value in each wrapper message.
var wrappers = map[protoreflect.FullName]protoreflect.Kind{
	"google.protobuf.BoolValue":   protoreflect.BoolKind,
	"google.protobuf.StringValue": protoreflect.StringKind,
	"google.protobuf.BytesValue":  protoreflect.BytesKind,
	"google.protobuf.FloatValue":  protoreflect.FloatKind,
	"google.protobuf.DoubleValue": protoreflect.DoubleKind,
	"google.protobuf.Int32Value":  protoreflect.Int32Kind,
	"google.protobuf.UInt32Value": protoreflect.Uint32Kind,
	"google.protobuf.Int64Value":  protoreflect.Int64Kind,
	"google.protobuf.UInt64Value": protoreflect.Uint64Kind,
}

// wellKnown has the other messages and enums that have their own JSON form.
var wellKnown = map[protoreflect.FullName]*Variant{
	"google.protobuf.Timestamp": {Class: String, Format: DateTime, wire: "Timestamp"},
	"google.protobuf.Duration":  {Class: String, Format: "duration", wire: "Duration"},
	"google.protobuf.FieldMask": {Class: String, wire: "FieldMask"},
	"google.protobuf.Struct":    {Class: Object, Values: opaque, wire: "Struct"},
	"google.protobuf.Any":       {Class: Object, Values: opaque, wire: "Any"},
	"google.protobuf.ListValue": {Class: Array, Items: opaque, wire: "ListValue"},
	"google.protobuf.NullValue": {Class: Null, wire: "NullValue"},
	"google.protobuf.Value":     {},
}

// FromMessage returns the type of a Protobuf message as expressions see it: fields have their JSON names, and 64-bit
// integers are numbers.
func FromMessage(m protoreflect.MessageDescriptor) *Type { return typeOf(converter{}.message(m)) }

// IsMessage reports whether the type is that of a Protobuf message, or of a part of one.
func (t *Type) IsMessage() bool { return t.only().wire != "" }

// converter holds the messages and enums that have been converted.
type converter map[protoreflect.FullName]*Variant

func (c converter) known(name protoreflect.FullName) *Variant {
	if kind, isWrapper := wrappers[name]; isWrapper {
		v := *scalars[kind]
		v.wire = string(name.Name())
		return &v
	}
	if v := wellKnown[name]; v != nil {
		return v
	}
	return c[name]
}

func (c converter) message(m protoreflect.MessageDescriptor) *Variant {
	if v := c.known(m.FullName()); v != nil {
		return v
	}
	v := &Variant{Class: Object, wire: wireMessage, numbers: map[int32]int{}, aliases: map[string]string{}}
	c[m.FullName()] = v
	if m.ExtensionRanges().Len() > 0 || m.IsPlaceholder() {
		v.Values = opaque
	}
	var fields []protoreflect.FieldDescriptor
	for i := range m.Fields().Len() {
		fields = append(fields, m.Fields().Get(i))
	}
	slices.SortStableFunc(fields, func(a, b protoreflect.FieldDescriptor) int {
		return strings.Compare(a.JSONName(), b.JSONName())
	})
	oneofs := lowestNumbers(fields)
	for i, f := range fields {
		v.Fields = append(v.Fields, Field{
			Name: f.JSONName(), Type: typeOf(c.field(f)), Required: f.Cardinality() == protoreflect.Required,
			oneof: oneofs[f.ContainingOneof()], omitsDefault: !f.HasPresence(),
		})
		v.numbers[int32(f.Number())] = i
		if f.TextName() != f.JSONName() {
			v.aliases[f.TextName()] = f.JSONName()
		}
	}
	return v
}

// lowestNumbers returns the lowest field number of each declared oneof, which identifies it regardless of its name.
func lowestNumbers(fields []protoreflect.FieldDescriptor) map[protoreflect.OneofDescriptor]int32 {
	lowest := map[protoreflect.OneofDescriptor]int32{}
	for _, f := range fields {
		oneof, number := f.ContainingOneof(), int32(f.Number())
		if oneof != nil && !oneof.IsSynthetic() {
			lowest[oneof] = min(cmp.Or(lowest[oneof], number), number)
		}
	}
	return lowest
}

func (c converter) field(f protoreflect.FieldDescriptor) *Variant {
	switch {
	case f.IsMap():
		return &Variant{Class: Object, Values: typeOf(c.single(f.MapValue())), wire: wireMap + c.single(f.MapKey()).wire}
	case f.IsList():
		return &Variant{Class: Array, Items: typeOf(c.single(f)), wire: wireList}
	}
	return c.single(f)
}

// single returns the variant of one value of a field.
func (c converter) single(f protoreflect.FieldDescriptor) *Variant {
	switch {
	case f.Message() != nil:
		return c.message(f.Message())
	case f.Enum() != nil:
		return c.enum(f.Enum())
	}
	return scalars[f.Kind()]
}

func (c converter) enum(e protoreflect.EnumDescriptor) *Variant {
	if v := c.known(e.FullName()); v != nil {
		return v
	}
	v := &Variant{Class: String, wire: wireEnum, numbers: map[int32]int{}}
	c[e.FullName()] = v
	values := e.Values()
	for i := range values.Len() {
		v.Enum = append(v.Enum, strconv.Quote(string(values.Get(i).Name())))
	}
	slices.Sort(v.Enum)
	for i := range values.Len() {
		number := values.Get(i).Number()
		written := strconv.Quote(string(values.ByNumber(number).Name())) // the first of several aliases
		v.numbers[int32(number)], _ = slices.BinarySearch(v.Enum, written)
	}
	return v
}
