package eventwire

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// field decodes the field that starts at b[i], which must exist. next is the index after the field, or -1 if it is
// malformed. v is the value of a varint or fixed64 field, or the length of a length-delimited one; see content.
//
// Decoders make one call per field, because calls dominate the cost of decoding a small event.
func field(b []byte, i int) (tag, v uint64, next int) {
	if tag, next = uint64(b[i]), i+1; tag < 1<<3 || tag >= 0x80 {
		tag, next = longVarint(b, i)
		if number := tag >> 3; next < 0 || number < uint64(protowire.MinValidNumber) || number > uint64(protowire.MaxValidNumber) {
			return 0, 0, -1
		}
	}
	switch typ := protowire.Type(tag & 7); typ {
	case protowire.VarintType, protowire.BytesType:
		if next < len(b) && b[next] < 0x80 {
			v, next = uint64(b[next]), next+1
		} else if v, next = longVarint(b, next); next < 0 {
			return 0, 0, -1
		}
		if typ == protowire.VarintType {
			return tag, v, next
		}
		if v <= uint64(len(b)-next) {
			return tag, v, next + int(v)
		}
	case protowire.Fixed64Type:
		if len(b)-next >= 8 {
			return tag, binary.LittleEndian.Uint64(b[next:]), next + 8
		}
	default: // no known field has such a type
		if n := protowire.ConsumeFieldValue(protowire.Number(tag>>3), typ, b[next:]); n >= 0 {
			return tag, 0, next + n
		}
	}
	return 0, 0, -1
}

// content returns the bytes of a length-delimited field, given the results of field.
func content(b []byte, length uint64, next int) []byte { return b[next-int(length) : next : next] }

// longVarint decodes the varint at b[i:]. next is the index after it, or -1 if it is truncated or too long.
func longVarint(b []byte, i int) (v uint64, next int) {
	for shift := uint(0); shift < 64 && i < len(b); shift += 7 {
		c := b[i]
		i++
		if v |= uint64(c&0x7f) << shift; c < 0x80 {
			if shift == 63 && c > 1 {
				break
			}
			return v, i
		}
	}
	return 0, -1
}

func malformed(what string, at int) error {
	return fmt.Errorf("%w: %s at byte %d", ErrMalformed, what, at)
}
