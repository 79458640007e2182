package seglog

import (
	"hash/crc32"
)

// Version is the format version of newly written segments.
const Version = 1

// compactedVersion is the format version of compacted segments, so that releases that know only version 1 reject them
// with a clear error.
const compactedVersion = 2

// sparseVersion is the format version of compacted segments with a sparse footer, so that releases that know only
// versions 1 and 2 reject them with a clear error.
const sparseVersion = 3

// packedVersion is the format version of packed files, which contain a compressed segment of an earlier version.
const packedVersion = 4

const (
	pageBytes    = 4096 // size of the header page; files grow by whole pages
	sectorBytes  = 512  // the header and the seal each fit in one sector, so they are written atomically
	sealOffset   = sectorBytes
	sealBytes    = 64
	segmentMagic = "GESTASEG"
	sealMagic    = "GESTAFIN"
)

// header is the start of a segment file. It is written once, before the file is renamed into place.
type header struct {
	version      uint32
	shard        uint64
	first        uint64 // index of the first entry
	salt         uint64 // random; seeds the checksums of the batch headers
	segmentBytes int64
	maxBatch     uint32 // maximum entries per batch
	generation   uint64 // compaction generation; 0 if never compacted
	size         int64  // file size at the rename
	durableEnd   int64  // end of the durable data at the rename; corruption before it is not a torn write
	prevFirst    uint64 // first index of the previous segment; 0 if none
	prevEnd      int64  // end of the previous segment's batches
	prevTerm     uint64 // term of the entry before first
	logFirst     uint64 // first index of the log when the file was created
	maxLostIndex uint64 // the log's lost index when the file was created; see Recovery.MaxLostIndex
}

// encode returns the header as one sector, including its checksum.
func (h *header) encode() []byte {
	b := make([]byte, sectorBytes)
	copy(b, segmentMagic)
	le.PutUint32(b[8:], h.version)
	for i, v := range []uint64{
		h.shard, h.first, h.salt, uint64(h.segmentBytes), uint64(h.maxBatch), h.generation, uint64(h.size), uint64(h.durableEnd),
		h.prevFirst, uint64(h.prevEnd), h.prevTerm, h.logFirst, h.maxLostIndex,
	} {
		le.PutUint64(b[16+8*i:], v)
	}
	le.PutUint32(b[12:], headerSum(b))
	return b
}

// headerSum returns the header checksum. Its location is the same in every version, so that a corrupt version number is
// not mistaken for a newer format.
func headerSum(b []byte) uint32 {
	sum := crc32.Update(0x67657374, castagnoli, b[:12])
	return crc32.Update(sum, castagnoli, b[16:sectorBytes])
}

// decodeHeader decodes a header and reports whether it is intact. For an intact header of a newer format, only the
// version is set.
func decodeHeader(b []byte) (h header, ok bool) {
	if len(b) < sectorBytes || string(b[:8]) != segmentMagic || le.Uint32(b[12:]) != headerSum(b[:sectorBytes]) {
		return h, false
	}
	h.version = le.Uint32(b[8:])
	if h.version == 0 || h.version > sparseVersion {
		return h, h.version > sparseVersion
	}
	v := func(i int) uint64 { return le.Uint64(b[16+8*i:]) }
	h = header{
		version: h.version, shard: v(0), first: v(1), salt: v(2), segmentBytes: int64(v(3)), maxBatch: uint32(v(4)),
		generation: v(5), size: int64(v(6)), durableEnd: int64(v(7)), prevFirst: v(8), prevEnd: int64(v(9)), prevTerm: v(10),
		logFirst: v(11), maxLostIndex: v(12),
	}
	return h, isZero(b[16+8*13:sectorBytes]) && (h.version == Version) == (h.generation == 0)
}

// seal is the record in the header page that marks a segment as sealed. It is written once the footer is durable and
// the file is truncated after it.
type seal struct {
	footer int64 // offset of the footer, which is the end of the batches
	size   int64 // file size
	sum    uint32
}

// encode returns the stored form of the seal for the segment with header h.
func (s seal) encode(h *header) []byte {
	b := make([]byte, sealBytes)
	copy(b, sealMagic)
	le.PutUint64(b[16:], uint64(s.footer))
	le.PutUint64(b[24:], uint64(s.size))
	le.PutUint32(b[32:], s.sum)
	le.PutUint32(b[12:], sealSum(b, h))
	return b
}

// sealSum returns the checksum of the encoded seal b, seeded so that it verifies only in the file with header h.
func sealSum(b []byte, h *header) uint32 {
	sum := crc32.Update(uint32(mix(mix(h.shard, h.first), h.salt)), castagnoli, b[:12])
	return crc32.Update(sum, castagnoli, b[16:sealBytes])
}

// decodeSeal decodes the seal area of the header page, which is all zero (not sealed), a seal, or corrupt (not ok).
func decodeSeal(b []byte, h *header) (s seal, sealed, ok bool) {
	if isZero(b) {
		return s, false, true
	}
	if string(b[:8]) != sealMagic || le.Uint32(b[12:]) != sealSum(b, h) {
		return s, false, false
	}
	s = seal{footer: int64(le.Uint64(b[16:])), size: int64(le.Uint64(b[24:])), sum: le.Uint32(b[32:])}
	return s, true, s.footer >= pageBytes && s.size > s.footer
}
