package index

import "slices"

// Query selects events. An empty field matches all events.
type Query struct {
	// Topic selects a topic. With HasKey, Key selects one of its streams. KeyPrefix selects the streams whose keys
	// start with it.
	Topic, Key, KeyPrefix []byte
	HasKey                bool
	// An event must have one of Types and all of Tags.
	Types, Tags [][]byte
	// AnyOf lists alternatives, of which an event must also match one.
	AnyOf []Terms
	// OrType is a type that matches regardless of Types, Tags and AnyOf.
	OrType []byte
}

// HasTags reports whether the query or one of its alternatives has a tag.
func (q *Query) HasTags() bool {
	return len(q.Tags) > 0 || slices.ContainsFunc(q.AnyOf, func(t Terms) bool { return len(t.Tags) > 0 })
}

// Terms selects the events that have one of Types, if there are any, and all of Tags.
type Terms struct{ Types, Tags [][]byte }

// termHashes is Terms in the form in which it is indexed.
type termHashes struct{ types, tags []uint64 }

// hashes returns the hashes of the types and tags.
func (t Terms) hashes() termHashes {
	all := make([]uint64, 0, len(t.Types)+len(t.Tags))
	for _, typ := range t.Types {
		all = append(all, TypeHash(typ))
	}
	for _, tag := range t.Tags {
		all = append(all, TagHash(tag))
	}
	return termHashes{all[:len(t.Types)], all[len(t.Types):]}
}

// Finder iterates over the candidates for a query. It returns every matching event but may also return others, so the
// caller must check each against its record: types and tags are indexed by hash, and a list that would cost more than
// it saves is not used. Like an Iter, a Finder holds no resources between calls and can continue after its end when
// events are added.
type Finder struct {
	ix          *Index
	q           Query
	terms       termHashes
	anyOf       []termHashes
	or          []uint64 // the hash of OrType
	locator     locator  // finds the segments of the query's stream, if it has one
	backwards   bool
	at, scanEnd uint64 // the next offset to examine, and the end of the range left to the caller
	plan        plan
	planSegment *segment // the segment that plan is for
	lookups     int

	tagTable         *mergedTable
	tagTableSegments offsetSource      // the candidates among the segments that tagTable covers
	tagTableOffsets  map[uint64][]byte // by term hash; see mergedStream.offsets
}

// Find returns a Finder that starts at offset from or, backward, at the last offset at or before it. The query's slices
// must not change while the Finder is in use.
func (ix *Index) Find(q Query, from uint64, backwards bool) *Finder {
	f := &Finder{ix: ix, q: q, at: from, backwards: backwards}
	if q.HasKey {
		f.locator = locator{ix: ix, hash: streamHash(q.Topic, q.Key), topic: q.Topic, key: q.Key}
	}
	f.terms, f.anyOf = Terms{q.Types, q.Tags}.hashes(), make([]termHashes, len(q.AnyOf))
	for i, terms := range q.AnyOf {
		f.anyOf[i] = terms.hashes()
	}
	if q.OrType != nil {
		f.or = []uint64{TypeHash(q.OrType)}
	}
	return f
}

// At returns the next offset to examine. All earlier candidates (backward: all later ones) have been returned. It is 0
// at the end of a backward search.
func (f *Finder) At() uint64 { return f.at }

// Lookups returns the number of types, tags and topics that the Finder has looked up on disk.
func (f *Finder) Lookups() int { return f.lookups }

// ScanEnd returns, after a call to Next that found nothing, the end of a range that the caller must scan itself. The
// range starts at the Finder's previous position, and every event in it is a candidate, so listing them would be slower
// than reading them in order. It returns 0 if there is no such range. A backward search always lists the events.
func (f *Finder) ScanEnd() uint64 { return f.scanEnd }

// Next fills dst with the next candidates and returns their number. n can be 0 for a part of the log without
// candidates; more reports whether the log continues. A read failure is errs.Corrupt or a file system error, and the
// next call resumes where the last successful one ended.
func (f *Finder) Next(dst []Posting) (n int, more bool, err error) {
	f.scanEnd = 0
	v := f.ix.view.Load()
	u := f.nextSegment(v)
	switch {
	case u.none():
		return 0, false, nil
	case u.table != nil:
		n, err = f.inTable(u.table, dst)
	default:
		var skipped bool
		if skipped, err = f.skipByTagTable(v, u.sealed); !skipped && err == nil {
			n, err = f.inSegment(u.sealed, dst)
		}
	}
	return n, err == nil, err
}

// nextSegment returns the segment that contains the next offset to examine.
func (f *Finder) nextSegment(v *view) segmentRef {
	if f.backwards && f.at == 0 {
		return segmentRef{}
	}
	u := v.containing(f.at)
	if f.backwards {
		return u
	}
	if u.none() {
		u = v.from(0)
	}
	for !u.none() && u.summary().LastOffset < f.at {
		u = v.from(u.number() + 1)
	}
	return u
}

// summary returns the summary of the segment's current contents.
func (u segmentRef) summary() SegmentSummary {
	if u.sealed != nil {
		return u.sealed.SegmentSummary
	}
	return u.table.summary()
}

// skipSegment advances past a segment.
func (f *Finder) skipSegment(m SegmentSummary) {
	if f.at = m.LastOffset + 1; f.backwards {
		f.at = m.FirstOffset - 1
	}
}

// skipEvent advances past an event.
func (f *Finder) skipEvent(offset uint64) {
	if f.at = offset + 1; f.backwards {
		f.at = offset - 1
	}
}

// inTable implements Next for an active table, and returns the number of postings that it wrote to dst.
func (f *Finder) inTable(t *table, dst []Posting) (int, error) {
	m := t.summary() // read first, so that the plan covers everything up to it
	list := f.tablePlan(t, m).source()
	if f.deferToScan(list, m) {
		return 0, nil
	}
	n := 0
	for n < len(dst) {
		r, err := list.seek(nil, f.at, f.backwards)
		if err != nil {
			return 0, err
		}
		if r.n == 0 || r.first > m.LastOffset {
			f.skipSegment(m)
			return n, nil
		}
		for r.n > 0 && n < len(dst) {
			offset := r.take(f.backwards)
			f.skipEvent(offset)
			if p, ok := t.matchingPosting(offset, &f.q); ok {
				dst[n] = p
				n++
			}
		}
	}
	return n, nil
}

// deferToScan reports whether the rest of the segment consists only of candidates, and if so leaves it to the caller;
// see ScanEnd.
func (f *Finder) deferToScan(list offsetSource, m SegmentSummary) bool {
	if r, ok := list.(run); !ok || f.backwards || r.last() != m.LastOffset || r.first > f.at {
		return false
	}
	f.scanEnd = m.LastOffset
	f.skipSegment(m)
	return true
}

// take removes and returns the run's next offset in the given direction.
func (r *run) take(backwards bool) (offset uint64) {
	r.n--
	if backwards {
		return r.first + r.n
	}
	r.first++
	return r.first - 1
}

// inSegment implements Next for an ingested segment, and returns the number of postings that it wrote to dst. After an
// error, the Finder's position is unchanged.
func (f *Finder) inSegment(s *segment, dst []Posting) (int, error) {
	c, err := f.ix.cursor()
	if err != nil {
		return 0, err
	}
	defer c.release()
	if f.planSegment != s {
		if f.plan, err = f.segmentPlan(c, s); err != nil {
			return 0, err
		}
		f.planSegment = s
	}
	at, list, n := f.at, f.plan.source(), 0
	if f.deferToScan(list, s.SegmentSummary) {
		return 0, nil
	}
	for n < len(dst) {
		r, err := list.seek(c, f.at, f.backwards)
		if err == nil && r.n == 0 {
			f.skipSegment(s.SegmentSummary)
			return n, nil
		}
		for err == nil && r.n > 0 && n < len(dst) {
			offset := r.take(f.backwards)
			f.skipEvent(offset)
			var loc Loc
			var ok bool
			if loc, ok, err = c.loc(s, offset); ok {
				dst[n] = Posting{Offset: offset, Loc: loc}
				n++
			}
		}
		if err != nil {
			f.at = at
			return 0, err
		}
	}
	return n, nil
}
