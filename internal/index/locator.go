package index

import "sort"

// locator finds the segments that may contain a stream. For the segments under a merged table, one lookup gives the
// exact set.
type locator struct {
	ix         *Index
	hash       uint64
	topic, key []byte
	states     bool // ignore the stream unless it has snapshots

	id streamID     // computed on first use
	of *mergedTable // the table that mergedStream was read from
	mergedStream
}

// cloneUncached returns a copy without the cached result, for use by another iterator.
func (h locator) cloneUncached() locator {
	h.of, h.mergedStream = nil, mergedStream{}
	return h
}

// nextSegment returns the first segment at or after number that may contain the stream or, backward, the last one at or
// before it.
func (h *locator) nextSegment(v *view, number uint64, backwards bool) (segmentRef, error) {
	s, err := h.sealed(v, number, backwards)
	j := sort.Search(len(v.active), func(j int) bool { return v.active[j].segment >= number })
	if backwards && (j == len(v.active) || v.active[j].segment > number) {
		j--
	}
	return firstInDirection(s, at(v.active, j), backwards), err
}

// sealed is like nextSegment for the ingested segments that have no active table.
func (h *locator) sealed(v *view, number uint64, backwards bool) (*segment, error) {
	i, step := sort.Search(len(v.sealed), func(i int) bool { return v.sealed[i].Segment >= number }), 1
	if backwards {
		if step = -1; i == len(v.sealed) || v.sealed[i].Segment > number {
			i--
		}
	}
	for i >= 0 && i < len(v.sealed) {
		if i < v.covered {
			at, ok, err := h.nextInMerged(v, i, backwards)
			if err != nil {
				return nil, err
			}
			if i = at; !ok {
				continue
			}
		}
		if s := v.sealed[i]; (i < v.covered || s.has(h.hash)) && v.table(s.Segment) == nil {
			return s, nil
		}
		i += step
	}
	return nil, nil
}

// nextInMerged consults the merged table that covers segment i. It returns the next segment that contains the stream
// or, with ok false, the first segment beyond the table.
func (h *locator) nextInMerged(v *view, i int, backwards bool) (next int, ok bool, err error) {
	first, m := -v.dropped, v.merged[0]
	for k := 1; i >= first+len(m.covers); k++ {
		first, m = first+len(m.covers), v.merged[k]
	}
	if err := h.load(m); err != nil {
		return 0, false, err
	}
	at := sort.Search(len(h.in), func(k int) bool { return first+int(h.in[k]) >= i })
	if backwards && (at == len(h.in) || first+int(h.in[at]) > i) {
		at--
	}
	switch {
	case at >= 0 && at < len(h.in) && first+int(h.in[at]) >= 0:
		return first + int(h.in[at]), true, nil
	case backwards:
		return max(first, 0) - 1, false, nil
	}
	return first + len(m.covers), false, nil
}

// streamID returns the stream's ID in merged tables.
func (h *locator) streamID() streamID {
	if h.id == (streamID{}) {
		h.id = streamIDOf(h.topic, h.key)
	}
	return h.id
}

// load looks up the stream in the merged table m, unless the result for m is cached. Afterwards h.in lists the segments
// that contain it.
func (h *locator) load(m *mergedTable) error {
	if h.of == m {
		return nil
	}
	h.of = nil
	ok, err := m.find(h.streamID(), &h.mergedStream)
	if err != nil {
		return h.ix.readError(err)
	}
	if !ok || h.states && !h.mergedStream.states {
		h.in = h.in[:0]
	}
	h.of = m
	return nil
}
