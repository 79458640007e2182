package index

import "sort"

// Counts returns the number of events recorded in each interval [times[i], times[i+1]), for one topic or, if topic is
// empty, for all. The times are ascending Unix nanoseconds. A segment that lies within one interval costs one key
// lookup, and a segment that contains a boundary a few more. No event is read.
func (ix *Index) Counts(topic []byte, times []int64) ([]uint64, error) {
	if len(times) < 2 {
		return nil, nil
	}
	k := &counter{ix: ix, topic: topic, times: times, before: make([]uint64, len(times))}
	v := ix.view.Load()
	for number := uint64(0); k.next < len(k.times); number++ {
		u, err := v.from(number), error(nil)
		if u.none() {
			break
		}
		switch m := v.mergedFrom(u.number()); {
		case m != nil && k.canCountWhole(m):
			k.sum += m.topics[string(topic)]
			number = m.last().Segment
			continue
		case u.table != nil:
			k.table(u.table)
		default:
			err = k.segment(u.sealed)
		}
		if err != nil {
			return nil, err
		}
		number = u.number()
	}
	if !k.growing {
		k.finish()
	}
	counts := make([]uint64, len(times)-1)
	for i := range counts {
		counts[i] = k.before[i+1] - k.before[i]
	}
	return counts, nil
}

// counter holds the state of Counts as it walks the segments. before[i] is the number of events recorded before
// times[i], excluding segments that end before times[0].
type counter struct {
	ix      *Index
	topic   []byte
	times   []int64
	next    int // the first time that no visited segment reaches
	before  []uint64
	sum     uint64 // events in the visited segments
	growing bool   // the last table has already filled the rest of before
}

// canCountWhole reports whether a merged table can be counted as a whole: it has the topic's total, and no interval
// boundary falls within its segments.
func (k *counter) canCountWhole(m *mergedTable) bool {
	return len(k.topic) > 0 && m.covers[0].LastTime >= k.times[0] && m.lastTime() < k.times[k.next]
}

// finish completes the count for the times that are later than every visited segment.
func (k *counter) finish() {
	for i := k.next; i < len(k.times); i++ {
		k.before[i] = k.sum
	}
}

// table adds the events of an active table to the count.
func (k *counter) table(t *table) {
	m := t.summary()
	for i := k.next; i < len(k.times); i++ {
		k.before[i] = k.sum + t.countBefore(k.topic, k.times[i])
	}
	for k.next < len(k.times) && m.Events > 0 && k.times[k.next] <= m.LastTime {
		k.next++
	}
	k.sum += t.countBefore(k.topic, m.LastTime+1)
	k.growing = !t.frozen.Load()
}

// countBefore counts the events recorded before a time, for one topic or all.
func (t *table) countBefore(topic []byte, at int64) uint64 {
	defer t.runlock(t.rlock())
	if len(topic) == 0 {
		return uint64(sort.Search(int(t.rows.len()), func(i int) bool { return t.rows.at(uint32(i)).time >= at }))
	}
	i, ok := t.byTopic[string(topic)]
	if !ok {
		return 0
	}
	rows := t.topics[i].rows
	return uint64(sort.Search(len(rows), func(i int) bool { return t.rows.at(rows[i]).time >= at }))
}

// segment adds the events of an ingested segment to the count.
func (k *counter) segment(s *segment) error {
	k.growing = false
	if s.LastTime < k.times[0] {
		return nil
	}
	c, err := k.ix.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	total, number := s.Events, uint32(0)
	if len(k.topic) > 0 {
		e, _, err := c.topic(s, k.topic)
		if err != nil {
			return err
		}
		total, number = e.events, e.number
	}
	for at := s.FirstOffset; k.next < len(k.times) && k.times[k.next] <= s.LastTime; k.next++ {
		if total > 0 {
			if at, err = c.firstAt(s, at, k.times[k.next]); err != nil {
				return err
			}
			if k.before[k.next], err = k.rank(c, s, number, at); err != nil {
				return err
			}
		}
		k.before[k.next] += k.sum
	}
	k.sum += total
	return nil
}

// firstAt returns the offset of the first event, at or after from, that was recorded at or after t. The segment's last
// event must qualify. Consecutive targets are usually close together, so it uses an exponential search.
func (c *cursor) firstAt(s *segment, from uint64, t int64) (uint64, error) {
	lo, hi := from, s.LastOffset
	for step := uint64(1); lo < hi; step *= 2 {
		p, err := c.firstFrom(s, min(lo+step-1, hi))
		if err != nil {
			return 0, err
		}
		if p.time >= t {
			hi = min(lo+step-1, hi)
			break
		}
		lo = p.offset + 1
	}
	return c.search(s, lo, hi, t)
}

// search is the binary search for firstAt. Every event below lo is too early, and the first at or after hi is not.
func (c *cursor) search(s *segment, lo, hi uint64, t int64) (uint64, error) {
	for lo < hi {
		middle := lo + (hi-lo)/2
		p, err := c.firstFrom(s, middle)
		if err != nil {
			return 0, err
		}
		if p.time >= t {
			hi = middle
		} else {
			lo = p.offset + 1
		}
	}
	p, err := c.firstFrom(s, lo)
	return p.offset, err
}

// rank counts a segment's events before an offset: those of the counter's topic, which has the given number in this
// segment, or all of them.
func (k *counter) rank(c *cursor, s *segment, number uint32, offset uint64) (uint64, error) {
	if len(k.topic) > 0 {
		return c.rankRuns(s, number, offset)
	}
	if s.Events == s.LastOffset+1-s.FirstOffset {
		return offset - s.FirstOffset, nil
	}
	return c.rankAll(s, offset)
}

// rankRuns counts the events before an offset in the list of runs with the given number.
func (c *cursor) rankRuns(s *segment, number uint32, offset uint64) (uint64, error) {
	c.key = appendNumbered(c.key[:0], s.Segment, kindRun, number, offset)
	v, ok, err := c.atOrBefore(c.key, keyPrefixLen+4)
	if !ok {
		return 0, err
	}
	in := decoder{b: v}
	n := in.uvarint()
	if c.runs, err = readRuns(c.runs[:0], keySuffix(c.it.Key()), v); err != nil {
		return 0, c.readError(err)
	}
	for _, r := range c.runs {
		if r.first >= offset {
			break
		}
		n += min(r.n, offset-r.first)
	}
	return n, nil
}

// rankAll counts by scanning the locations, for a segment from which events were removed.
func (c *cursor) rankAll(s *segment, offset uint64) (n uint64, err error) {
	for at := s.FirstOffset; ; {
		p, err := c.firstFrom(s, at)
		if err != nil || p.offset >= offset {
			return n, err
		}
		locations := c.group.locations.p
		i := sort.Search(len(locations), func(i int) bool { return locations[i].offset >= offset })
		j := sort.Search(len(locations), func(i int) bool { return locations[i].offset >= p.offset })
		n += uint64(i - j)
		if at = locations[len(locations)-1].offset + 1; i < len(locations) || at > s.LastOffset {
			return n, nil
		}
	}
}
