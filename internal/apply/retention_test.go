package apply

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// The note on compaction by snapshot must state how many newer snapshots are required.
func TestCompactionTextCountsSnapshots(t *testing.T) {
	for states, want := range map[int]string{0: "a newer snapshot exists", 1: "a newer snapshot exists", 3: "3 newer snapshots exist"} {
		if text := compactionText(&resource.RetentionPolicy{State: "order/3", States: states}, nil, "will be"); !strings.HasSuffix(text, want) {
			t.Errorf("states: %d: %s", states, text)
		}
	}
}

func TestNotesReportLaterDeletions(t *testing.T) {
	r := Removal{LaterEvents: 3000}
	notes := r.notes(&resource.RetentionPolicy{Events: 10}, nil, true)
	if len(notes) != 1 || !strings.HasPrefix(notes[0], "up to 3000 of the existing events would be permanently deleted") {
		t.Errorf("got %q", notes)
	}
}
