package index

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"
)

// A posting table is a merged table that lists the postings of short streams with their record locations. One lookup
// replaces two Pebble seeks in each segment that contains the stream. It is only a shortcut: for each segment, an entry
// has all of the stream's postings or none, and a reader that finds none uses the segment's own table.

const (
	// maxListBytes limits a stream's entry to about 300 postings. A lookup verifies the entries of a whole bucket.
	maxListBytes = 4 << 10
	// listsPerLine replaces lineStreams, because these entries are larger.
	listsPerLine = 8
	// listedPostingBytes is the approximate size of a posting in an entry.
	listedPostingBytes = 16
	// postingTableDemand is the number of lookups that a posting table could have saved, after which they are built.
	postingTableDemand = 10_000
)

// ReadStream is like Stream, for reads on behalf of clients. Once these have often searched old segments for short
// streams, Merge maintains posting tables. Shards without such reads do not pay for them.
func (ix *Index) ReadStream(topic, key []byte, from uint64, backwards bool) *Iter {
	it := ix.Stream(topic, key, from, backwards)
	it.demands = !ix.wantsPostings.Load()
	return it
}

// countDemand records that a read found a short stream in a segment without a posting table.
func (ix *Index) countDemand(v *view, s *segment) {
	if v.mergedOver(s.Segment) != nil && ix.postingDemand.Add(1) >= postingTableDemand {
		ix.request(&ix.wantsPostings)
	}
}

// appendListed appends a posting to a list. Its numbers are absolute, so lists are merged by concatenation.
func appendListed(dst []byte, p Posting) []byte {
	for _, n := range [...]uint64{p.Offset, p.Revision, p.Loc.Entry, uint64(p.Loc.Off), uint64(p.Loc.Size)} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// listed decodes the next posting of a list.
func (in *decoder) listed() Posting {
	return Posting{Offset: in.uvarint(), Revision: in.uvarint(), Loc: Loc{Entry: in.uvarint(), Off: uint32(in.uvarint()), Size: uint32(in.uvarint())}}
}

// listFrom returns the part of a list that starts at an offset.
func listFrom(list []byte, offset uint64) []byte {
	for in := (decoder{b: list}); len(list) > 0 && in.listed().Offset < offset; {
		list = in.b
	}
	return list
}

// postingList caches a stream's entry in one posting table.
type postingList struct {
	of       *mergedTable
	entry    mergedStream
	postings []Posting
}

// in returns the stream's postings in a segment, oldest first, or none if no current posting table lists them.
func (l *postingList) in(v *view, s *segment, stream *locator) ([]Posting, error) {
	m := v.postings.mergedOver(s.Segment)
	if m == nil || m.covers[m.countBefore(s.Segment)].Generation != s.Generation { // compaction moves records
		return nil, nil
	}
	if l.of != m {
		if err := l.load(m, stream.streamID()); err != nil {
			return nil, stream.ix.readError(err)
		}
	}
	from := func(offset uint64) int {
		return sort.Search(len(l.postings), func(i int) bool { return l.postings[i].Offset >= offset })
	}
	return l.postings[from(s.FirstOffset):from(s.LastOffset+1)], nil
}

// load looks up and decodes a stream's entry.
func (l *postingList) load(m *mergedTable, id streamID) error {
	l.of, l.entry = nil, mergedStream{isList: true, list: l.entry.list[:0]}
	if _, err := m.find(id, &l.entry); err != nil {
		return err
	}
	in := decoder{b: l.entry.list}
	for l.postings = slices.Grow(l.postings[:0], len(in.b)/10); len(in.b) > 0; {
		l.postings = append(l.postings, in.listed())
	}
	if !in.malformed {
		l.of = m
	}
	return in.err()
}

// copyListed fills dst with the postings from a revision on, in either direction, and returns their number.
func copyListed(dst, listed []Posting, from uint64, backwards bool) (n int) {
	for i := 0; i < len(listed) && n < len(dst); i++ {
		p := &listed[i]
		if backwards {
			p = &listed[len(listed)-1-i]
		}
		if p.Revision == from || p.Revision < from == backwards {
			dst[n] = *p
			n++
		}
	}
	return n
}

// listsByID returns the encoded entries of a segment's short streams in ID order.
func (c *cursor) listsByID(s *segment) ([]byte, error) {
	locs, err := c.allLocs(s)
	if err != nil {
		return nil, err
	}
	var lists []byte
	order, los, bounds := make([]sortItem, 0, s.streams), make([]uint64, 0, s.streams), append(make([]int, 0, s.streams+1), 0)
	var malformed error
	err = c.eachStream(s, func(topic, key []byte, _ Head) bool {
		if c.block.entry.external {
			return true
		}
		c.postingBuf, malformed = c.block.entry.inlinePostings(c.postingBuf[:0])
		for _, p := range slices.Backward(c.postingBuf) {
			if p.offset >= uint64(len(locs)) {
				malformed = errMalformed
				break
			}
			lists = appendListed(lists, Posting{Offset: s.FirstOffset + p.offset, Revision: p.revision, Loc: locs[p.offset]})
		}
		id := streamIDOf(topic, key)
		order, los, bounds = append(order, sortItem{id.hi, uint64(len(los))}), append(los, id.lo), append(bounds, len(lists))
		return malformed == nil
	})
	if err != nil || malformed != nil {
		return nil, cmp.Or(err, c.readError(malformed))
	}
	out := make([]byte, 0, len(lists)+len(order)*(idBytes+1))
	for _, item := range sortByID(order, func(i uint64) uint64 { return los[i] }) {
		i := item.value
		out = (&mergedStream{id: streamID{item.key, los[i]}, isList: true, list: lists[bounds[i]:bounds[i+1]]}).append(out)
	}
	return out, nil
}

// allLocs returns the record locations of a segment's events, by offset relative to its first.
func (c *cursor) allLocs(s *segment) ([]Loc, error) {
	if s.Events == 0 {
		return nil, nil
	}
	locs := make([]Loc, s.LastOffset+1-s.FirstOffset)
	for offset := s.FirstOffset; offset <= s.LastOffset; {
		p, err := c.firstFrom(s, offset)
		if err != nil {
			return nil, err
		}
		if p.offset < offset || p.offset > s.LastOffset {
			return nil, c.readError(errMalformed)
		}
		locs[p.offset-s.FirstOffset], offset = p.loc, p.offset+1
	}
	return locs, nil
}
