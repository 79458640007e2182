package retention

import (
	"testing"

	"github.com/gesta-db/gesta/internal/shard"
)

func TestTrimSparesRecentCopiesOfTimers(t *testing.T) {
	p := &logState{}
	for last := uint64(100); last <= 500; last += 100 {
		p.segments = append(p.segments, segmentInfo{SegmentStats: shard.SegmentStats{FirstOffset: last - 99, LastOffset: last}})
	}
	for _, c := range []struct {
		copies timerCopies
		want   int
	}{
		{timerCopies{}, 4},
		{timerCopies{from: 201, count: 150}, 4},
		{timerCopies{from: 201, count: 151}, 2},
		{timerCopies{from: 200, count: 300}, 1},
		{timerCopies{from: 1, count: 500}, 0},
	} {
		plan := trimPlan{segments: 4}
		if c.copies.limit(p, &plan); plan.segments != c.want {
			t.Errorf("%+v: trims %d segments, want %d", c.copies, plan.segments, c.want)
		}
	}
}
