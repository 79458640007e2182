package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

// again has a segment compacted as often as one likes: each time one event in a hundred goes that is there, or was.
func again(s *Shard, from uint64) compactionTask {
	m := s.ix.Ingested()[0]
	list := &event.List{Segment: m.Segment, Gone: event.NewOffsets(m.FirstOffset, m.LastOffset)}
	for offset := m.FirstOffset + from%100; offset <= m.LastOffset; offset += 100 {
		list.Gone.Add(offset)
	}
	seg := s.Segments()[0]
	return compactionTask{segment: seg, removal: max(seg.Generation, seg.Last) + 1, list: list}
}

// sealed is a shard with a whole sealed segment.
func sealed(b *testing.B) *Shard {
	defer func(events int) { *benchEvents = events }(*benchEvents)
	*benchEvents = max(*benchEvents, 250_000)
	return interleaved(b)
}

// BenchmarkCompact compacts a segment. `gesta bench keep --dir` compares that with copying, and appends beside it with appends alone.
func BenchmarkCompact(b *testing.B) {
	s := sealed(b)
	c := s.maint.compaction()
	c.pace = nil
	for i := uint64(0); b.Loop(); i++ {
		b.SetBytes(s.Segments()[0].Bytes)
		if _, err := c.run(again(s, i)); err != nil {
			b.Fatal(err)
		}
	}
}
