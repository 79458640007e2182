package cluster

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
)

// A learner is promoted only when it lacks no more than the last second or two of entries, however few entries it
// lacks.
func TestPromotionRequiresRecentEntries(t *testing.T) {
	now := time.Unix(1000, 0)
	samples := []logSample{{now.Add(-3 * time.Second), 20}, {now.Add(-2 * time.Second), 30}, {now.Add(-time.Second / 2), 40}}
	for _, c := range []struct {
		what         string
		tally        *groupStats
		commit       uint64
		catchUpIndex uint64
	}{
		{"with older samples", &groupStats{samples: samples}, 45, 30},
		{"low commit index", &groupStats{samples: samples}, 25, 25},
		{"new leader", &groupStats{samples: samples[2:]}, 45, 45},
		{"no samples yet", nil, 45, 45},
	} {
		if got := c.tally.catchUpIndex(now, c.commit); got != c.catchUpIndex {
			t.Errorf("%s: %d, want %d", c.what, got, c.catchUpIndex)
		}
		for match := c.catchUpIndex - 1; match <= c.catchUpIndex; match++ {
			g := Group{Self: 1, CatchUpIndex: c.catchUpIndex, Members: []replica.Member{{ID: 1, Active: true, Match: 45}, {ID: 2, Active: true, Match: 45}, {ID: 3, Active: true, Learner: true, Match: match}}}
			if votes := len(g.Next([]uint64{1, 2, 3}, 3).Changes) > 0; votes != (match == c.catchUpIndex) {
				t.Errorf("%s: with index %d of %d, promoted = %v", c.what, match, c.catchUpIndex, votes)
			}
		}
	}
}
