package declared

import (
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// mapValueNumber is the number of the value in an entry of a map.
const mapValueNumber = 2

// CheckProtobuf is like Check, for a binary message. It finds unknown fields and enum values, integers that are out of
// range, and values of another wire type. Any data fits a type that is not a message.
func (t *Type) CheckProtobuf(data []byte) Fit {
	if v := t.only(); v.wire == wireMessage {
		return v.checkMessage(data, 0)
	}
	return Fits
}

// only returns the single variant that a Protobuf type has.
func (t *Type) only() *Variant {
	if variants := t.variants(); len(variants) == 1 {
		return variants[0]
	}
	return opaque.Variants[0]
}

// checkMessage checks a message, or an entry of a map.
func (v *Variant) checkMessage(data []byte, depth int) (fit Fit) {
	for len(data) > 0 && fit != Rejects {
		number, wireType, length := protowire.ConsumeField(data)
		if length < 0 {
			return Rejects
		}
		_, _, tagLength := protowire.ConsumeTag(data)
		value := data[tagLength:length]
		switch at, listed := v.numbers[int32(number)]; {
		case listed && v.wire == wireMessage:
			fit = max(fit, v.Fields[at].Type.only().checkField(wireType, value, depth+1))
		case v.Values == nil:
			fit = max(fit, Drops)
		case number == mapValueNumber:
			fit = max(fit, v.Values.only().checkField(wireType, value, depth+1))
		}
		data = data[length:]
	}
	return fit
}

// checkField checks one occurrence of a field, without its tag.
func (v *Variant) checkField(wireType protowire.Type, value []byte, depth int) Fit {
	switch {
	case v.Class == Opaque, depth > maxNesting, wireType == protowire.StartGroupType:
		return Fits
	case v.wire == wireList:
		return v.Items.only().checkElements(wireType, value, depth+1)
	case wireType != v.wireType():
		return Rejects
	case v.wire == wireMessage, strings.HasPrefix(v.wire, wireMap):
		content, _ := protowire.ConsumeBytes(value)
		return v.checkMessage(content, depth)
	case wireType == protowire.VarintType && !v.acceptsVarint(value):
		return Rejects
	}
	return Fits
}

// checkElements checks one occurrence of a repeated field, which may be packed.
func (v *Variant) checkElements(wireType protowire.Type, value []byte, depth int) Fit {
	if wireType != protowire.BytesType || v.wireType() == protowire.BytesType {
		return v.checkField(wireType, value, depth)
	}
	packed, _ := protowire.ConsumeBytes(value)
	for len(packed) > 0 {
		length := protowire.ConsumeFieldValue(0, v.wireType(), packed)
		if length < 0 || v.checkField(v.wireType(), packed[:length], depth) == Rejects {
			return Rejects
		}
		packed = packed[length:]
	}
	return Fits
}

func (v *Variant) acceptsVarint(value []byte) bool {
	n, _ := protowire.ConsumeVarint(value)
	switch {
	case v.wire == wireEnum:
		_, known := v.numbers[int32(n)]
		return known
	case v.wire == wireZigzag:
		return v.bounds.contains(float64(protowire.DecodeZigZag(n)))
	}
	return v.Format == Uint64 || v.bounds.contains(float64(int64(n)))
}

func (v *Variant) wireType() protowire.Type {
	switch v.wire {
	case wireVarint, wireZigzag, wireEnum, "bool", "NullValue":
		return protowire.VarintType
	case "fixed32", "sfixed32", "float":
		return protowire.Fixed32Type
	case "fixed64", "sfixed64", "double":
		return protowire.Fixed64Type
	}
	return protowire.BytesType
}
