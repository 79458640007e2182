package index

import (
	"encoding/binary"
	"math/bits"
)

const (
	// idsPerKey is the approximate number of IDs in a bucket, which is one key. The high hash bits select the bucket.
	idsPerKey = 96
	// fingerprintBytes is the size of an ID's fingerprint: the hash bits that follow the bucket bits. Together they
	// have at least 36 bits, and 43 in a segment of typical size.
	fingerprintBytes = 4
	// minBucketBits ensures that a table stores at least as many hash bits as the ID window needs.
	minBucketBits = windowBits + 24 - 8*fingerprintBytes
)

// bucketBits returns the number of high hash bits that select the bucket in a segment with n IDs.
func bucketBits(n int) uint8 { return uint8(min(max(bits.Len(uint(n/idsPerKey)), minBucketBits), 16)) }

// widthOf returns the number of bytes needed for values up to highest.
func widthOf(highest uint64) uint8 { return uint8(max(1, (bits.Len64(highest)+7)/8)) }

// bucketOf returns the bucket of an ID hash, which is its highest bucketBits bits.
func bucketOf(hash uint64, bucketBits uint8) uint16 { return uint16(hash >> (64 - bucketBits)) }

// fingerprintOf returns the fingerprint of an ID hash, which is the 32 bits after the bucket bits.
func fingerprintOf(hash uint64, bucketBits uint8) uint32 { return uint32(hash << bucketBits >> 32) }

// appendID appends one ID to a bucket: its fingerprint, and its offset relative to base in width bytes. bits is the
// number of bucket bits.
func appendID(dst []byte, e sortItem, base uint64, bits, width uint8) []byte {
	dst = binary.BigEndian.AppendUint32(dst, fingerprintOf(e.key, bits))
	var offset [8]byte
	binary.LittleEndian.PutUint64(offset[:], e.value-base)
	return append(dst, offset[:width]...)
}

// readIDs calls f with the fingerprint and offset of each ID in a bucket, in fingerprint order.
func readIDs(value []byte, base uint64, width uint8, f func(fingerprint uint32, offset uint64)) error {
	step := fingerprintBytes + int(width)
	if len(value)%step != 0 {
		return errMalformed
	}
	for ; len(value) > 0; value = value[step:] {
		f(binary.BigEndian.Uint32(value), base+idOffset(value, width))
	}
	return nil
}

// idOffset returns the relative offset in the bucket entry at the start of entry.
func idOffset(entry []byte, width uint8) uint64 {
	var offset [8]byte
	copy(offset[:], entry[fingerprintBytes:fingerprintBytes+int(width)])
	return binary.LittleEndian.Uint64(offset[:])
}

// findIDs appends the offsets of the bucket's IDs that have the given fingerprint.
func findIDs(dst []uint64, value []byte, base uint64, width uint8, fingerprint uint32) ([]uint64, error) {
	step := fingerprintBytes + int(width)
	if len(value)%step != 0 {
		return dst, errMalformed
	}
	for ; len(value) > 0; value = value[step:] {
		if p := binary.BigEndian.Uint32(value); p == fingerprint {
			dst = append(dst, base+idOffset(value, width))
		} else if p > fingerprint {
			break
		}
	}
	return dst, nil
}
