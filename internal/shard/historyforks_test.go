package shard

import (
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// TestRejectedPositionReportsKeptOffset reads from positions beyond a fork. The error must report the last shared
// offset, so that a reader can resume there.
func TestRejectedPositionReportsKeptOffset(t *testing.T) {
	r := newFixture(t)
	r.o.Lineage = &Lineage{}
	r.open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "1", "2", "3", "4"))
	r.o.Lineage.Set(9, []Fork{{History: 7, Offset: 2}})
	for _, c := range []struct {
		history, offset uint64
		kept            string // empty if the history is unknown
		refused         bool
	}{
		{7, 2, "", false}, {9, 4, "", false}, {7, 3, "2", true}, {9, 5, "4", true}, {8, 1, "", true},
		{0, 0, "", false}, {0, 1, "", true}, // an empty replica has no history
	} {
		at := position.Position{Shard: 1, History: c.history, Offset: c.offset}
		_, err := r.read(event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.AtPosition, Position: at}})
		if (err != nil) != c.refused || c.refused && errs.As(err).Details["kept_offset"] != c.kept {
			t.Errorf("offset %d of history %d: %v", c.offset, c.history, err)
		}
	}
}

// TestDedupWindowIsWidenedAfterRecovery checks that IDs from before a fork are known for one more window, however long ago
// they were written.
func TestDedupWindowIsWidenedAfterRecovery(t *testing.T) {
	const window = time.Hour
	forked := fixtureStart.Add(100 * time.Hour)
	l := &Lineage{}
	l.Set(9, []Fork{{History: 6, Offset: 1}, {History: 7, Offset: 2, Recorded: fixtureStart.UnixNano(), Forked: forked.UnixNano()}})
	for after, want := range map[time.Duration]time.Duration{0: 101 * time.Hour, window / 2: 101*time.Hour + window/2, window: window} {
		if got := l.widen(window, forked.Add(after).UnixNano()); got != want {
			t.Errorf("%s after the recovery, the window is %s, want %s", after, got, want)
		}
	}
}

// TestEffectIsNotRecordedBeforeItsCause submits commits together, some of whose causes come from a clock that is ahead.
func TestEffectIsNotRecordedBeforeItsCause(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	causes := []time.Duration{-time.Second, time.Second, 0, 24 * time.Hour}
	want := []time.Duration{0, time.Second, time.Second, time.Second} // a clock jump does not spread
	var calls []*event.Call
	done := make(chan error, len(causes))
	for i, d := range causes {
		c := one("a", strconv.Itoa(i), event.Expect{}, "id")
		c.NotBefore = fixtureStart.Add(d).UnixNano()
		calls = append(calls, &event.Call{Commit: c, Done: func(c *event.Call) { done <- c.Err }})
	}
	r.s.Submit(calls)
	for range calls {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	events, err := r.read(event.ReadSpec{Scope: event.ScopeAll})
	if err != nil || len(events) != len(want) {
		t.Fatalf("%d events: %v", len(events), err)
	}
	for i, recorded := range events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil || v.Recorded != fixtureStart.Add(want[i]).UnixNano() {
			t.Errorf("event %d was recorded %s after the start, want %s: %v", i, time.Unix(0, v.Recorded).Sub(fixtureStart), want[i], err)
		}
	}
}
