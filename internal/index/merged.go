package index

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// mergedTable summarizes the streams of adjacent ingested segments: each stream's head and the segments that contain
// it. A lookup therefore checks only a few tables, regardless of the number of segments and of the cache state. A
// merged table is immutable. Tag tables (tagtables.go) and posting tables (postingtables.go) are merged tables with
// other entries. DESIGN.md describes the formats.
type mergedTable struct {
	path string
	file vfs.File
	size int64
	mergedFooter
	data    []byte // the memory-mapped file; nil if it cannot be mapped
	buffers sync.Pool
}

// streamID identifies a stream in a merged table in place of its topic and key. It is 128 bits of SHA-256, so that even
// an attacker cannot construct a collision.
type streamID struct{ hi, lo uint64 }

// streamIDOf returns the streamID of a stream.
func streamIDOf(topic, key []byte) streamID {
	var buf [512]byte
	sum := sha256.Sum256(append(append(append(buf[:0], byte(len(topic))), topic...), key...))
	return streamID{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}
}

// less reports whether id sorts before o.
func (id streamID) less(o streamID) bool { return id.hi < o.hi || id.hi == o.hi && id.lo < o.lo }

// mergedStream is a merged table's entry for a stream.
type mergedStream struct {
	id     streamID
	head   Head     // revision 0 if it has no events in these segments
	states bool     // it has snapshots in these segments
	in     []uint32 // segments with its events or snapshots, ascending, relative to the table's first

	// offsets lists the events of a tag table's term as uvarints: for each segment, all of them or none. An entry with
	// offsets has no head, and stores their length in place of the head's offset.
	offsets []byte

	// An entry of a posting table has only an ID and a list. Set isList before decoding one.
	isList bool
	list   []byte // see appendListed
}

// append appends the encoded entry: the ID, the length of the rest, the head, and the delta-encoded segments.
func (h *mergedStream) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, h.id.hi), h.id.lo)
	if h.isList {
		return append(binary.AppendUvarint(dst, uint64(len(h.list))), h.list...)
	}
	var buf [64 + maxOffsetsBytes]byte
	states := uint64(0)
	if h.states {
		states = 1
	}
	body := binary.AppendUvarint(buf[:0], h.head.Revision<<1|states)
	if h.head.Revision > 0 {
		body = binary.AppendUvarint(body, h.head.Offset)
	} else {
		body = append(binary.AppendUvarint(body, uint64(len(h.offsets))), h.offsets...)
	}
	next := uint32(0)
	for _, i := range h.in {
		body = binary.AppendUvarint(body, uint64(i-next))
		next = i + 1
	}
	return append(binary.AppendUvarint(dst, uint64(len(body))), body...)
}

// idBytes is the encoded size of a streamID.
const idBytes = 16

// readID decodes the streamID at the start of b.
func readID(b []byte) streamID {
	return streamID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

// decode decodes the part of an entry that follows the ID and the length.
func (h *mergedStream) decode(body []byte) error {
	if h.isList {
		h.list = append(h.list[:0], body...)
		return nil
	}
	in := decoder{b: body}
	tag := in.uvarint()
	h.head, h.states = Head{Revision: tag >> 1}, tag&1 != 0
	h.offsets = h.offsets[:0]
	if h.head.Revision > 0 {
		h.head.Offset = in.uvarint()
	} else {
		h.offsets = append(h.offsets, in.bytes(in.uvarint())...)
	}
	h.in = slices.Grow(h.in[:0], len(in.b))
	for next := uint32(0); len(in.b) > 0; next++ {
		next += uint32(in.uvarint())
		h.in = append(h.in, next)
	}
	return in.err()
}

// A line is the cache-line-sized record that a lookup reads first. It holds the location of one bucket and a Bloom
// filter over the bucket's streams. The high bits of the stream ID select the line.
const (
	lineBytes   = 64
	lineStreams = 38 // average streams per line
	lineFilter  = 12 // offset of the filter, which extends to the checksum; 10 bits per stream
	lineSum     = lineBytes - 4
	lineBits    = (lineSum - lineFilter) * 8
	lineProbes  = 6
	// bucketAt is the number of bits in a line's first word that hold the bucket's offset. The others hold its length.
	bucketAt = 40
)

// castagnoli is the CRC-32C table for merged tables and the summary file.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// lineOf returns the number of a stream's line in a merged table with the given number of lines.
func lineOf(id streamID, lines uint32) uint32 { return uint32((id.hi >> 32) * uint64(lines) >> 32) }

// probes calls f with each of the stream's filter bits, and reports whether f returned true for all.
func (id streamID) probes(f func(at uint64) bool) bool {
	for i := range lineProbes {
		if !f(lineFilter*8 + (id.lo>>(9*i)&511)*lineBits>>9) {
			return false
		}
	}
	return true
}

// lineHas reports whether the line's Bloom filter may contain the stream.
func lineHas(line []byte, id streamID) bool {
	return id.probes(func(at uint64) bool { return line[at/8]>>(at%8)&1 != 0 })
}

// lineIntact reports whether the line's checksum is valid.
func lineIntact(line []byte) bool {
	return crc32.Checksum(line[:lineSum], castagnoli) == binary.LittleEndian.Uint32(line[lineSum:])
}

// readBuffers holds the buffers for a lookup in a file that is not mapped.
type readBuffers struct{ line, bucket []byte }

// find looks up a stream by reading one line and, if the filter matches, its bucket. The file remains readable as long
// as the table is referenced, even after it has been replaced.
func (m *mergedTable) find(id streamID, h *mergedStream) (ok bool, err error) {
	if m.lines == 0 {
		return false, nil
	}
	r, _ := m.buffers.Get().(*readBuffers)
	if r == nil {
		r = new(readBuffers)
	}
	defer m.buffers.Put(r)
	if m.data != nil {
		defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
		defer recoverFault(&err)
	}
	line, err := m.read(m.linesAt+int64(lineOf(id, m.lines))*lineBytes, lineBytes, &r.line)
	if err != nil {
		return false, err
	}
	if !lineIntact(line) {
		return false, errMalformed
	}
	if !lineHas(line, id) {
		return false, nil
	}
	at, n := bucketIn(line)
	if at+int64(n) > m.linesAt {
		return false, errMalformed
	}
	bucket, err := m.read(at, n, &r.bucket)
	if err != nil {
		return false, err
	}
	if crc32.Checksum(bucket, castagnoli) != binary.LittleEndian.Uint32(line[8:]) {
		return false, errMalformed
	}
	return h.find(id, bucket)
}

// find looks up a stream in a bucket.
func (h *mergedStream) find(id streamID, bucket []byte) (bool, error) {
	in := decoder{b: bucket}
	for len(in.b) > idBytes {
		at := readID(in.bytes(idBytes))
		body := in.bytes(in.uvarint())
		if at == id && !in.malformed {
			h.id = id
			return true, h.decode(body)
		}
	}
	return false, in.err()
}

// read returns a part of the file. It uses buf unless the file is mapped.
func (m *mergedTable) read(at int64, n int, buf *[]byte) ([]byte, error) {
	if m.data != nil {
		return m.data[at : at+int64(n)], nil
	}
	*buf = slices.Grow((*buf)[:0], n)[:n]
	if got, err := m.file.ReadAt(*buf, at); got < n {
		return nil, cmp.Or(notEOF(err), errMalformed)
	}
	return *buf, nil
}

// recoverFault converts a fault on a mapped page, caused by an I/O error, into an error.
func recoverFault(err *error) {
	switch r := recover().(type) {
	case nil:
	case interface{ Addr() uintptr }:
		*err = fmt.Errorf("cannot read a memory-mapped page of a merged index file: %v", r)
	default:
		panic(r)
	}
}

// bucketIn returns the offset and length of a line's bucket.
func bucketIn(line []byte) (at int64, n int) {
	w := binary.LittleEndian.Uint64(line)
	return int64(w & (1<<bucketAt - 1)), int(w >> bucketAt)
}

// lineBytes returns the total size of the table's lines.
func (m *mergedTable) lineBytes() int64 { return int64(m.lines) * lineBytes }
