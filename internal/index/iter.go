package index

// Iter iterates over the events of a stream or a topic in batches. It holds no lock or resource between calls to Next,
// so it can be long-lived, but it is not safe for concurrent use. It also returns events that are added later, so a
// forward Iter can be called again after it has reached the end. It is unaffected by the ingestion of its current
// segment.
type Iter struct {
	ix         *Index
	q          streamQuery
	stream     bool
	from       uint64 // the lowest (backward: highest) revision or offset still to return
	segment    uint64 // the current segment
	in         locator
	listed     postingList
	demands    bool // count toward postingTableDemand
	positioned bool
	ended      bool // only for backward iteration
}

// streamQuery identifies a stream, or a topic if it has no key.
type streamQuery struct {
	hash       uint64
	topic, key []byte
	backwards  bool
}

// Stream iterates over a stream from a revision. A backward iteration starts at the last revision at or before from,
// and ^uint64(0) means the end. The slices must not change while the Iter is in use.
func (ix *Index) Stream(topic, key []byte, from uint64, backwards bool) *Iter {
	q := streamQuery{hash: streamHash(topic, key), topic: topic, key: key, backwards: backwards}
	return &Iter{ix: ix, q: q, stream: true, from: from, in: locator{ix: ix, hash: q.hash, topic: topic, key: key}}
}

// Topic iterates over a topic from an offset. A backward iteration starts at the last offset at or before from, and
// ^uint64(0) means the end. The slice must not change while the Iter is in use.
func (ix *Index) Topic(topic []byte, from uint64, backwards bool) *Iter {
	return &Iter{ix: ix, q: streamQuery{topic: topic, backwards: backwards}, from: from}
}

// Close does nothing, because an Iter currently holds no resources.
func (it *Iter) Close() {}

// Next fills dst with the next postings and returns their number, or 0 at the end. A short result does not imply the
// end. A read failure is errs.Corrupt or a file system error, and the next call resumes where the last successful one
// ended.
func (it *Iter) Next(dst []Posting) (int, error) {
	if it.ended || len(dst) == 0 {
		return 0, nil
	}
	v := it.ix.view.Load()
	if !it.positioned {
		if err := it.seek(v); err != nil {
			return 0, err
		}
		it.positioned = true
	}
	if it.q.backwards {
		return it.nextBackward(v, dst)
	}
	return it.nextForward(v, dst)
}

// nextSegment returns the next segment to search.
func (it *Iter) nextSegment(v *view, number uint64) (segmentRef, error) {
	if it.stream {
		return it.in.nextSegment(v, number, it.q.backwards)
	}
	return v.withTopic(it.q.topic, number, it.q.backwards), nil
}

// nextForward fills dst from the first segment, at or after the current one, that has postings left.
func (it *Iter) nextForward(v *view, dst []Posting) (int, error) {
	for number := it.segment; ; number = it.segment + 1 {
		u, err := it.nextSegment(v, number)
		if err != nil || u.none() {
			return 0, err
		}
		n, err := it.fill(v, u, dst)
		if err != nil {
			return 0, err
		}
		it.segment = u.number()
		if n > 0 {
			it.from = it.positionOf(&dst[n-1]) + 1
			return n, nil
		}
	}
}

// nextBackward fills dst from the last segment, at or before the current one, that has postings left.
func (it *Iter) nextBackward(v *view, dst []Posting) (int, error) {
	for number := it.segment; ; number = it.segment - 1 {
		u, err := it.nextSegment(v, number)
		if err != nil {
			return 0, err
		}
		if u.none() {
			break
		}
		n, err := it.fill(v, u, dst)
		if err != nil {
			return 0, err
		}
		it.segment = u.number()
		if n > 0 {
			it.from = it.positionOf(&dst[n-1]) - 1
			it.ended = it.from == 0
			return n, nil
		}
		if it.segment == 0 {
			break
		}
	}
	it.ended = true
	return 0, nil
}

// positionOf returns the position of a posting in the unit of it.from: its revision for a stream, or its offset for a
// topic.
func (it *Iter) positionOf(p *Posting) uint64 {
	if it.stream {
		return p.Revision
	}
	return p.Offset
}

// fill reads postings from one segment of v. A topic iteration does not use v.
func (it *Iter) fill(v *view, u segmentRef, dst []Posting) (int, error) {
	switch {
	case u.table != nil && it.stream:
		return u.table.streamRows(&it.q, it.from, dst), nil
	case u.table != nil:
		return u.table.topicRows(it.q.topic, it.from, it.q.backwards, dst), nil
	case u.sealed.Events == 0:
		return 0, nil
	case it.stream:
		if listed, err := it.listed.in(v, u.sealed, &it.in); len(listed) > 0 || err != nil {
			return copyListed(dst, listed, it.from, it.q.backwards), err
		}
	}
	c, err := it.ix.cursor()
	if err != nil {
		return 0, err
	}
	defer c.release()
	if !it.stream {
		return c.topicPostings(u.sealed, &it.q, it.from, dst)
	}
	n, err := c.streamPostings(u.sealed, &it.q, it.from, dst)
	if it.demands && n > 0 && !c.block.entry.external {
		it.ix.countDemand(v, u.sealed)
	}
	return n, err
}

// seek finds the starting segment.
func (it *Iter) seek(v *view) error {
	switch {
	case !it.stream:
		it.seekOffset(v)
	case it.q.backwards:
		it.segment = ^uint64(0)
	case it.from > 1:
		return it.seekRevision(v)
	}
	return nil
}

// seekOffset finds the starting segment of a topic iteration.
func (it *Iter) seekOffset(v *view) {
	u := v.containing(it.from)
	switch {
	case !u.none():
		it.segment = u.number()
	case it.q.backwards:
		it.ended = true
	}
}

// seekRevision searches backward from the newest segment for the one with the revision, because most reads start near
// the end.
func (it *Iter) seekRevision(v *view) error {
	back := &Iter{ix: it.ix, q: it.q, stream: true, from: it.from - 1, segment: ^uint64(0), positioned: true, in: it.in.cloneUncached()}
	back.q.backwards = true
	var one [1]Posting
	n, err := back.Next(one[:])
	if n > 0 {
		it.segment = back.segment
	}
	it.listed = back.listed
	return err
}

// streamPostings reads a stream's postings from a segment.
func (c *cursor) streamPostings(s *segment, q *streamQuery, from uint64, dst []Posting) (int, error) {
	e, ok, err := c.stream(s, q.topic, q.key)
	if !ok || (!q.backwards && e.lastRevision < from) {
		return 0, err
	}
	c.postingBuf = c.postingBuf[:0]
	if e.external {
		err = c.loadExternal(s, e, from, q.backwards)
	} else {
		c.postingBuf, err = e.inlinePostings(c.postingBuf)
		reverse(c.postingBuf) // oldest first, like external postings
	}
	if err != nil {
		return 0, c.readError(err)
	}
	return c.locate(s, postingsFrom(c.postingBuf, from, q.backwards), q.backwards, dst)
}

// reverse reverses the postings in place.
func reverse(s []relPosting) {
	for i, j := 0, len(s)-1; i < j; i, j = i+1, j-1 {
		s[i], s[j] = s[j], s[i]
	}
}

// loadExternal loads only the key that contains the first posting to return.
func (c *cursor) loadExternal(s *segment, e *streamEntry, from uint64, backwards bool) error {
	number, gaps := e.number, e.gaps
	c.key = appendNumbered(c.key[:0], s.Segment, kindPosting, number, from)
	v, ok, err := c.atOrBefore(c.key, keyPrefixLen+4)
	if err != nil {
		return err
	}
	if ok {
		if c.postingBuf, err = readPostings(c.postingBuf, v, keySuffix(c.it.Key()), gaps); err != nil {
			return err
		}
		if backwards || c.postingBuf[len(c.postingBuf)-1].revision >= from {
			return nil
		}
		c.postingBuf = c.postingBuf[:0]
	} else if backwards {
		return nil
	}
	c.it.SeekGE(c.key)
	if v, ok, err = c.value(c.key[:keyPrefixLen+4]); ok {
		c.postingBuf, err = readPostings(c.postingBuf, v, keySuffix(c.it.Key()), gaps)
	}
	return err
}

// postingsFrom returns the postings at or after a revision or, backward, at or before it.
func postingsFrom(postings []relPosting, from uint64, backwards bool) []relPosting {
	lo, hi := 0, len(postings)
	for lo < hi {
		m := (lo + hi) / 2
		if postings[m].revision < from || backwards && postings[m].revision == from {
			lo = m + 1
		} else {
			hi = m
		}
	}
	if backwards {
		return postings[:lo]
	}
	return postings[lo:]
}

// locate resolves relative postings to record locations, in the requested direction.
func (c *cursor) locate(s *segment, postings []relPosting, backwards bool, dst []Posting) (int, error) {
	n := min(len(postings), len(dst))
	for i := range n {
		sp := postings[i]
		if backwards {
			sp = postings[len(postings)-1-i]
		}
		offset := s.FirstOffset + sp.offset
		loc, ok, err := c.loc(s, offset)
		if err != nil {
			return 0, err
		}
		if !ok {
			return 0, c.readError(errMalformed)
		}
		dst[i] = Posting{Offset: offset, Revision: sp.revision, Loc: loc}
	}
	return n, nil
}

// topicPostings reads a topic's postings from a segment.
func (c *cursor) topicPostings(s *segment, q *streamQuery, from uint64, dst []Posting) (int, error) {
	t, ok, err := c.topic(s, q.topic)
	if !ok {
		return 0, err
	}
	if err := c.readRuns(s, t.number, from, q.backwards); err != nil {
		return 0, err
	}
	n := 0
	for i := range c.runs {
		r := &c.runs[i]
		if q.backwards {
			r = &c.runs[len(c.runs)-1-i]
		}
		if n, err = c.fromRun(s, *r, from, q.backwards, dst, n); err != nil || n == len(dst) {
			break
		}
	}
	return n, err
}

// readRuns loads the key that contains the first posting to return.
func (c *cursor) readRuns(s *segment, number uint32, from uint64, backwards bool) error {
	c.runs = c.runs[:0]
	c.key = appendNumbered(c.key[:0], s.Segment, kindRun, number, from)
	v, ok, err := c.atOrBefore(c.key, keyPrefixLen+4)
	if err != nil {
		return err
	}
	if ok {
		if c.runs, err = readRuns(c.runs, keySuffix(c.it.Key()), v); err != nil {
			return c.readError(err)
		}
		if last := c.runs[len(c.runs)-1]; backwards || last.first+last.n > from {
			return nil
		}
		c.runs = c.runs[:0]
	} else if backwards {
		return nil
	}
	c.it.SeekGE(c.key)
	if v, ok, err = c.value(c.key[:keyPrefixLen+4]); ok {
		if c.runs, err = readRuns(c.runs, keySuffix(c.it.Key()), v); err != nil {
			return c.readError(err)
		}
	}
	return err
}

// fromRun adds a run's postings to dst after the first n, and returns the new count.
func (c *cursor) fromRun(s *segment, r run, from uint64, backwards bool, dst []Posting, n int) (int, error) {
	first, last := r.first, r.first+r.n-1
	if backwards {
		last = min(last, from)
	} else {
		first = max(first, from)
	}
	for first <= last && n < len(dst) {
		offset := first
		if backwards {
			offset = last
			last--
		} else {
			first++
		}
		loc, ok, err := c.loc(s, offset)
		if err != nil {
			return 0, err
		}
		if !ok {
			return 0, c.readError(errMalformed)
		}
		dst[n] = Posting{Offset: offset, Loc: loc}
		n++
	}
	return n, nil
}
