package index

// Metrics describes the index's current size and activity.
type Metrics struct {
	// Segments counts the ingested segments and Tables the active tables.
	Segments, Tables int
	// OverflowedSegments counts the ingested segments whose terms are not all indexed.
	OverflowedSegments int
	// ActiveEvents and ActiveStreams count the contents of the active tables.
	ActiveEvents, ActiveStreams uint64
	// DiskBytes is the disk usage of the ingested and merged tables.
	DiskBytes int64
	// HeadsBytes, FilterBytes, IDWindowBytes and BlockCacheBytes are the current memory usage.
	HeadsBytes, FilterBytes, IDWindowBytes, BlockCacheBytes int64
	// HeadHits and HeadMisses count the head cache lookups by SealedHead since Open.
	HeadHits, HeadMisses uint64
	// BlockHits and BlockMisses count the block cache lookups since Open.
	BlockHits, BlockMisses uint64
}

// Metrics returns the current metrics.
func (ix *Index) Metrics() Metrics {
	v := ix.view.Load()
	blockBytes, hits, misses := ix.db.blockCache()
	m := Metrics{
		Segments: len(v.sealed), Tables: len(v.active), DiskBytes: ix.Bytes(),
		FilterBytes: ix.filterBytes(), IDWindowBytes: ix.ids.bytes(), BlockCacheBytes: blockBytes,
		BlockHits: uint64(hits), BlockMisses: uint64(misses),
	}
	ix.heads.measure(&m)
	for _, s := range v.sealed {
		if s.unindexed > 0 {
			m.OverflowedSegments++
		}
	}
	for _, t := range v.active {
		locked := t.rlock()
		m.ActiveEvents += uint64(t.rows.len())
		m.ActiveStreams += uint64(t.streams.len())
		t.runlock(locked)
	}
	return m
}

// Bytes returns the disk usage of the ingested and merged tables.
func (ix *Index) Bytes() int64 {
	n := ix.db.tableBytes()
	for _, m := range ix.view.Load().allMerged() {
		n += m.size
	}
	return n
}
