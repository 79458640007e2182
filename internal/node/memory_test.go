package node

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
)

func TestGCPercent(t *testing.T) {
	for _, c := range []struct {
		name            string
		live, scannable int64 // in MiB
		want            int
	}{
		{"before the first collection", 0, 0, 200},
		{"small heap", 60, 10, 200},
		{"garbage fills the rest of a small heap", 104, 10, 100},
		{"large heap with pointers", 400, 300, 75},
		{"large heap without pointers", 400, 10, 25},
	} {
		if got := gcPercent(c.live*limits.MiB, c.scannable*limits.MiB); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
