package index

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// The first hashed byte is a domain tag, so that an event ID and a command ID with the same bytes have different
// hashes.
const (
	hashEvent   = 'e'
	hashCommand = 'c'
	hashStream  = 's'
	hashType    = 't'
	hashTag     = 'g'
)

// IDHash returns the hash of an event ID, scoped to its stream.
func IDHash(topic, key, id []byte) uint64 { return hash(hashEvent, topic, key, id) }

// CommandHash returns the hash of a command ID, scoped to its stream.
func CommandHash(topic, key, id []byte) uint64 { return hash(hashCommand, topic, key, id) }

// streamHash returns the hash that identifies a stream in active tables, Bloom filters and the head cache.
func streamHash(topic, key []byte) uint64 { return hash(hashStream, topic, key, nil) }

// termHash hashes a type or tag. It must be fast, because it runs for every event.
func termHash(kind byte, b []byte) uint64 {
	return (xxhash.Sum64(b) ^ uint64(kind)) * 0x9e3779b97f4a7c15
}

// hash hashes the parts with their lengths, so that moving a byte from one part to the next changes the result.
func hash(kind byte, a, b, c []byte) uint64 {
	var scratch [512]byte
	buf := append(scratch[:0], kind)
	buf = binary.LittleEndian.AppendUint32(buf, uint32(len(a)))
	buf = append(buf, a...)
	buf = binary.LittleEndian.AppendUint32(buf, uint32(len(b)))
	buf = append(buf, b...)
	buf = append(buf, c...)
	return xxhash.Sum64(buf)
}
