package repository

import "slices"

// SegmentBytes returns the stored size of each segment's newest generation, and that of the older generations that were
// replaced after an erasure.
func (c *Catalog) SegmentBytes() (current, replaced int64) {
	removals := map[uint32][]uint64{} // by shard
	for i := range c.Erasures {
		if e := &c.Erasures[i]; e.Removal > 0 {
			removals[e.Shard] = append(removals[e.Shard], e.Removal)
		}
	}
	for _, chain := range c.Chains {
		erasures := removals[chain.ID.Shard]
		slices.Sort(erasures)
		for i := range chain.Segments {
			s, later := &chain.Segments[i], chain.Segments[i+1:]
			if len(later) == 0 || later[0].First != s.First {
				current += s.storedBytes()
				continue
			}
			next, _ := slices.BinarySearch(erasures, max(s.First, s.Generation+1))
			if next < len(erasures) && erasures[next] <= later[0].Generation {
				replaced += s.storedBytes()
			}
		}
	}
	return current, replaced
}
