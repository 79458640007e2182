package index

import (
	"encoding/binary"
	"io"
	"math"
	"math/bits"
	"slices"
)

// A tag table is a merged table whose entries are terms instead of streams. It lists the segments that contain each
// type and tag, so that a Finder skips the others. For a rare term it also lists the offsets, which saves a lookup in each
// of those segments. DESIGN.md describes when tag tables are built.

// maxOffsetsBytes limits a term's entry to about 64 offsets. A lookup verifies the entries of a whole bucket.
const maxOffsetsBytes = 256

// overflowID identifies the entry that lists the segments with unindexed terms, which may contain any term.
var overflowID = streamID{}

// termID returns the ID of a term's entry. IDs have the order of their hashes, and follow overflowID.
func termID(hash uint64) streamID {
	return streamID{hash, bits.RotateLeft64(spread(hash), 32) | 1<<63}
}

// RequestTagTables makes Merge maintain tag tables from now on.
func (ix *Index) RequestTagTables() { ix.request(&ix.wantsTags) }

// NextOverflowed returns the oldest segment whose table should be rebuilt and passed to ReplaceTable, because its terms
// exceeded a smaller budget than the current one. Its tag table is built afterward.
func (ix *Index) NextOverflowed() (segment uint64, ok bool) {
	sealed := ix.view.Load().sealed
	if i := slices.IndexFunc(sealed, ix.needsRebuild); i >= 0 && ix.wantsTags.Load() {
		return sealed[i].Segment, true
	}
	return 0, false
}

// needsRebuild reports whether a new table for the segment would index more terms.
func (st *store) needsRebuild(s *segment) bool {
	return s.unindexed > 0 && s.termBudget < uint64(st.o.TermBytes)
}

// termSource returns a merge input with the terms of a segment, which reads one term block at a time.
func (st *store) termSource(s *segment, base uint32) *mergeSource {
	entry := mergedStream{id: overflowID, in: []uint32{0}}
	var chunk []byte
	if s.unindexed > 0 {
		chunk = entry.append(nil)
	}
	next, ended := uint64(0), false
	more := func() ([]byte, error) {
		if ended {
			return nil, io.EOF
		}
		c, err := st.cursor()
		if err != nil {
			return nil, err
		}
		defer c.release()
		block, ok, err := c.termBlock(s, next)
		if ended, chunk = !ok, chunk[:0]; ended {
			return nil, err
		}
		in := decoder{b: block}
		for hash := uint64(0); len(in.b) > 0; {
			var term termEntry
			hash += readTerm(&in, &term)
			if in.malformed {
				break
			}
			entry.offsets = appendTermOffsets(entry.offsets[:0], &term, s)
			entry.id, next, ended = termID(hash), hash+1, hash == math.MaxUint64
			chunk = entry.append(chunk)
		}
		return chunk, in.err()
	}
	return &mergeSource{base: base, in: decoder{b: chunk}, more: more}
}

// appendTermOffsets appends the offsets of a term's events in a segment, if its entry has all of them.
func appendTermOffsets(dst []byte, term *termEntry, s *segment) []byte {
	if term.external || s.unindexed > 0 {
		return dst
	}
	in := decoder{b: term.offsets}
	offset := s.FirstOffset
	for range term.count {
		offset += in.uvarint()
		dst = binary.AppendUvarint(dst, offset)
	}
	return dst
}

// offsetsFrom returns the part of an entry's offsets that is not before first.
func offsetsFrom(offsets []byte, first uint64) []byte {
	for in := (decoder{b: offsets}); len(offsets) > 0 && in.uvarint() < first; {
		offsets = in.b
	}
	return offsets
}

// offsetsIn returns those of an entry's offsets that are in a segment. Compaction may have removed their events.
func offsetsIn(offsets []byte, s *segment) (runs runList) {
	for in := (decoder{b: offsetsFrom(offsets, s.FirstOffset)}); len(in.b) > 0; {
		offset := in.uvarint()
		if offset > s.LastOffset {
			break
		}
		runs = append(runs, run{offset, 1})
	}
	return runs
}

// skipByTagTable advances past s and the following segments if their tag table shows that they have no match, and
// reports whether it did.
func (f *Finder) skipByTagTable(v *view, s *segment) (bool, error) {
	m := v.tags.mergedOver(s.Segment)
	if m == nil || len(f.terms.types)+len(f.terms.tags)+len(f.anyOf) == 0 {
		return false, nil
	}
	if f.tagTable != m {
		candidates, err := f.tagTablePlan(m)
		if err != nil {
			return false, f.ix.readError(err)
		}
		f.tagTable, f.tagTableSegments = m, candidates
	}
	at := uint64(m.countBefore(s.Segment))
	r, _ := f.tagTableSegments.seek(nil, at, f.backwards) // cannot fail for lists in memory
	var last segmentRef                                   // the last segment to skip
	switch {
	case r.n > 0 && r.first <= at && at <= r.last():
		return false, nil
	case r.n == 0 && f.backwards:
		last = v.from(m.covers[0].Segment)
	case r.n == 0:
		last = v.upTo(m.last().Segment)
	case f.backwards:
		last = v.from(m.covers[r.last()].Segment + 1)
	default:
		last = v.upTo(m.covers[r.first].Segment - 1)
	}
	f.skipSegment(last.summary())
	return true, nil
}

// tagTablePlan returns the indexes in m.covers of the segments that may have a match, and stores the terms' offsets
// in f.tagTableOffsets.
func (f *Finder) tagTablePlan(m *mergedTable) (offsetSource, error) {
	var entry mergedStream
	// add adds the segments of an entry to a union, and their number to n.
	add := func(any *union, n *uint64, id streamID) error {
		entry.offsets = nil
		ok, err := m.find(id, &entry)
		if ok && err == nil {
			*any, *n = append(*any, runsOf(entry.in)), *n+uint64(len(entry.in))
		}
		return err
	}
	var overflowed union
	var overflows uint64
	if err := add(&overflowed, &overflows, overflowID); err != nil {
		return nil, err
	}
	p := plan{all: run{0, uint64(len(m.covers))}}
	err := f.planFilter(&p, func(p *plan, hashes []uint64) error {
		if len(hashes) == 0 {
			return nil
		}
		f.lookups += len(hashes)
		any, n := slices.Clone(overflowed), overflows
		for _, hash := range hashes {
			if err := add(&any, &n, termID(hash)); err != nil {
				return err
			}
			f.rememberOffsets(hash, entry.offsets)
		}
		p.require(n, any.simplified())
		return nil
	})
	return p.source(), err
}

// rememberOffsets stores the offsets that the current tag table lists for a term. Those of an earlier table may remain,
// because they are in other segments.
func (f *Finder) rememberOffsets(hash uint64, offsets []byte) {
	if len(offsets) == 0 {
		return
	}
	if f.tagTableOffsets == nil {
		f.tagTableOffsets = map[uint64][]byte{}
	}
	f.tagTableOffsets[hash] = offsets
}

// runsOf converts ascending numbers to runs.
func runsOf(numbers []uint32) (runs runList) {
	for _, n := range numbers {
		if last := len(runs) - 1; last >= 0 && runs[last].last()+1 == uint64(n) {
			runs[last].n++
		} else {
			runs = append(runs, run{uint64(n), 1})
		}
	}
	return runs
}
