package seglog

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// RecordHeader is the number of bytes before a record's payload: length u32, checksum u32, kind u8.
const RecordHeader = 9

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// mix hashes two numbers so that each bit of the result depends on all input bits. It derives the seeds of all
// checksums and is therefore part of the format.
func mix(a, b uint64) uint64 {
	x := a*0x9e3779b97f4a7c15 + b
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// recordSeed binds the records of an entry to its shard and index, so that the same bytes at another index read as
// corrupt.
func recordSeed(shard, index uint64) uint64 { return mix(mix(0x7265636f72640000, shard), index) }

// recordSum returns the checksum of a record. seed is the result of recordSeed for its entry.
func recordSum(seed uint64, kindAndPayload []byte) uint32 {
	return crc32.Update(uint32(mix(seed, uint64(len(kindAndPayload)))), castagnoli, kindAndPayload)
}

// AppendRecord appends one record to dst, with the checksum for the entry at index.
func AppendRecord(dst []byte, shard, index uint64, kind byte, payload []byte) []byte {
	start := len(dst)
	dst = append(BeginRecord(dst, kind), payload...)
	EndRecord(dst, start, shard, index)
	return dst
}

// BeginRecord appends space for a record header. The caller saves len(dst) beforehand as the record's start, appends
// the payload and calls EndRecord.
func BeginRecord(dst []byte, kind byte) []byte {
	return append(dst, 0, 0, 0, 0, 0, 0, 0, 0, kind)
}

// EndRecord fills in the length and checksum of the record that spans from start to the end of dst.
func EndRecord(dst []byte, start int, shard, index uint64) {
	rec := dst[start:]
	le.PutUint32(rec, uint32(len(rec)-RecordHeader))
	le.PutUint32(rec[4:], recordSum(recordSeed(shard, index), rec[8:]))
}

// RollFlag is a flag in the kind of an entry's second record. It makes the entry end its segment regardless of the
// segment's size.
const RollFlag = 0x40

// endsSegment reports whether an entry with this data ends its segment.
func endsSegment(data []byte) bool {
	at := recordLength(data)
	return at > 0 && at+RecordHeader <= int64(len(data)) && data[at+8]&RollFlag != 0
}

// Records iterates over the records in an entry's data. It checks only the framing; see VerifyRecords.
type Records struct {
	data      []byte
	off, next int
	err       error
}

// WalkRecords returns an iterator that is positioned before the first record of data.
func WalkRecords(data []byte) Records { return Records{data: data} }

// Next advances to the next record. It returns false at the end or if the framing is invalid (see Err).
func (r *Records) Next() bool {
	if r.err != nil || r.next == len(r.data) {
		return false
	}
	rest := r.data[r.next:]
	if len(rest) < RecordHeader || uint64(len(rest)) < RecordHeader+uint64(le.Uint32(rest)) {
		r.err = errs.New(errs.Corrupt, "seglog: the record at byte %d does not fit in its entry of %d bytes", r.next, len(r.data))
		return false
	}
	r.off = r.next
	r.next += RecordHeader + int(le.Uint32(rest))
	return true
}

// Kind returns the kind of the current record.
func (r *Records) Kind() byte { return r.data[r.off+8] }

// Payload returns the payload of the current record. It aliases the data.
func (r *Records) Payload() []byte { return r.data[r.off+RecordHeader : r.next : r.next] }

// Off returns the offset of the current record's header in the data.
func (r *Records) Off() uint32 { return uint32(r.off) }

// Err returns errs.Corrupt if the framing is invalid.
func (r *Records) Err() error { return r.err }

// header returns the header bytes of the current record.
func (r *Records) header() []byte { return r.data[r.off : r.off+RecordHeader] }

// intact reports whether the current record's checksum is valid for this seed; see recordSeed.
func (r *Records) intact(seed uint64) bool {
	return le.Uint32(r.data[r.off+4:]) == recordSum(seed, r.data[r.off+8:r.next])
}

// VerifyRecords checks the framing and checksum of every record in an entry's data. It returns errs.Corrupt on failure.
func VerifyRecords(data []byte, shard, index uint64) error {
	_, err := verifyRecords(data, shard, index)
	return err
}

// verifyRecords also returns the digest of the record headers, which the entry header stores.
func verifyRecords(data []byte, shard, index uint64) (digest uint32, err error) {
	seed := recordSeed(shard, index)
	w := WalkRecords(data)
	for w.Next() {
		if !w.intact(seed) {
			return 0, errs.New(errs.Corrupt, "seglog: record checksum mismatch at byte %d of entry %d", w.off, index)
		}
		digest = crc32.Update(digest, castagnoli, w.header())
	}
	return digest, w.err
}

// digestRecords returns the digest of the record headers. It checks the framing but not the payloads.
func digestRecords(data []byte) (digest uint32, err error) {
	w := WalkRecords(data)
	for w.Next() {
		digest = crc32.Update(digest, castagnoli, w.header())
	}
	return digest, w.err
}
