package wire

import "google.golang.org/protobuf/encoding/protowire"

// The wire types of the fields of Gesta's messages.
const (
	Varint  = protowire.VarintType
	Fixed64 = protowire.Fixed64Type
	Bytes   = protowire.BytesType
)

// Field is one raw field of a message, for decoders that need the location of each field. It can be reused for
// consecutive fields.
type Field struct {
	Number protowire.Number
	Type   protowire.Type
	Value  uint64 // set for type Varint
	Bytes  []byte // set for type Bytes
}

// Is reports whether the field has this number and wire type.
func (f *Field) Is(number protowire.Number, typ protowire.Type) bool {
	return f.Number == number && f.Type == typ
}

// Next decodes the first field of b and returns the remaining bytes. ok is false if the field is malformed.
func (f *Field) Next(b []byte) (rest []byte, ok bool) {
	// fast path: one-byte tag, length-delimited
	if len(b) > 1 && b[0] >= 1<<3 && b[0] < 0x80 && b[0]&7 == uint8(Bytes) {
		f.Number, f.Type = protowire.Number(b[0]>>3), Bytes
		if n := int(b[1]); n < 0x80 && n <= len(b)-2 {
			f.Bytes = b[2 : 2+n]
			return b[2+n:], true
		}
		b = b[1:]
	} else {
		var n int
		if f.Number, f.Type, n = protowire.ConsumeTag(b); n < 0 || f.Number > protowire.MaxValidNumber {
			return nil, false
		}
		b = b[n:]
	}
	return f.take(b)
}

// take decodes the value that follows the tag.
func (f *Field) take(b []byte) (rest []byte, ok bool) {
	var n int
	switch f.Type {
	case Varint:
		f.Value, n = protowire.ConsumeVarint(b)
	case Bytes:
		f.Bytes, n = protowire.ConsumeBytes(b)
	default:
		n = protowire.ConsumeFieldValue(f.Number, f.Type, b)
	}
	if n < 0 {
		return nil, false
	}
	return b[n:], true
}
