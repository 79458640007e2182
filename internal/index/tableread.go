package index

import "sort"

// head returns a stream's last event in this table, without its time, or false if it has none.
func (t *table) head(hash uint64, topic, key []byte) (Head, bool) {
	defer t.runlock(t.rlock())
	si, ok := t.findStream(hash, topic, key)
	if !ok {
		return Head{}, false
	}
	return t.headOf(t.streams.at(si)), true
}

// headOf returns a stream's head without its time, which is in a row that is probably not in the CPU cache.
func (t *table) headOf(s *streamRow) Head {
	return Head{Revision: s.firstRevision + uint64(s.revision), Offset: t.base + uint64(s.offset)}
}

// ids appends the offsets stored under an ID hash.
func (t *table) ids(hash uint64, dst []uint64) []uint64 {
	defer t.runlock(t.rlock())
	mask := uint64(len(t.byID.words) - 1)
	for at := hash & mask; t.byID.words[at] != 0; at = (at + 1) & mask {
		w := t.byID.words[at]
		if w>>32 == hash>>32 && t.idHash(uint32(w)-1) == hash {
			dst = append(dst, t.idOffset(uint32(w)-1))
		}
	}
	return dst
}

// hasID reports whether the table has one of the ID hashes.
func (t *table) hasID(hashes []uint64) bool {
	defer t.runlock(t.rlock())
	words := t.byID.words
	mask := uint64(len(words) - 1)
	for _, hash := range hashes {
		for at := hash & mask; words[at] != 0; at = (at + 1) & mask {
			if w := words[at]; w>>32 == hash>>32 && t.idHash(uint32(w)-1) == hash {
				return true
			}
		}
	}
	return false
}

// idOffset returns the offset of the event or command at a position from t.byID.
func (t *table) idOffset(i uint32) uint64 {
	if i&commandBit != 0 {
		return t.commands.at(i &^ commandBit).offset
	}
	return t.base + uint64(t.rows.at(i).offset)
}

// loc returns the location of a row's record in the log.
func (t *table) loc(r *row) Loc {
	return Loc{Entry: t.segment + uint64(r.entry), Off: r.off, Size: r.size}
}

// posting converts a row to a Posting with its absolute offset and revision.
func (t *table) posting(r *row) Posting {
	s := t.streams.at(r.stream)
	return Posting{Offset: t.base + uint64(r.offset), Revision: s.firstRevision + uint64(r.revision), Loc: t.loc(r)}
}

// atOffset returns the first row at or after offset, or rows.len() if there is none. It needs no search if the offsets
// have no gaps.
func (t *table) atOffset(offset uint64) uint32 {
	if offset <= t.base {
		return 0
	}
	n := t.rows.len()
	if d := offset - t.base; d < uint64(n) && uint64(t.rows.at(uint32(d)).offset) == d {
		return uint32(d)
	}
	return uint32(sort.Search(int(n), func(i int) bool { return t.base+uint64(t.rows.at(uint32(i)).offset) >= offset }))
}

// location returns the record location and recorded time of the event at exactly this offset.
func (t *table) location(offset uint64) (location, bool) {
	defer t.runlock(t.rlock())
	i := t.atOffset(offset)
	if i >= t.rows.len() || t.base+uint64(t.rows.at(i).offset) != offset {
		return location{}, false
	}
	r := t.rows.at(i)
	return location{offset: offset, loc: t.loc(r), time: r.time}, true
}

// atTime returns the offset of the first event recorded at or after the given time.
func (t *table) atTime(at int64) (uint64, bool) {
	defer t.runlock(t.rlock())
	n := int(t.rows.len())
	i := sort.Search(n, func(i int) bool { return t.rows.at(uint32(i)).time >= at })
	if i == n {
		return 0, false
	}
	return t.base + uint64(t.rows.at(uint32(i)).offset), true
}

// streamRows fills dst with a stream's postings, starting at revision from, in the query's direction.
func (t *table) streamRows(q *streamQuery, from uint64, dst []Posting) int {
	defer t.runlock(t.rlock())
	si, ok := t.findStream(q.hash, q.topic, q.key)
	if !ok {
		return 0
	}
	i := t.startRow(t.streams.at(si), from, q.backwards)
	n := 0
	for ; n < len(dst) && i != noRow; n++ {
		r := t.rows.at(i)
		dst[n] = t.posting(r)
		i = r.next
		if q.backwards {
			i = r.prev
		}
	}
	return n
}

// startRow returns the first row to return. It walks from the nearest skip row or end of the stream.
func (t *table) startRow(s *streamRow, from uint64, backwards bool) uint32 {
	last := s.firstRevision + uint64(s.revision)
	if from < s.firstRevision {
		from = s.firstRevision
		if backwards {
			return noRow
		}
	}
	if from > last {
		if backwards {
			return s.last
		}
		return noRow
	}
	want := uint32(from - s.firstRevision)
	if want == 0 {
		return s.first
	}
	before, after := t.skips.narrow(s.first, s.last, func(i uint32) bool { return t.rows.at(i).revision >= want })
	if want-t.rows.at(before).revision <= t.rows.at(after).revision-want {
		return t.walkForward(before, want, backwards)
	}
	return t.walkBackward(after, want, backwards)
}

// walkForward follows a stream forward from row i to the relative revision want. If that revision is missing, it
// returns the next row in the direction of the read.
func (t *table) walkForward(i, want uint32, backwards bool) uint32 {
	for t.rows.at(i).revision < want {
		i = t.rows.at(i).next
	}
	if backwards && t.rows.at(i).revision > want {
		return t.rows.at(i).prev
	}
	return i
}

// walkBackward is like walkForward, but follows the stream backward from row i.
func (t *table) walkBackward(i, want uint32, backwards bool) uint32 {
	for t.rows.at(i).revision > want {
		i = t.rows.at(i).prev
	}
	if !backwards && t.rows.at(i).revision < want {
		return t.rows.at(i).next
	}
	return i
}

// topicRows fills dst with a topic's postings, starting at offset from, in either direction.
func (t *table) topicRows(topic []byte, from uint64, backwards bool, dst []Posting) int {
	defer t.runlock(t.rlock())
	ti, ok := t.byTopic[string(topic)]
	if !ok {
		return 0
	}
	rows := t.topics[ti].rows
	i := sort.Search(len(rows), func(i int) bool { return t.base+uint64(t.rows.at(rows[i]).offset) >= from })
	step := 1
	if backwards {
		step = -1
		if i == len(rows) || t.base+uint64(t.rows.at(rows[i]).offset) > from {
			i--
		}
	}
	n := 0
	for ; n < len(dst) && i >= 0 && i < len(rows); i += step {
		r := t.rows.at(rows[i])
		dst[n] = Posting{Offset: t.base + uint64(r.offset), Loc: t.loc(r)}
		n++
	}
	return n
}

// topicEvents returns the number of a topic's events in this table.
func (t *table) topicEvents(topic []byte) uint64 {
	defer t.runlock(t.rlock())
	if ti, ok := t.byTopic[string(topic)]; ok {
		return uint64(len(t.topics[ti].rows))
	}
	return 0
}

// summary returns the segment summary for the table's current contents.
func (t *table) summary() SegmentSummary {
	defer t.runlock(t.rlock())
	m := SegmentSummary{Segment: t.segment, Events: uint64(t.rows.len()), RemovalInfo: t.removalInfo}
	if m.Events > 0 {
		first, last := t.rows.at(0), t.rows.at(t.rows.len()-1)
		m.FirstOffset, m.LastOffset = t.base, t.base+uint64(last.offset)
		m.FirstTime, m.LastTime = first.time, last.time
	}
	return m
}
