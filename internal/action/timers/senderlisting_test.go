package timers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

var listedSender = action.Entity{Kind: "order", Key: "a"}

func (l *memoryLog) Streams(topic, prefix, after []byte, _ bool, limit int) ([]event.StreamHead, bool, error) {
	var all []event.StreamHead
	for stream := range l.heads {
		if key := stream[1]; stream[0] == string(topic) && strings.HasPrefix(key, string(prefix)) && key > string(after) {
			all = append(all, event.StreamHead{Key: []byte(key)})
		}
	}
	slices.SortFunc(all, func(a, b event.StreamHead) int { return slices.Compare(a.Key, b.Key) })
	return all[:min(limit, len(all))], len(all) > limit, nil
}

// endUnnamed writes ended timers of listedSender, with their set events unless they are compacted.
func (f *fixture) endUnnamed(n int, compacted bool) {
	for range n {
		f.ids++
		a := &action.Action{ID: fmt.Sprint(f.ids), From: listedSender, To: listedSender, Due: 1, Command: "Expire"}
		if !compacted {
			f.write(event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, a.SetEvent(), nil))
		}
		f.write(event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, &event.Event{ID: "f", Type: action.Fired}, nil))
	}
}

// expectOneTimer checks that listedSender has only its named timer.
func (f *fixture) expectOneTimer(log Reader) {
	f.Helper()
	var names []string
	err := OfSender(f.Context(), log, f.log, listedSender, func(page []*Timer) error {
		for _, t := range page {
			names = append(names, t.Name)
		}
		return nil
	})
	if want := []string{"deadline"}; err != nil || !slices.Equal(names, want) {
		f.Fatalf("listed %q, %v; want %q", names, err, want)
	}
}

func TestSenderListingCostIsIndependentOfHistory(t *testing.T) {
	for _, c := range []struct{ ended, sets int }{{300, 1}, {3000, 1}, {0, 1000}} {
		run(t, func(f *fixture) {
			f.endUnnamed(c.ended, true)
			f.endUnnamed(2, false)
			f.set("other", day)
			for range c.sets {
				f.set(listedSender.Key, day)
			}
			cost := &listingCost{Reader: f.log}
			f.expectOneTimer(cost)
			if cost.barriers > 3 || cost.events > 3 {
				f.Errorf("with %+v, got %+v; want at most 3 barriers and 3 events", c, cost)
			}
		})
	}
}

// racingLog changes the log during each lookup. Its reads ignore the events that follow their start.
type racingLog struct {
	*memoryLog
	before, after func()
}

func (l racingLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	return (&memoryLog{events: l.events, encoded: l.encoded, trimmed: l.trimmed}).Read(ctx, spec)
}

func (l racingLog) Lookup(ctx context.Context, lookups []*event.Lookup) error {
	l.before()
	defer l.after()
	return l.memoryLog.Lookup(ctx, lookups)
}

func TestSenderListingReportsAReplacedTimerOnce(t *testing.T) {
	run(t, func(f *fixture) {
		replace := func() { f.set(listedSender.Key, day) }
		copyForward := func() {
			if _, err := f.copyAndTrim(); err != nil {
				f.Fatal(err)
			}
		}
		replace()
		f.endUnnamed(streamsPage, false)
		for _, change := range []func(){replace, copyForward} {
			f.expectOneTimer(racingLog{f.log, func() {}, change})
			f.expectOneTimer(racingLog{f.log, change, func() {}})
		}
	})
}
