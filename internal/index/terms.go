package index

// TypeHash returns the hash under which an event type is indexed.
func TypeHash(typ []byte) uint64 { return termHash(hashType, typ) }

// TagHash returns the hash under which a tag is indexed.
func TagHash(tag []byte) uint64 { return termHash(hashTag, tag) }

const (
	// termBytes is the default limit of the memory for one table's terms, as estimated with the costs below. A limit is
	// needed because each event can have many unique tags. Terms are not indexed from the event that would exceed it to
	// the end of the segment.
	termBytes = 128 << 20
	// termCost is the cost of a term without postings: its row, its hash table word, and growth headroom for both.
	termCost = 72
	// postingCost is the cost of one event in a term's list, including growth headroom.
	postingCost = 8
)

// terms maps the hashes of types and tags to their events in an active table.
type terms struct {
	rows   chunks[termRow]
	by     slots
	budget int
	used   int
	// firstUnindexed is the first offset whose terms are not indexed, or 0 if all are.
	firstUnindexed uint64
}

// termRow is one term. Most tags occur on a single event, which is stored inline.
type termRow struct {
	hash uint64
	one  [1]uint32
	more []uint32
}

// rows returns the rows of the events with this term, in order.
func (r *termRow) rows() []uint32 {
	if r.more != nil {
		return r.more
	}
	return r.one[:]
}

// addTerms indexes row i under its type and tags. The budget check depends only on the log's content, so equal segments
// produce equal tables.
func (t *table) addTerms(e *Event, i uint32) {
	s := &t.terms
	if s.firstUnindexed != 0 {
		return
	}
	if s.used+(1+len(e.Tags))*(termCost+postingCost) > s.budget {
		s.firstUnindexed = e.Offset
		return
	}
	s.add(TypeHash(e.Type), i)
	for _, tag := range e.Tags {
		s.add(tag, i)
	}
}

// add records that row i has the term with this hash.
func (s *terms) add(hash uint64, i uint32) {
	r := s.find(hash)
	if r == nil {
		if s.by.words == nil {
			s.by = newSlots(0)
		}
		s.by.put(hash, s.rows.push(termRow{hash: hash, one: [1]uint32{i}}), func(i uint32) uint64 { return s.rows.at(i).hash })
		s.used += termCost + postingCost
		return
	}
	rows := r.rows()
	if rows[len(rows)-1] == i {
		return // duplicate tag
	}
	r.more = append(rows, i)
	s.used += postingCost
}

// find returns the term with this hash, or nil.
func (s *terms) find(hash uint64) *termRow {
	if len(s.by.words) == 0 {
		return nil
	}
	mask := uint64(len(s.by.words) - 1)
	for at := hash & mask; s.by.words[at] != 0; at = (at + 1) & mask {
		if w := s.by.words[at]; w>>32 == hash>>32 {
			if r := s.rows.at(uint32(w) - 1); r.hash == hash {
				return r
			}
		}
	}
	return nil
}

// sortedTerms returns the terms in hash order.
func (b *builder) sortedTerms() []sortItem {
	s := &b.t.terms
	all := make([]sortItem, s.rows.len())
	for i := range all {
		all[i] = sortItem{s.rows.at(uint32(i)).hash, uint64(i)}
	}
	return radixSort(all)
}

// terms writes the term blocks. Terms with external lists are numbered after the topics.
func (b *builder) terms() error {
	sorted := b.sortedTerms()
	for at := 0; at < len(sorted); {
		b.value = b.value[:0]
		last := uint64(0)
		for ; at < len(sorted) && len(b.value) < blockBytes; at++ {
			b.value = b.appendTerm(b.value, sorted[at].key-last, b.t.terms.rows.at(uint32(sorted[at].value)))
			last = sorted[at].key
		}
		b.key = appendTermKey(b.key[:0], b.t.segment, last)
		if err := b.put(b.key, b.value); err != nil {
			return err
		}
	}
	return nil
}

// appendTerm appends a term's entry to a block, and queues a frequent term for builder.runs. step is the difference
// between its hash and the previous one.
func (b *builder) appendTerm(dst []byte, step uint64, r *termRow) []byte {
	rows := r.rows()
	e := termEntry{count: uint64(len(rows))}
	if e.external = e.count > maxInline; e.external {
		e.number = uint32(len(b.lists))
		b.lists = append(b.lists, rows)
	}
	b.offsets = b.offsets[:0]
	if !e.external {
		for _, i := range rows {
			b.offsets = append(b.offsets, uint64(b.t.rows.at(i).offset))
		}
	}
	return e.append(dst, step, b.offsets)
}
