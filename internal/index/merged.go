package index

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// merged is a table over the streams of some neighbouring ingested segments: where each ends there, and which of the
// segments hold it. So a stream is looked for in a few tables however many segments there are, and what a look-up costs
// does not depend on what is cached. It is immutable; DESIGN.md has its format.
type merged struct {
	path string
	file vfs.File
	size int64
	mergedMark
	data    []byte // the file, mapped; nil where that cannot be
	buffers sync.Pool
}

// streamID is what a merged table knows a stream by, instead of its names: 128 bits of SHA-256, so that not even
// somebody who wants to finds two streams with one.
type streamID struct{ hi, lo uint64 }

func identify(topic, key []byte) streamID {
	var buf [512]byte
	sum := sha256.Sum256(append(append(append(buf[:0], byte(len(topic))), topic...), key...))
	return streamID{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}
}

func (id streamID) less(o streamID) bool { return id.hi < o.hi || id.hi == o.hi && id.lo < o.lo }

// mergedStream is what a merged table says of a stream.
type mergedStream struct {
	id     streamID
	head   Head     // revision 0: it has no events there
	states bool     // it has carried states there
	in     []uint32 // the segments that hold events or states of it, ascending, counted from the table's first
}

func (h *mergedStream) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, h.id.hi), h.id.lo)
	var buf [64]byte
	states := uint64(0)
	if h.states {
		states = 1
	}
	body := binary.AppendUvarint(buf[:0], h.head.Revision<<1|states)
	body = binary.AppendUvarint(body, h.head.Offset)
	next := uint32(0)
	for _, i := range h.in {
		body = binary.AppendUvarint(body, uint64(i-next))
		next = i + 1
	}
	return append(binary.AppendUvarint(dst, uint64(len(body))), body...)
}

const idBytes = 16

func readID(b []byte) streamID {
	return streamID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

// decode reads what follows the id and the length.
func (h *mergedStream) decode(body []byte) error {
	in := input{b: body}
	tag := in.uvarint()
	h.head, h.states, h.in = Head{Revision: tag >> 1, Offset: in.uvarint()}, tag&1 != 0, h.in[:0]
	for next := uint32(0); len(in.b) > 0; next++ {
		next += uint32(in.uvarint())
		h.in = append(h.in, next)
	}
	return in.err()
}

// A line is what a look-up reads first: a Bloom filter over the streams of one bucket, and where the bucket is. The
// highest bits of the id choose it.
const (
	lineBytes   = 64
	lineStreams = 38 // on average
	lineFilter  = 12 // the filter is from here to the checksum, 10 bits for a stream
	lineSum     = lineBytes - 4
	lineBits    = (lineSum - lineFilter) * 8
	lineProbes  = 6
	// bucketBits is how many bits of a line's first word say where the bucket begins; the others are its length.
	bucketAt = 40
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func lineOf(id streamID, lines uint32) uint32 { return uint32((id.hi >> 32) * uint64(lines) >> 32) }

// probes calls f with the bits of the filter that stand for a stream, until f returns false.
func (id streamID) probes(f func(at uint64) bool) bool {
	for i := range lineProbes {
		if !f(lineFilter*8 + (id.lo>>(9*i)&511)*lineBits>>9) {
			return false
		}
	}
	return true
}

func lineHas(line []byte, id streamID) bool {
	return id.probes(func(at uint64) bool { return line[at/8]>>(at%8)&1 != 0 })
}

func lineSound(line []byte) bool {
	return crc32.Checksum(line[:lineSum], castagnoli) == binary.LittleEndian.Uint32(line[lineSum:])
}

// readBuffers is what a look-up reads into where the file is not mapped.
type readBuffers struct{ line, bucket []byte }

// find looks for a stream: one line, and its bucket if the stream is likely there. The file stays readable as long as
// anybody holds the table, though another may have replaced it.
func (m *merged) find(id streamID, h *mergedStream) (ok bool, err error) {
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
		defer unreadable(&err)
	}
	line, err := m.read(m.linesAt+int64(lineOf(id, m.lines))*lineBytes, lineBytes, &r.line)
	if err != nil {
		return false, err
	}
	if !lineSound(line) {
		return false, errShort
	}
	if !lineHas(line, id) {
		return false, nil
	}
	at, n := bucketIn(line)
	if at+int64(n) > m.linesAt {
		return false, errShort
	}
	bucket, err := m.read(at, n, &r.bucket)
	if err != nil {
		return false, err
	}
	if crc32.Checksum(bucket, castagnoli) != binary.LittleEndian.Uint32(line[8:]) {
		return false, errShort
	}
	return h.find(id, bucket)
}

// find looks for a stream in a bucket.
func (h *mergedStream) find(id streamID, bucket []byte) (bool, error) {
	in := input{b: bucket}
	for len(in.b) > idBytes {
		at := readID(in.bytes(idBytes))
		body := in.bytes(in.uvarint())
		if at == id && !in.bad {
			h.id = id
			return true, h.decode(body)
		}
	}
	return false, in.err()
}

// read returns a part of the file, in buf unless the file is mapped.
func (m *merged) read(at int64, n int, buf *[]byte) ([]byte, error) {
	if m.data != nil {
		return m.data[at : at+int64(n)], nil
	}
	*buf = slices.Grow((*buf)[:0], n)[:n]
	_, err := m.file.ReadAt(*buf, at)
	return *buf, err
}

// unreadable makes an error of a mapped page that the disk does not give.
func unreadable(err *error) {
	switch r := recover().(type) {
	case nil:
	case interface{ Addr() uintptr }:
		*err = fmt.Errorf("cannot read a page of a merged table: %v", r)
	default:
		panic(r)
	}
}

// bucketIn returns where a line's bucket is.
func bucketIn(line []byte) (at int64, n int) {
	w := binary.LittleEndian.Uint64(line)
	return int64(w & (1<<bucketAt - 1)), int(w >> bucketAt)
}

func (m *merged) lineBytes() int64 { return int64(m.lines) * lineBytes }
