package index

import (
	"encoding/binary"
	"errors"
	"math/bits"
)

// errMalformed means that a value is truncated or contains an impossible number. Pebble checksums all values, so the
// cause is a bug or corruption that the checksum missed. Either way the index must be rebuilt.
var errMalformed = errors.New("malformed index value")

// decoder decodes the fields of a value. After the first failure, all reads return zero.
type decoder struct {
	b         []byte
	malformed bool
}

// uvarint decodes an unsigned varint.
func (in *decoder) uvarint() uint64 {
	if len(in.b) > 0 && in.b[0] < 0x80 {
		v := in.b[0]
		in.b = in.b[1:]
		return uint64(v)
	}
	v, n := binary.Uvarint(in.b)
	if n <= 0 {
		in.fail()
		return 0
	}
	in.b = in.b[n:]
	return v
}

// bytes returns the next n bytes, which alias the value.
func (in *decoder) bytes(n uint64) []byte {
	if n > uint64(len(in.b)) {
		in.fail()
		return nil
	}
	b := in.b[:n:n]
	in.b = in.b[n:]
	return b
}

// byte decodes one byte.
func (in *decoder) byte() byte {
	if b := in.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

// uint64 decodes a big-endian 64-bit number.
func (in *decoder) uint64() uint64 {
	if b := in.bytes(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// fail marks the value as malformed and discards the rest of it.
func (in *decoder) fail() { in.malformed, in.b = true, nil }

// err returns errMalformed if any read has failed.
func (in *decoder) err() error {
	if in.malformed {
		return errMalformed
	}
	return nil
}

// appendColumn encodes numbers with frame-of-reference encoding: a width byte (0 if all are equal), the minimum, and
// each number's difference from the minimum in that width. The fixed width allows decoding without branches.
func appendColumn(dst []byte, values []uint64) []byte {
	lowest, highest := ^uint64(0), uint64(0)
	for _, v := range values {
		lowest, highest = min(lowest, v), max(highest, v)
	}
	width := 0
	if highest > lowest {
		width = (bits.Len64(highest-lowest) + 7) / 8
	}
	dst = binary.AppendUvarint(append(dst, byte(width)), lowest)
	for _, v := range values {
		var b [8]byte
		binary.LittleEndian.PutUint64(b[:], v-lowest)
		dst = append(dst, b[:width]...)
	}
	return dst
}

// column decodes len(dst) numbers into dst.
func (in *decoder) column(dst []uint64) {
	width, lowest := uint64(in.byte()), in.uvarint()
	b := in.bytes(width * uint64(len(dst)))
	if in.malformed || width > 8 {
		in.fail()
		return
	}
	switch width {
	case 0:
		for i := range dst {
			dst[i] = lowest
		}
	case 1:
		for i, v := range b {
			dst[i] = lowest + uint64(v)
		}
	case 2:
		for i := range dst {
			dst[i] = lowest + uint64(binary.LittleEndian.Uint16(b[2*i:]))
		}
	default:
		for i := range dst {
			var v [8]byte
			copy(v[:], b[uint64(i)*width:uint64(i+1)*width])
			dst[i] = lowest + binary.LittleEndian.Uint64(v[:])
		}
	}
}
