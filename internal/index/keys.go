package index

import "encoding/binary"

// The kinds of key in a segment's table. New kinds may be added, but the meaning of a kind never changes.
const (
	kindSummary = 0x01 // the segment summary; exactly one key
	kindTopic   = 0x10 // topic → its number and counts
	kindTerm    = 0x18 // last hash of a block → block of types and tags
	kindStream  = 0x20 // last stream of a block → block of streams
	kindState   = 0x28 // stream, revision → location of the snapshot
	kindPosting = 0x30 // stream number, first revision → postings of a long stream
	kindRun     = 0x40 // number of a topic or term, first offset → runs of offsets
	kindOffset  = 0x50 // first offset → record locations
	kindID      = 0x60 // hash bucket → IDs
	kindFilter  = 0x70 // piece number → part of the Bloom filter over streams
	kindEnd     = 0xff
)

// keyPrefixLen is the length of the segment and kind at the start of every key. Because of this prefix the tables of
// two segments never overlap, so Pebble never needs to compact them, and dropping or replacing a segment affects one
// file.
const keyPrefixLen = 9

// appendKey appends the prefix of all keys of one kind in a segment.
func appendKey(dst []byte, segment uint64, kind byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, segment), kind)
}

// appendStreamKey appends a key that sorts streams by topic length, topic and key.
func appendStreamKey(dst []byte, segment uint64, topic, key []byte) []byte {
	dst = append(appendKey(dst, segment, kindStream), byte(len(topic)))
	return append(append(dst, topic...), key...)
}

// appendTopicKey appends the key of a topic's entry.
func appendTopicKey(dst []byte, segment uint64, topic []byte) []byte {
	return append(appendKey(dst, segment, kindTopic), topic...)
}

// appendNumbered appends the key of a piece of a numbered list of postings or runs. at is the first revision or offset
// in the piece.
func appendNumbered(dst []byte, segment uint64, kind byte, number uint32, at uint64) []byte {
	dst = binary.BigEndian.AppendUint32(appendKey(dst, segment, kind), number)
	return binary.BigEndian.AppendUint64(dst, at)
}

// appendOffsetKey appends the key of the record locations that start at offset.
func appendOffsetKey(dst []byte, segment, offset uint64) []byte {
	return binary.BigEndian.AppendUint64(appendKey(dst, segment, kindOffset), offset)
}

// appendShort appends a key that ends in a 16-bit number: an ID bucket or a piece of the Bloom filter.
func appendShort(dst []byte, segment uint64, kind byte, n uint16) []byte {
	return binary.BigEndian.AppendUint16(appendKey(dst, segment, kind), n)
}

// keySuffix returns the number at the end of a key.
func keySuffix(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// keySegment returns the segment at the start of a key.
func keySegment(key []byte) uint64 { return binary.BigEndian.Uint64(key) }
