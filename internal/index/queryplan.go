package index

import (
	"bytes"
	"cmp"
	"slices"
)

const (
	// maxListRatio is how many times longer than the shortest list another list can be and still be worth intersecting.
	// Checking a list for an event takes about a microsecond, the same as reading the record.
	maxListRatio = 16
	// prefixEvents limits the events that are collected in one segment for a key prefix.
	prefixEvents = 16 << 10
)

// plan holds the offset lists that apply to a query in one segment, shortest first. Without lists, every event in the
// segment is a candidate.
type plan struct {
	all   run // all offsets of the segment
	lists []sizedList
	none  bool         // the segment has no matches
	found offsetSource // the cached result of source
}

// sizedList is an offset list with its length, or an upper bound for it.
type sizedList struct {
	n    uint64
	list offsetSource
}

// require adds a list that all matches must be in. An empty list means that the segment has no matches.
func (p *plan) require(n uint64, list offsetSource) {
	if p.none = p.none || n == 0; !p.none {
		p.lists = append(p.lists, sizedList{n, list})
	}
}

// shortestLen returns the length of the shortest list.
func (p *plan) shortestLen() uint64 {
	n := p.all.n
	for _, l := range p.lists {
		n = min(n, l.n)
	}
	return n
}

// source returns the intersection of the useful lists. If most of the segment's events are candidates, it returns all
// of them.
func (p *plan) source() offsetSource {
	if p.found != nil {
		return p.found
	}
	slices.SortStableFunc(p.lists, func(a, b sizedList) int { return compare(a.n, b.n) })
	p.found = p.all
	switch {
	case p.none:
		p.found = run{}
	case len(p.lists) > 0 && p.lists[0].n <= p.all.n/2:
		var all intersection
		for _, l := range p.lists {
			if l.n <= maxListRatio*p.lists[0].n {
				all = append(all, l.list)
			}
		}
		if p.found = all; len(all) == 1 {
			p.found = all[0]
		}
	}
	return p.found
}

// segmentPlan returns the plan for the query in an ingested segment.
func (f *Finder) segmentPlan(c *cursor, s *segment) (plan, error) {
	p := plan{all: run{s.FirstOffset, s.LastOffset + 1 - s.FirstOffset}}
	unindexed := run{s.LastOffset + 1 - s.unindexed, s.unindexed}
	err := f.planFilter(&p, func(p *plan, hashes []uint64) error {
		return f.planTerms(c, p, s, hashes, unindexed)
	})
	if p.none || err != nil {
		return p, err
	}
	f.lookups++
	return p, f.planNames(c, &p, s)
}

// planFilter adds the query's type and tag conditions to p. require adds the list of events that have any of the given
// terms.
func (f *Finder) planFilter(p *plan, require func(p *plan, hashes []uint64) error) error {
	if f.or == nil {
		return f.planTypesAndTags(p, require)
	}
	filter, or := plan{all: p.all}, plan{all: p.all}
	if err := cmp.Or(f.planTypesAndTags(&filter, require), require(&or, f.or)); err != nil {
		return err
	}
	p.requireUnion(&filter, &or)
	return nil
}

// planTypesAndTags restricts p to the events that match the query's types and tags, and one of its alternatives. require
// restricts a plan to the events that have any of the given terms.
func (f *Finder) planTypesAndTags(p *plan, require func(p *plan, hashes []uint64) error) error {
	if err := f.terms.plan(p, require); err != nil || p.none || len(f.anyOf) == 0 {
		return err
	}
	if len(f.anyOf) == 1 {
		return f.anyOf[0].plan(p, require)
	}
	plans := make([]*plan, len(f.anyOf))
	for i, terms := range f.anyOf {
		plans[i] = &plan{all: p.all}
		if err := terms.plan(plans[i], require); err != nil {
			return err
		}
	}
	p.requireUnion(plans...)
	return nil
}

// plan restricts p to the events that have all the tags and any of the types. It starts with the tags, because a segment
// is more likely to lack one.
func (t termHashes) plan(p *plan, require func(p *plan, hashes []uint64) error) error {
	for i := range t.tags {
		if err := require(p, t.tags[i:i+1]); err != nil || p.none {
			return err
		}
	}
	return require(p, t.types)
}

// requireUnion restricts the plan to the events that match any of the given plans.
func (p *plan) requireUnion(plans ...*plan) {
	var any union
	n := uint64(0)
	for _, one := range plans {
		if !one.none {
			n += one.shortestLen()
			any = append(any, one.source())
		}
	}
	p.require(n, any.simplified())
}

// planTerms requires any of the given types or tags.
func (f *Finder) planTerms(c *cursor, p *plan, s *segment, hashes []uint64, unindexed run) error {
	if len(hashes) == 0 {
		return nil
	}
	var any union
	n := unindexed.n
	if n > 0 {
		any = append(any, unindexed)
	}
	for _, hash := range hashes {
		if listed := offsetsIn(f.tagTableOffsets[hash], s); len(listed) > 0 {
			n += uint64(len(listed))
			any = append(any, listed)
			continue
		}
		f.lookups++
		e, ok, err := c.term(s, hash)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		var list offsetSource = &storedRuns{s: s, number: e.number}
		if !e.external {
			runs, err := e.runs(s.FirstOffset)
			if err != nil {
				return c.readError(err)
			}
			list = runList(runs)
		}
		n += e.count
		any = append(any, list)
	}
	p.require(n, any.simplified())
	return nil
}

// simplified returns the union's only element if it has just one, and otherwise the union.
func (u union) simplified() offsetSource {
	if len(u) == 1 {
		return u[0]
	}
	return u
}

// planNames requires the query's topic, stream or key prefix.
func (f *Finder) planNames(c *cursor, p *plan, s *segment) error {
	switch {
	case f.q.HasKey:
		return f.planStream(c, p, s)
	case f.q.Topic == nil:
		return nil
	}
	t, _, err := c.topic(s, f.q.Topic)
	if err != nil {
		return err
	}
	if p.require(t.events, &storedRuns{s: s, number: t.number}); p.none || len(f.q.KeyPrefix) == 0 {
		return nil
	}
	list, whole, err := c.eventsWithPrefix(s, f.q.Topic, f.q.KeyPrefix, min(prefixEvents, p.shortestLen()))
	if whole && err == nil {
		p.require(uint64(len(list)), list)
	}
	return err
}

// planStream requires the query's stream in an ingested segment, unless its list is too long to be useful.
func (f *Finder) planStream(c *cursor, p *plan, s *segment) error {
	if held, err := f.locator.sealed(f.ix.view.Load(), s.Segment, false); err != nil || held != s {
		p.none = true
		return err
	}
	e, ok, err := c.stream(s, f.q.Topic, f.q.Key)
	if err != nil {
		return err
	}
	if !ok {
		p.none = true
		return nil
	}
	if e.count > maxListRatio*p.shortestLen() || e.count > p.all.n/2 {
		return nil // the list would not be used
	}
	list, err := c.offsetsOf(s, *e, nil)
	p.require(uint64(len(list)), list)
	return err
}

// offsetsOf appends the offsets of a stream's events in a segment, oldest first. It moves the cursor if the postings
// are external.
func (c *cursor) offsetsOf(s *segment, e streamEntry, dst runList) (runList, error) {
	c.postingBuf = c.postingBuf[:0]
	if !e.external {
		var err error
		c.postingBuf, err = e.inlinePostings(c.postingBuf)
		reverse(c.postingBuf)
		return c.appendOffsets(s, dst), c.readError(err)
	}
	prefix := appendNumbered(nil, s.Segment, kindPosting, e.number, 0)
	prefix = prefix[:len(prefix)-8]
	for ok := c.it.SeekGE(prefix); ok; ok = c.it.Next() {
		v, inRange, err := c.value(prefix)
		if err != nil || !inRange {
			return dst, err
		}
		if c.postingBuf, err = readPostings(c.postingBuf[:0], v, keySuffix(c.it.Key()), e.gaps); err != nil {
			return dst, c.readError(err)
		}
		dst = c.appendOffsets(s, dst)
	}
	return dst, c.readError(c.it.Error())
}

// appendOffsets appends the offsets in c.postingBuf to dst, each as a run of one.
func (c *cursor) appendOffsets(s *segment, dst runList) runList {
	for _, sp := range c.postingBuf {
		dst = append(dst, run{s.FirstOffset + sp.offset, 1})
	}
	return dst
}

// eventsWithPrefix collects the events of the topic's streams whose keys start with prefix. whole is false if there are
// more than limit.
func (c *cursor) eventsWithPrefix(s *segment, topic, prefix []byte, limit uint64) (list runList, whole bool, err error) {
	var long []streamEntry
	var bad error
	n := uint64(0)
	err = c.walk(s, &listQuery{topic: topic, prefix: prefix}, func(e *streamEntry) bool {
		switch n += e.count; {
		case n > limit:
			return false
		case e.external:
			long = append(long, *e)
		default:
			list, bad = c.offsetsOf(s, *e, list)
		}
		return bad == nil
	})
	if err = cmp.Or(err, bad); err != nil || n > limit {
		return nil, false, err
	}
	for _, e := range long {
		if list, err = c.offsetsOf(s, e, list); err != nil {
			return nil, false, err
		}
	}
	slices.SortFunc(list, func(a, b run) int { return compare(a.first, b.first) })
	return list, true, nil
}

// tablePlan returns the plan for the query in an active table, for the events up to its summary m.
func (f *Finder) tablePlan(t *table, m SegmentSummary) *plan {
	defer t.runlock(t.rlock())
	p := &plan{all: run{m.FirstOffset, m.LastOffset + 1 - m.FirstOffset}}
	var unindexed run
	if until := t.terms.firstUnindexed; until != 0 && until <= m.LastOffset {
		unindexed = run{until, m.LastOffset + 1 - until}
	}
	_ = f.planFilter(p, func(p *plan, hashes []uint64) error { // cannot fail for an in-memory table
		t.planTerms(p, hashes, unindexed)
		return nil
	})
	if f.q.Topic == nil {
		return p
	}
	if i, ok := t.byTopic[string(f.q.Topic)]; ok {
		rows := t.topics[i].rows
		p.require(uint64(len(rows)), rowList{t, rows})
	} else {
		p.none = true
	}
	if f.q.HasKey && !p.none {
		t.planStream(p, f)
	}
	return p
}

// planTerms requires any of the given types or tags. unindexed is the range whose terms are not indexed, all of which
// are candidates.
func (t *table) planTerms(p *plan, hashes []uint64, unindexed run) {
	if len(hashes) == 0 {
		return
	}
	var any union
	n := unindexed.n
	if n > 0 {
		any = append(any, unindexed)
	}
	for _, hash := range hashes {
		if r := t.terms.find(hash); r != nil {
			rows := r.rows()
			n += uint64(len(rows))
			any = append(any, rowList{t, rows})
		}
	}
	p.require(n, any.simplified())
}

// planStream adds a stream's rows if there are few enough to be useful.
func (t *table) planStream(p *plan, f *Finder) {
	i, ok := t.findStream(f.locator.hash, f.q.Topic, f.q.Key)
	if !ok {
		p.none = true
		return
	}
	s := t.streams.at(i)
	if uint64(s.count) > p.shortestLen() {
		return
	}
	rows := make([]uint32, 0, s.count)
	for at := s.first; at != noRow; at = t.rows.at(at).next {
		rows = append(rows, at)
	}
	p.require(uint64(len(rows)), rowList{t, rows})
}

// matchingPosting returns the posting at offset if its topic and key match the query.
func (t *table) matchingPosting(offset uint64, q *Query) (Posting, bool) {
	defer t.runlock(t.rlock())
	i := t.atOffset(offset)
	if i >= t.rows.len() {
		return Posting{}, false
	}
	r := t.rows.at(i)
	p := Posting{Offset: t.base + uint64(r.offset), Loc: t.loc(r)}
	if p.Offset != offset {
		return p, false
	}
	if q.Topic == nil {
		return p, true
	}
	s := t.streams.at(r.stream)
	key := t.key(s)
	return p, t.topics[s.topic].name == string(q.Topic) && (!q.HasKey || bytes.Equal(key, q.Key)) && bytes.HasPrefix(key, q.KeyPrefix)
}
