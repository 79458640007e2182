package retention

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

func TestScanOfSystemTopicsResumesWithoutPolicies(t *testing.T) {
	x := newFixture(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range 50 {
		x.put(event.Cursors, "checkpoint", fmt.Sprint(i), 2000, nil)
	}
	x.round(time.Hour)
	before := &compactor{Worker: x.w, system: newSystemStreams(), open: map[string]*openUsage{}}
	before.reset()
	check(before.round(t.Context()))
	stats, err := x.s.SegmentStats()
	check(err)
	check(before.remove(t.Context(), stats))

	x.restartShard()
	after := &compactor{Worker: x.w}
	after.reset()
	policies, err := after.policies(t.Context())
	check(err)
	check(after.restoreProgress(t.Context(), policies))
	if got, want := after.scanned[event.Cursors].segment, before.scanned[event.Cursors].segment; got != want || got == 0 {
		t.Errorf("resumed after segment %d, want %d", got, want)
	}
}
