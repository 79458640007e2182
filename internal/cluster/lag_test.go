package cluster

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
)

// A replica votes when it lacks no more than the last moment, however few entries the rest is.
func TestCaughtUpIsAMatterOfTime(t *testing.T) {
	now := time.Unix(1000, 0)
	samples := []logSample{{now.Add(-3 * time.Second), 20}, {now.Add(-2 * time.Second), 30}, {now.Add(-time.Second / 2), 40}}
	for _, c := range []struct {
		what         string
		tally        *groupStats
		commit       uint64
		catchUpIndex uint64
	}{
		{"it has been counted for a while", &groupStats{samples: samples}, 45, 30},
		{"little is committed", &groupStats{samples: samples}, 25, 25},
		{"it has just begun to lead", &groupStats{samples: samples[2:]}, 45, 45},
		{"nothing was counted yet", nil, 45, 45},
	} {
		if got := c.tally.catchUpIndex(now, c.commit); got != c.catchUpIndex {
			t.Errorf("%s: %d, want %d", c.what, got, c.catchUpIndex)
		}
		for match := c.catchUpIndex - 1; match <= c.catchUpIndex; match++ {
			g := Group{Self: 1, Due: c.catchUpIndex, Members: []replica.Member{{ID: 1, Active: true, Match: 45}, {ID: 2, Active: true, Match: 45}, {ID: 3, Active: true, Learner: true, Match: match}}}
			if votes := len(g.Next([]uint64{1, 2, 3}, 3).Changes) > 0; votes != (match == c.catchUpIndex) {
				t.Errorf("%s: it has %d of %d, and votes: %v", c.what, match, c.catchUpIndex, votes)
			}
		}
	}
}
