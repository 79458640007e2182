package index

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// mergeSource iterates over the streams of one merge input in ID order.
type mergeSource struct {
	base        uint32 // position of its first segment in the output table
	dropped     uint32 // number of its segments that were dropped; they end before offset front
	firstOffset uint64
	in          decoder                // the undecoded rest of the current chunk
	more        func() ([]byte, error) // returns the next chunk; nil if there is only one
	at          mergedStream           // the current stream
	ended       bool
}

// next advances to the next stream that occurs in a retained segment, or sets ended.
func (s *mergeSource) next() error {
	for {
		if err := s.read(); err != nil || s.ended || s.dropped == 0 || s.at.dropSegments(s.dropped, s.firstOffset) {
			return err
		}
	}
}

// read decodes the next stream into s.at, or sets ended.
func (s *mergeSource) read() error {
	for len(s.in.b) == 0 {
		if s.more == nil {
			s.ended = true
			return nil
		}
		b, err := s.more()
		if err == io.EOF {
			s.ended = true
			return nil
		}
		if err != nil {
			return err
		}
		s.in.b = b
	}
	id := s.in.bytes(idBytes)
	body := s.in.bytes(s.in.uvarint())
	if s.in.malformed {
		return errMalformed
	}
	s.at.id = readID(id)
	return s.at.decode(body)
}

// dropSegments removes the first dropped segments from a stream's entry. It returns false if no segment remains.
func (h *mergedStream) dropSegments(dropped uint32, front uint64) bool {
	if h.isList {
		h.list = listFrom(h.list, front)
		return len(h.list) > 0
	}
	h.offsets = offsetsFrom(h.offsets, front)
	n := 0
	for _, i := range h.in {
		if i >= dropped {
			h.in[n] = i - dropped
			n++
		}
	}
	if h.in = h.in[:n]; h.head.Offset < front {
		h.head = Head{}
	}
	return n > 0
}

// join combines the entries of all inputs for the next stream into h. It returns false at the end.
func join(from []*mergeSource, h *mergedStream) (bool, error) {
	var lowest *mergeSource
	for _, s := range from {
		if !s.ended && (lowest == nil || s.at.id.less(lowest.at.id)) {
			lowest = s
		}
	}
	if lowest == nil {
		return false, nil
	}
	*h = mergedStream{id: lowest.at.id, in: h.in[:0], isList: lowest.at.isList, list: h.list[:0], offsets: h.offsets[:0]}
	for _, s := range from {
		if s.ended || s.at.id != h.id {
			continue
		}
		if s.at.head.Revision > 0 {
			h.head = s.at.head
		}
		h.states, h.list = h.states || s.at.states, append(h.list, s.at.list...)
		h.offsets = append(h.offsets, s.at.offsets...)
		for _, i := range s.at.in {
			h.in = append(h.in, s.base+i)
		}
		if err := s.next(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// buckets returns an iterator over a merged table's buckets that verifies each checksum.
func (m *mergedTable) buckets() func() ([]byte, error) {
	lines := bufio.NewReaderSize(io.NewSectionReader(m.file, m.linesAt, m.lineBytes()), mergeBuffer/8)
	all := bufio.NewReaderSize(io.NewSectionReader(m.file, 0, m.linesAt), mergeBuffer)
	var line [lineBytes]byte
	var bucket []byte
	return func() ([]byte, error) {
		if _, err := io.ReadFull(lines, line[:]); err != nil {
			return nil, err
		}
		_, n := bucketIn(line[:])
		if !lineIntact(line[:]) || int64(n) > m.linesAt {
			return nil, errMalformed
		}
		bucket = slices.Grow(bucket[:0], n)[:n]
		if _, err := io.ReadFull(all, bucket); err != nil {
			return nil, cmp.Or(notEOF(err), errMalformed)
		}
		if crc32.Checksum(bucket, castagnoli) != binary.LittleEndian.Uint32(line[8:]) {
			return nil, errMalformed
		}
		return bucket, nil
	}
}

// notEOF returns err if it is an I/O error, and nil if it only means that the file ended.
func notEOF(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return nil
	}
	return err
}

// unsortedStream is a segment's stream before sorting. Revision 0 denotes snapshots.
type unsortedStream struct{ lo, revision, offset uint64 }

// sortedByID returns a segment's encoded streams in ID order and adds its event counts to topics.
func (c *cursor) sortedByID(s *segment, topics map[string]uint64) ([]byte, error) {
	if err := c.eachTopic(s, func(name []byte, events uint64) { topics[string(name)] += events }); err != nil {
		return nil, err
	}
	order, all := make([]sortItem, 0, s.streams), make([]unsortedStream, 0, s.streams)
	add := func(topic, key []byte, h Head) bool {
		id := streamIDOf(topic, key)
		order = append(order, sortItem{id.hi, uint64(len(all))})
		all = append(all, unsortedStream{id.lo, h.Revision, h.Offset})
		return true
	}
	if err := c.eachStream(s, add); err != nil {
		return nil, err
	}
	if err := c.eachState(s, func(topic, key []byte) { add(topic, key, Head{}) }); err != nil {
		return nil, err
	}
	order = sortByID(order, func(i uint64) uint64 { return all[i].lo })
	out := make([]byte, 0, len(all)*(mergedStreamBytes-4))
	for at := 0; at < len(order); {
		h := mergedStream{id: streamID{order[at].key, all[order[at].value].lo}, in: []uint32{0}}
		for ; at < len(order) && h.id == (streamID{order[at].key, all[order[at].value].lo}); at++ {
			if e := &all[order[at].value]; e.revision == 0 {
				h.states = true
			} else {
				h.head = Head{Revision: e.revision, Offset: e.offset}
			}
		}
		out = h.append(out)
	}
	return out, nil
}

// sortByID stably sorts items whose keys are the high halves of stream IDs. lo returns the low half for an item's value.
func sortByID(order []sortItem, lo func(value uint64) uint64) []sortItem {
	order = radixSort(order)
	for at, end := 0, 0; at < len(order); at = end {
		for end < len(order) && order[end].key == order[at].key {
			end++
		}
		slices.SortStableFunc(order[at:end], func(x, y sortItem) int { return compare(lo(x.value), lo(y.value)) })
	}
	return order
}

// eachTopic calls f for each topic of a segment.
func (c *cursor) eachTopic(s *segment, f func(name []byte, events uint64)) error {
	prefix := appendKey(nil, s.Segment, kindTopic)
	for ok := c.it.SeekGE(prefix); ok; ok = c.it.Next() {
		v, inRange, err := c.value(prefix)
		if err != nil || !inRange {
			return err
		}
		in := decoder{b: v}
		in.uvarint()
		f(c.it.Key()[keyPrefixLen:], in.uvarint())
		if in.malformed {
			return c.readError(errMalformed)
		}
	}
	return c.readError(c.it.Error())
}

// eachState calls f for each stream that has snapshots in a segment, possibly more than once.
func (c *cursor) eachState(s *segment, f func(topic, key []byte)) error {
	if s.states == 0 {
		return nil
	}
	prefix := appendKey(nil, s.Segment, kindState)
	for ok := c.it.SeekGE(prefix); ok; ok = c.it.Next() {
		if _, inRange, err := c.value(prefix); err != nil || !inRange {
			return err
		}
		f(splitStateKey(c.it.Key()))
	}
	return c.readError(c.it.Error())
}
