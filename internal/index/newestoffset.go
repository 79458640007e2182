package index

import "slices"

// NewestExcluding returns the offset of the newest event, at or before last, that is in none of the given topics, or 0 if
// there is none. It reads no segment before the one that contains that event.
func (ix *Index) NewestExcluding(topics []string, last uint64) (uint64, error) {
	for v := ix.view.Load(); last > 0; {
		u := v.containing(last)
		if u.none() {
			return last, nil
		}
		first := max(u.summary().FirstOffset, 1)
		left, err := ix.newestBut(u, topics, last)
		if left >= first || err != nil {
			return left, err
		}
		last = first - 1
	}
	return 0, nil
}

// newestBut implements NewestExcluding for one segment. The result is below the segment's first offset if there is no such
// event.
func (ix *Index) newestBut(u segmentRef, topics []string, last uint64) (uint64, error) {
	newest := make([]uint64, len(topics)) // per topic, the newest offset up to last
	next := func(i int) error {
		it := Iter{ix: ix, q: streamQuery{topic: []byte(topics[i]), backwards: true}, from: last}
		var one [1]Posting
		_, err := it.fill(u, one[:])
		newest[i] = one[0].Offset
		return err
	}
	for i := range topics {
		if err := next(i); err != nil {
			return 0, err
		}
	}
	for {
		i := slices.Index(newest, last)
		if i < 0 || last == 0 {
			return last, nil
		}
		last--
		if err := next(i); err != nil {
			return 0, err
		}
	}
}
