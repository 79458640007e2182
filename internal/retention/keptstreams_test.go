package retention

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// event.Tables has such streams: the records of removals are compacted, but definitions and spans are not.
func TestCompactionKeepsStreamsWithoutAMode(t *testing.T) {
	x := newClosedFixture(t, smallLimits())
	x.open()
	for i, key := range []string{"kept", "compacted", "kept", "compacted"} {
		x.put("orders", key, fmt.Sprint(i), 10, nil)
	}
	if err := x.s.Remove(t.Context(), emptyRemoval); err != nil { // seals the segment
		t.Fatal(err)
	}
	var segments []shard.SegmentStats
	testkit.Eventually(t, "the segment is sealed", func() bool {
		segments, _ = x.s.SegmentStats()
		return len(segments) > 0 && segments[0].Sealed
	})
	modes := map[string]*shard.CompactionMode{"compacted": {Newest: true}}
	modeOf := func(_, key []byte) *shard.CompactionMode { return modes[string(key)] }
	var found shard.Selection
	if err := x.s.SelectSuperseded(t.Context(), segments[0].Segment, []string{"orders"}, modeOf, &found); err != nil {
		t.Fatal(err)
	}
	if found.Len() != 1 {
		t.Errorf("%d events are selected, want only the first of the compacted stream", found.Len())
	}
}
