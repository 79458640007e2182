package receipt

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

func TestBackupHolders(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 3, n, 12, 0, 0, 0, time.UTC) }
	erased := event.Erasure{Since: day(3), Due: day(5), Removal: 9}
	current := func(from, to int, points map[string]time.Time) Timeline {
		return Timeline{ID: "new", Current: true, Ranges: []Period{{day(from), day(to)}}, Points: points}
	}
	old := func(from, to int) Timeline { return Timeline{ID: "old", Ranges: []Period{{day(from), day(to)}}} }
	for _, c := range []struct {
		name    string
		erasure event.Erasure
		backup  Backup
		now     int
		want    []string
	}{
		{"within the window", erased, Backup{Timelines: []Timeline{current(1, 6, nil)}}, 6, []string{"2026-03-15"}},
		{"expired", erased, Backup{Timelines: []Timeline{current(10, 20, nil)}}, 20, nil},
		{"expiry has stopped", erased, Backup{Timelines: []Timeline{current(1, 6, nil)}}, 20, []string{"should have expired"}},
		{"rewrite is overdue", event.Erasure{Since: day(3), Due: day(5)}, Backup{Timelines: []Timeline{current(10, 20, nil)}}, 20, []string{"2026-03-30"}},
		{"deletion", event.Erasure{Since: day(3)}, Backup{Timelines: []Timeline{current(10, 20, nil)}}, 20, []string{"set a deadline"}},
		{
			"restore points", erased, Backup{Timelines: []Timeline{current(10, 20, map[string]time.Time{"before": day(2), "during": day(4), "after": day(6)})}},
			20, []string{"gesta backup delete during"},
		},
		{"old timelines", erased, Backup{Timelines: []Timeline{old(1, 2), old(1, 4), current(10, 20, nil)}}, 20, []string{"--timeline old"}},
		{"unreadable", erased, Backup{Err: errors.New("access denied")}, 20, []string{"access denied"}},
	} {
		c.backup.Lifetime = 10 * 24 * time.Hour
		got := c.backup.holders(&c.erasure, day(c.now))
		if len(got) != len(c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(got[i].Reason, want) {
				t.Errorf("%s: got %q, want %q", c.name, got[i].Reason, want)
			}
		}
	}
}
