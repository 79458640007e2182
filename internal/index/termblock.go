package index

import "encoding/binary"

// termEntry is a segment's entry for a term, which is a type or a tag.
type termEntry struct {
	count    uint64
	external bool   // its runs have separate keys, under number
	number   uint32 // shares the numbering of topics
	offsets  []byte // if not external: offsets relative to the segment's first
}

// termExternal is the flag, in the low bit of a term's encoded count, for offsets that are stored under separate keys.
const termExternal = 1

// append encodes the entry. step is the difference between its hash and the previous hash in the block.
func (e *termEntry) append(dst []byte, step uint64, offsets []uint64) []byte {
	dst = binary.AppendUvarint(dst, step)
	tag := e.count << 1
	if e.external {
		return binary.AppendUvarint(binary.AppendUvarint(dst, tag|termExternal), uint64(e.number))
	}
	dst = binary.AppendUvarint(dst, tag)
	last := uint64(0)
	for _, offset := range offsets {
		dst = binary.AppendUvarint(dst, offset-last)
		last = offset
	}
	return dst
}

// readTerm decodes the next entry of a block into e, and returns the difference between its hash and the previous one.
func readTerm(in *decoder, e *termEntry) (step uint64) {
	step = in.uvarint()
	tag := in.uvarint()
	*e = termEntry{count: tag >> 1, external: tag&termExternal != 0}
	switch {
	case e.external:
		e.number = uint32(in.uvarint())
	case e.count == 0 || e.count > maxInline:
		in.fail()
	default:
		e.offsets = in.b
		for range e.count {
			in.uvarint()
		}
	}
	return step
}

// findTerm searches a block for a hash.
func findTerm(block []byte, hash uint64) (e termEntry, ok bool, err error) {
	in := decoder{b: block}
	for at := uint64(0); len(in.b) > 0; {
		if at += readTerm(&in, &e); in.malformed || at >= hash {
			return e, at == hash && !in.malformed, in.err()
		}
	}
	return termEntry{}, false, nil
}

// runs returns the entry's inline offsets as runs, with base added.
func (e *termEntry) runs(base uint64) ([]run, error) {
	in, runs := decoder{b: e.offsets}, make([]run, 0, e.count)
	for at := base; e.count > uint64(len(runs)) && !in.malformed; {
		at += in.uvarint()
		runs = append(runs, run{at, 1})
	}
	return runs, in.err()
}

// appendTermKey appends the key of the term block whose last term has this hash.
func appendTermKey(dst []byte, segment, hash uint64) []byte {
	return binary.BigEndian.AppendUint64(appendKey(dst, segment, kindTerm), hash)
}

// term returns a segment's entry for a type or tag. The entry is valid until the cursor moves.
func (c *cursor) term(s *segment, hash uint64) (termEntry, bool, error) {
	block, ok, err := c.termBlock(s, hash)
	if !ok {
		return termEntry{}, false, err
	}
	e, ok, err := findTerm(block, hash)
	return e, ok, c.readError(err)
}

// termBlock returns a segment's first block with a term whose hash is at least hash. It is valid until the cursor moves.
func (c *cursor) termBlock(s *segment, hash uint64) ([]byte, bool, error) {
	if s.terms == 0 {
		return nil, false, nil
	}
	c.key = appendTermKey(c.key[:0], s.Segment, hash)
	c.it.SeekGE(c.key)
	return c.value(c.key[:keyPrefixLen])
}
