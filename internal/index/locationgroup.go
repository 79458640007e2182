package index

import (
	"bytes"
	"encoding/binary"
)

// chunksPerKey is the number of location chunks under one key. A reader that wants one event in a thousand then moves
// from one key to the next.
const chunksPerKey = 8

// appendGroup encodes the locations under one key. The first offset is part of the key. scratch is a buffer for the
// chunks.
func appendGroup(dst, scratch []byte, segment uint64, p []location) (group, used []byte) {
	first, last := p[0].offset, p[len(p)-1].offset
	dst = binary.AppendUvarint(dst, last-first)
	dst = binary.AppendUvarint(dst, uint64((len(p)+locationsPerChunk-1)/locationsPerChunk))
	scratch = scratch[:0]
	for at := first; len(p) > 0; {
		n, start := min(len(p), locationsPerChunk), len(scratch)
		scratch = appendLocations(scratch, segment, p[:n])
		dst = binary.AppendUvarint(dst, p[0].offset-at)
		dst = binary.AppendUvarint(dst, uint64(len(scratch)-start))
		at, p = p[0].offset, p[n:]
	}
	return append(dst, scratch...), scratch
}

// locationGroup caches one chunk of one key for a cursor. The chunk is decoded only when a second event is requested
// from it.
type locationGroup struct {
	of          *segment // the segment of these locations; nil if none is loaded
	first, last uint64   // offset range of the key
	from, to    uint64   // offset range of the chunk; the key's other chunks are outside it
	value       []byte
	locations   locationChunk
	decoded     bool
	touched     bool // one event has been requested
}

// load selects the last chunk that starts at or before offset.
func (g *locationGroup) load(s *segment, first uint64, value []byte, offset uint64) error {
	in := decoder{b: value}
	*g = locationGroup{first: first, last: first + in.uvarint(), value: g.value, locations: g.locations}
	n := in.uvarint()
	if n == 0 || n > chunksPerKey {
		return errMalformed
	}
	skip, size := uint64(0), uint64(0)
	g.from, g.to = first, g.last
	for at, end, i := first, uint64(0), uint64(0); i < n; i++ {
		at += in.uvarint()
		length := in.uvarint()
		if i > 0 && at > offset {
			if g.to == g.last && at > g.from {
				g.to = at - 1
			}
			continue
		}
		g.from, skip, size = at, end, length
		end += length
	}
	in.bytes(skip)
	g.value = append(g.value[:0], in.bytes(size)...)
	if !in.malformed {
		g.of = s
	}
	return in.err()
}

// contains reports whether offset is in the chunk's range.
func (g *locationGroup) contains(s *segment, offset uint64) bool {
	return g.of == s && g.from <= offset && offset <= g.to
}

// decode decodes the loaded chunk, unless that is already done.
func (g *locationGroup) decode() error {
	if g.decoded {
		return nil
	}
	if err := g.locations.decode(g.of.Segment, g.from, g.value); err != nil {
		return err
	}
	g.decoded = true
	return nil
}

// find returns an event's location.
func (g *locationGroup) find(offset uint64) (location, bool, error) {
	if err := g.decode(); err != nil {
		return location{}, false, err
	}
	p, ok := g.locations.find(offset)
	return p, ok, nil
}

// loc returns an event's record location. The first call for a chunk sums the preceding deltas, and later calls decode
// the chunk.
func (g *locationGroup) loc(offset uint64) (Loc, bool, error) {
	if !g.decoded && !g.touched {
		g.touched = true
		return locIn(g.value, g.of.Segment, g.from, offset)
	}
	p, ok, err := g.find(offset)
	return p.loc, ok, err
}

// location returns an event's record location and recorded time.
func (c *cursor) location(s *segment, offset uint64) (location, bool, error) {
	if ok, err := c.seekGroup(s, offset); !ok || !c.group.contains(s, offset) {
		return location{}, false, err
	}
	p, ok, err := c.group.find(offset)
	return p, ok, c.readError(err)
}

// loc returns an event's record location.
func (c *cursor) loc(s *segment, offset uint64) (Loc, bool, error) {
	if ok, err := c.seekGroup(s, offset); !ok || !c.group.contains(s, offset) {
		return Loc{}, false, err
	}
	loc, ok, err := c.group.loc(offset)
	return loc, ok, c.readError(err)
}

// seekGroup loads the last chunk that starts at or before offset. That is usually under the current key or the next
// one.
func (c *cursor) seekGroup(s *segment, offset uint64) (bool, error) {
	if c.group.contains(s, offset) {
		return true, nil
	}
	if c.group.of == s && offset >= c.group.first {
		if ok, err := c.nearGroup(s, offset); ok || err != nil {
			return ok, err
		}
	}
	c.key = appendOffsetKey(c.key[:0], s.Segment, offset)
	v, ok, err := c.atOrBefore(c.key, keyPrefixLen)
	if !ok {
		return false, err
	}
	return true, c.readError(c.group.load(s, keySuffix(c.it.Key()), v, offset))
}

// nearGroup tries the group's key or the next one, if the iterator is still positioned there. It returns false if
// offset is not in range.
func (c *cursor) nearGroup(s *segment, offset uint64) (bool, error) {
	c.key = appendOffsetKey(c.key[:0], s.Segment, c.group.first)
	if !c.it.Valid() || !bytes.Equal(c.it.Key(), c.key) || offset > c.group.last && !c.it.Next() {
		return false, c.readError(c.it.Error())
	}
	v, ok, err := c.value(c.key[:keyPrefixLen])
	if !ok {
		return false, err
	}
	if err := c.group.load(s, keySuffix(c.it.Key()), v, offset); err != nil {
		return false, c.readError(err)
	}
	return c.group.contains(s, offset), nil
}

// firstFrom returns the first event at or after offset, which must not exceed the segment's last offset.
func (c *cursor) firstFrom(s *segment, offset uint64) (location, error) {
	for {
		ok, err := c.seekGroup(s, offset)
		if err != nil {
			return location{}, err
		}
		if !ok {
			break
		}
		if err := c.group.decode(); err != nil {
			return location{}, c.readError(err)
		}
		if p, ok := c.group.locations.from(offset); ok {
			return p, nil
		}
		if offset = c.group.to + 1; c.group.to >= c.group.last {
			break
		}
	}
	c.key = appendOffsetKey(c.key[:0], s.Segment, offset)
	c.it.SeekGE(c.key)
	v, ok, err := c.value(c.key[:keyPrefixLen])
	if err == nil && !ok {
		err = c.readError(errMalformed)
	}
	if err != nil {
		return location{}, err
	}
	first := keySuffix(c.it.Key())
	if err := c.group.load(s, first, v, first); err != nil {
		return location{}, c.readError(err)
	}
	p, ok, err := c.group.find(first)
	if err == nil && !ok {
		err = errMalformed
	}
	return p, c.readError(err)
}
