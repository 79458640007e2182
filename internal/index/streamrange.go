package index

// StreamBefore iterates backward over a stream from a revision that is in the given segment or an earlier one. It does
// not search later segments.
func (ix *Index) StreamBefore(segment uint64, topic, key []byte, revision uint64) *Iter {
	it := ix.Stream(topic, key, revision, true)
	it.segment, it.positioned = segment, true
	return it
}

// StreamFromSegment iterates over a stream from its first event in the given segment or a later one.
func (ix *Index) StreamFromSegment(segment uint64, topic, key []byte) *Iter {
	it := ix.Stream(topic, key, 1, false)
	it.segment, it.positioned = segment, true
	return it
}
