package index

import (
	"bytes"
	"encoding/binary"
)

const (
	// blockBytes is the approximate size of a stream block. A lookup scans half a block on average.
	blockBytes = 768
	// maxInline is the most postings that a stream stores in its block. Longer streams use separate keys.
	maxInline = 64
	// postingsPerKey is the number of postings of a long stream under one key.
	postingsPerKey = 512
)

// Flags in the low bits of a stream's count.
const (
	flagExternal = 1 // streamEntry.external
	flagGaps     = 2 // streamEntry.gaps
	flagBits     = 2 // number of low bits that the flags occupy
)

// streamEntry is a segment's entry for a stream.
type streamEntry struct {
	count        uint64
	gaps         bool // the revisions in this segment are not contiguous
	external     bool // the postings are stored under separate keys instead of inline
	lastRevision uint64
	lastOffset   uint64 // relative to the segment's first offset
	number       uint32 // identifies the stream in the keys of its external postings
	inline       []byte // postings before the last one, newest first
}

// blockWriter encodes streams into a block. They must be added in key order.
type blockWriter struct {
	buf  []byte
	last []byte
}

// reset starts a new block.
func (w *blockWriter) reset() { w.buf, w.last = w.buf[:0], w.last[:0] }

// add appends a stream. It stores only the part of the key that differs from the previous key.
func (w *blockWriter) add(key []byte, e *streamEntry) {
	shared := commonPrefix(w.last, key)
	w.buf = binary.AppendUvarint(w.buf, uint64(shared))
	w.buf = binary.AppendUvarint(w.buf, uint64(len(key)-shared))
	w.buf = append(w.buf, key[shared:]...)
	w.last = append(w.last[:0], key...)
	tag := e.count << flagBits
	if e.external {
		tag |= flagExternal
	}
	if e.gaps {
		tag |= flagGaps
	}
	w.buf = binary.AppendUvarint(w.buf, tag)
	w.buf = binary.AppendUvarint(w.buf, e.lastRevision)
	w.buf = binary.AppendUvarint(w.buf, e.lastOffset)
	switch {
	case e.external:
		w.buf = binary.AppendUvarint(w.buf, uint64(e.number))
	case e.count > 1:
		w.buf = binary.AppendUvarint(w.buf, uint64(len(e.inline)))
		w.buf = append(w.buf, e.inline...)
	}
}

// commonPrefix returns the length of the longest common prefix of a and b.
func commonPrefix(a, b []byte) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// blockReader iterates over a block. key and entry are valid until the next call.
type blockReader struct {
	in    decoder
	key   []byte
	entry streamEntry
}

// reset positions the reader before the first stream of a block.
func (r *blockReader) reset(block []byte) { r.in, r.key = decoder{b: block}, r.key[:0] }

// next decodes the next stream. It returns false at the end, or if the block is malformed; see r.in.err.
func (r *blockReader) next() bool {
	if len(r.in.b) == 0 {
		return false
	}
	shared := r.in.uvarint()
	suffix := r.in.bytes(r.in.uvarint())
	if shared > uint64(len(r.key)) {
		r.in.fail()
		return false
	}
	r.key = append(r.key[:shared], suffix...)
	tag := r.in.uvarint()
	r.entry = streamEntry{count: tag >> flagBits, external: tag&flagExternal != 0, gaps: tag&flagGaps != 0}
	r.entry.lastRevision = r.in.uvarint()
	r.entry.lastOffset = r.in.uvarint()
	switch {
	case r.entry.external:
		r.entry.number = uint32(r.in.uvarint())
	case r.entry.count > 1:
		r.entry.inline = r.in.bytes(r.in.uvarint())
	}
	return !r.in.malformed
}

// find advances to key and reports whether the block contains it.
func (r *blockReader) find(key []byte) bool {
	for r.next() {
		if c := bytes.Compare(r.key, key); c >= 0 {
			return c == 0
		}
	}
	return false
}

// relPosting is a posting whose offset is relative to the segment's first offset.
type relPosting struct{ offset, revision uint64 }

// appendInline encodes all of a stream's postings except the last, newest first. The input is oldest first.
func appendInline(dst []byte, postings []relPosting, gaps bool) []byte {
	for i := len(postings) - 2; i >= 0; i-- {
		dst = binary.AppendUvarint(dst, postings[i+1].offset-postings[i].offset)
		if gaps {
			dst = binary.AppendUvarint(dst, postings[i+1].revision-postings[i].revision)
		}
	}
	return dst
}

// inlinePostings appends the entry's inline postings, newest first.
func (e *streamEntry) inlinePostings(dst []relPosting) ([]relPosting, error) {
	in := decoder{b: e.inline}
	at := relPosting{offset: e.lastOffset, revision: e.lastRevision}
	dst = append(dst, at)
	for range e.count - 1 {
		at.offset -= in.uvarint()
		if e.gaps {
			at.revision -= in.uvarint()
		} else {
			at.revision--
		}
		dst = append(dst, at)
		if in.malformed {
			break
		}
	}
	return dst, in.err()
}

// appendPostings encodes some postings of a long stream, oldest first. The first revision is part of the key.
func appendPostings(dst []byte, postings []relPosting, gaps bool) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(postings)))
	dst = binary.AppendUvarint(dst, postings[0].offset)
	for i := 1; i < len(postings); i++ {
		dst = binary.AppendUvarint(dst, postings[i].offset-postings[i-1].offset)
		if gaps {
			dst = binary.AppendUvarint(dst, postings[i].revision-postings[i-1].revision)
		}
	}
	return dst
}

// readPostings appends the postings that appendPostings encoded. first is the revision from the key, and gaps is the
// stream's flag of that name.
func readPostings(dst []relPosting, value []byte, first uint64, gaps bool) ([]relPosting, error) {
	in := decoder{b: value}
	n := in.uvarint()
	at := relPosting{revision: first, offset: in.uvarint()}
	for i := range n {
		if i > 0 {
			at.offset += in.uvarint()
			at.revision++
			if gaps {
				at.revision += in.uvarint() - 1
			}
		}
		if in.malformed {
			break
		}
		dst = append(dst, at)
	}
	return dst, in.err()
}
