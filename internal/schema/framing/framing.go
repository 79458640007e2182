// Package framing reads and writes Confluent's wire format, in which schema registry clients frame Kafka records.
//
// A framed value is a zero byte, a big-endian 32-bit schema ID, and the payload. A Protobuf payload starts with a list
// of indexes, which is the path to the message's type within its .proto file.
package framing

import (
	"encoding/binary"
	"math"
)

const prefixBytes = 5

// Split returns the schema ID and the payload of a framed value. ok is false if the value is not framed. Registries
// assign only positive IDs.
func Split(value []byte) (id int32, payload []byte, ok bool) {
	if len(value) < prefixBytes || value[0] != 0 {
		return 0, nil, false
	}
	id = int32(binary.BigEndian.Uint32(value[1:]))
	return id, value[prefixBytes:], id > 0
}

// AppendPrefix appends the bytes that precede a payload.
func AppendPrefix(dst []byte, id int32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, 0), uint32(id))
}

// maxIndexes limits the nesting of the message type.
const maxIndexes = 100

// SplitIndexes returns the message indexes at the start of a Protobuf payload, and the encoded message after them. The
// list is never empty. ok is false if it is malformed.
func SplitIndexes(payload []byte) (indexes []int, message []byte, ok bool) {
	count, n := binary.Varint(payload)
	if n <= 0 || count < 0 || count > maxIndexes {
		return nil, nil, false
	}
	if payload = payload[n:]; count == 0 { // short for the first message
		return []int{0}, payload, true
	}
	for range count {
		index, n := binary.Varint(payload)
		if n <= 0 || index < 0 || index > math.MaxInt32 {
			return nil, nil, false
		}
		indexes, payload = append(indexes, int(index)), payload[n:]
	}
	return indexes, payload, true
}

// AppendIndexes is the inverse of SplitIndexes.
func AppendIndexes(dst []byte, indexes []int) []byte {
	if len(indexes) == 1 && indexes[0] == 0 {
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, index := range indexes {
		dst = binary.AppendVarint(dst, int64(index))
	}
	return dst
}
