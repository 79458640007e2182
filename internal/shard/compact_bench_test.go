package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

// recompaction returns a task that can compact a segment repeatedly. Each run removes one event in a hundred, whether
// or not it is still present.
func recompaction(s *Shard, from uint64) compactionTask {
	m := s.ix.Ingested()[0]
	list := &event.RemovalList{Segment: m.Segment, Offsets: event.NewOffsets(m.FirstOffset, m.LastOffset)}
	for offset := m.FirstOffset + from%100; offset <= m.LastOffset; offset += 100 {
		list.Offsets.Add(offset)
	}
	seg := s.Segments()[0]
	return compactionTask{segment: seg, removal: max(seg.Generation, seg.Last) + 1, list: list}
}

// sealed returns a shard with one full, sealed segment.
func sealed(b *testing.B) *Shard {
	defer func(events int) { *benchEvents = events }(*benchEvents)
	*benchEvents = max(*benchEvents, 250_000)
	return interleaved(b)
}

// BenchmarkCompact compacts a segment. `gesta bench keep --dir` compares this with a file copy, and measures its effect
// on concurrent appends.
func BenchmarkCompact(b *testing.B) {
	s := sealed(b)
	c := s.maint.newCompactor()
	c.throttle = nil
	for i := uint64(0); b.Loop(); i++ {
		b.SetBytes(s.Segments()[0].Bytes)
		if _, err := c.run(recompaction(s, i)); err != nil {
			b.Fatal(err)
		}
	}
}
