package index

import (
	"encoding/binary"
	"sort"
)

// locationsPerChunk is the number of events in a chunk of record locations.
const locationsPerChunk = 128

// location is an event's record location and recorded time. Its offset and entry are absolute.
type location struct {
	offset uint64
	loc    Loc
	time   int64
}

// appendLocations encodes a chunk. The first offset is stored outside it. segment is the segment's first entry.
func appendLocations(dst []byte, segment uint64, p []location) []byte {
	n := len(p)
	dst = binary.AppendUvarint(dst, uint64(n))
	dst = binary.AppendUvarint(dst, p[0].loc.Entry-segment)
	dst = binary.BigEndian.AppendUint64(dst, uint64(p[0].time))
	var scratch [locationsPerChunk]uint64
	steps := scratch[:n-1]
	for i := range steps {
		steps[i] = p[i+1].offset - p[i].offset
	}
	dst = appendColumn(dst, steps)
	for i := range steps {
		steps[i] = p[i+1].loc.Entry - p[i].loc.Entry
	}
	dst = appendColumn(dst, steps)
	for i := range steps {
		steps[i] = uint64(p[i+1].time - p[i].time)
	}
	dst = appendColumn(dst, steps)
	all := scratch[:n]
	for i := range all {
		all[i] = uint64(p[i].loc.Size)
	}
	dst = appendColumn(dst, all)
	for i := range all {
		all[i] = recordGap(p, i)
	}
	return appendColumn(dst, all)
}

// recordGap returns the gap between an event's record and the previous one in the same entry, or the start of the
// entry.
func recordGap(p []location, i int) uint64 {
	if i == 0 || p[i].loc.Entry != p[i-1].loc.Entry {
		return uint64(p[i].loc.Off)
	}
	return uint64(p[i].loc.Off - p[i-1].loc.Off - p[i-1].loc.Size)
}

// locationChunk is a decoded chunk.
type locationChunk struct {
	p []location
}

// decode decodes the output of appendLocations. segment is the segment's first entry, and first is the chunk's first
// offset.
func (c *locationChunk) decode(segment, first uint64, value []byte) error {
	in := decoder{b: value}
	n := in.uvarint()
	if n == 0 || n > locationsPerChunk {
		return errMalformed
	}
	if cap(c.p) < locationsPerChunk {
		c.p = make([]location, locationsPerChunk)
	}
	c.p = c.p[:n]
	c.p[0] = location{offset: first, loc: Loc{Entry: segment + in.uvarint()}, time: int64(in.uint64())}
	var scratch [locationsPerChunk]uint64
	steps := scratch[:n-1]
	in.column(steps)
	for i, d := range steps {
		c.p[i+1].offset = c.p[i].offset + d
	}
	in.column(steps)
	for i, d := range steps {
		c.p[i+1].loc.Entry = c.p[i].loc.Entry + d
	}
	in.column(steps)
	for i, d := range steps {
		c.p[i+1].time = c.p[i].time + int64(d)
	}
	c.records(&in, scratch[:n])
	if in.malformed {
		c.p = c.p[:0]
	}
	return in.err()
}

// records decodes the sizes and byte offsets of the chunk's records. all is a scratch buffer with one element per
// event.
func (c *locationChunk) records(in *decoder, all []uint64) {
	in.column(all)
	for i, size := range all {
		c.p[i].loc.Size = uint32(size)
	}
	in.column(all)
	for i, d := range all {
		c.p[i].loc.Off = uint32(d)
		if i > 0 && c.p[i].loc.Entry == c.p[i-1].loc.Entry {
			c.p[i].loc.Off += c.p[i-1].loc.Off + c.p[i-1].loc.Size
		}
	}
}

// from returns the first event at or after an offset.
func (c *locationChunk) from(offset uint64) (location, bool) {
	if len(c.p) == 0 || offset > c.p[len(c.p)-1].offset {
		return location{}, false
	}
	if offset <= c.p[0].offset {
		return c.p[0], true
	}
	if i := offset - c.p[0].offset; i < uint64(len(c.p)) && c.p[i].offset == offset {
		return c.p[i], true
	}
	return c.p[sort.Search(len(c.p), func(i int) bool { return c.p[i].offset >= offset })], true
}

// find returns the event at exactly this offset.
func (c *locationChunk) find(offset uint64) (location, bool) {
	p, ok := c.from(offset)
	return p, ok && p.offset == offset
}

// column provides random access to an encoded column; see appendColumn.
type column struct {
	lowest uint64
	width  uint64
	b      []byte
}

// columnOf skips over a column of n numbers and returns it undecoded.
func (in *decoder) columnOf(n uint64) (c column) {
	c.width, c.lowest = uint64(in.byte()), in.uvarint()
	if c.b = in.bytes(c.width * n); c.width > 8 {
		in.fail()
	}
	return c
}

// at returns value i.
func (c *column) at(i uint64) uint64 {
	b := c.b[i*c.width:]
	if len(b) >= 8 {
		return binary.LittleEndian.Uint64(b)&(1<<(8*c.width)-1) + c.lowest
	}
	var v uint64
	for k := range c.width {
		v |= uint64(b[k]) << (8 * k)
	}
	return v + c.lowest
}

// sum returns the sum of the values in [lo, hi).
func (c *column) sum(lo, hi uint64) (v uint64) {
	switch c.width {
	case 0:
		return (hi - lo) * c.lowest
	case 1:
		for _, b := range c.b[lo:hi] {
			v += uint64(b)
		}
		return v + (hi-lo)*c.lowest
	}
	for i := lo; i < hi; i++ {
		v += c.at(i)
	}
	return v
}

// zeroRunStart returns the start of the run of zeros that ends just before position i.
func (c *column) zeroRunStart(i uint64) uint64 {
	switch {
	case c.width == 0 && c.lowest == 0:
		return 0
	case c.lowest > 0:
		return i
	}
	for i > 0 && c.at(i-1) == 0 {
		i--
	}
	return i
}

// locIn returns the location of one event in a chunk without decoding the others.
func locIn(chunk []byte, segment, first, offset uint64) (Loc, bool, error) {
	in := decoder{b: chunk}
	n := in.uvarint()
	if n == 0 || n > locationsPerChunk || offset < first {
		return Loc{}, false, errMalformed
	}
	entry := in.uvarint()
	in.uint64()
	steps, entries, _ := in.columnOf(n-1), in.columnOf(n-1), in.columnOf(n-1)
	sizes, gaps := in.columnOf(n), in.columnOf(n)
	if in.malformed {
		return Loc{}, false, errMalformed
	}
	i, at := uint64(0), first
	if steps.width == 0 && steps.lowest == 1 {
		i = min(offset-first, n-1)
		at += i
	} else {
		for ; i < n-1 && at < offset; i++ {
			at += steps.at(i)
		}
	}
	if at != offset {
		return Loc{}, false, nil
	}
	begin := entries.zeroRunStart(i) // the first event of the same entry
	off := gaps.sum(begin, i+1) + sizes.sum(begin, i)
	return Loc{Entry: segment + entry + entries.sum(0, i), Off: uint32(off), Size: uint32(sizes.at(i))}, true, nil
}
