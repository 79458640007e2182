package index

import "slices"

// NewestExcluding returns the offset of the newest event, at or before last, that is in none of the given topics, or 0
// if there is none. It skips segments that contain only those topics, without reading their postings.
func (ix *Index) NewestExcluding(topics []string, last uint64) (uint64, error) {
	for v := ix.view.Load(); last > 0; {
		u := v.containing(last)
		if u.none() {
			return last, nil
		}
		first := max(u.summary().FirstOffset, 1)
		excluded, err := ix.eventsIn(u, topics)
		if err != nil {
			return 0, err
		}
		if last > u.summary().LastOffset || excluded <= u.summary().LastOffset-first {
			if left, err := ix.newestExcludingIn(u, topics, last); left >= first || err != nil {
				return left, err
			}
		}
		last = first - 1
	}
	return 0, nil
}

// eventsIn returns the number of a segment's events that are in the given topics.
func (ix *Index) eventsIn(u segmentRef, topics []string) (n uint64, err error) {
	if u.table != nil {
		for _, topic := range topics {
			n += u.table.topicEvents([]byte(topic))
		}
		return n, nil
	}
	c, err := ix.cursor()
	if err != nil {
		return 0, err
	}
	defer c.release()
	for _, topic := range topics {
		e, _, err := c.topic(u.sealed, []byte(topic))
		if err != nil {
			return 0, err
		}
		n += e.events
	}
	return n, nil
}

// newestExcludingPostings is the number of postings that newestExcludingIn reads at a time.
const newestExcludingPostings = 256

// newestExcludingIn implements NewestExcluding for one segment. The result is below the segment's first offset if there
// is no such event.
func (ix *Index) newestExcludingIn(u segmentRef, topics []string, last uint64) (uint64, error) {
	buffers := make([][newestExcludingPostings]Posting, len(topics))
	newest := make([][]Posting, len(topics)) // per topic, the newest postings up to last
	read := func(i int) error {
		it := Iter{ix: ix, q: streamQuery{topic: []byte(topics[i]), backwards: true}, from: last}
		n, err := it.fill(nil, u, buffers[i][:])
		newest[i] = buffers[i][:n]
		return err
	}
	for i := range topics {
		if err := read(i); err != nil {
			return 0, err
		}
	}
	for {
		i := slices.IndexFunc(newest, func(p []Posting) bool { return len(p) > 0 && p[0].Offset == last })
		if i < 0 {
			return last, nil
		}
		last--
		if newest[i] = newest[i][1:]; len(newest[i]) == 0 {
			if err := read(i); err != nil {
				return 0, err
			}
		}
	}
}
