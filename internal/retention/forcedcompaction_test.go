package retention

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

func TestForcingRemovesPendingSelection(t *testing.T) {
	x := supersededBeats(t)
	x.w.Rules["beats"] = Policy{Newest: true, After: time.Hour, ForcedAt: x.clock.Now()}
	x.round(time.Second)
	x.round(time.Second)
	if got := x.revisions("beats", "a"); len(got) == 100 {
		t.Error("all events remain; want those of the scanned segments to be removed at once")
	}
}

// Within minutes, forcing an existing policy deletes the events that it has superseded, although their segments
// also have newer events and the topic is still being written.
func TestForcingAgreesWithModel(t *testing.T) {
	snapshot := &event.State{Version: 1, Payload: event.Payload{Type: "beat", Data: []byte("{}")}}
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			x := newFixture(t)
			policy := Policy{Newest: true, After: time.Hour}
			if seed%2 == 1 {
				policy = Policy{State: State{Type: "beat", Version: 1}, Spares: 1, After: time.Hour}
			}
			x.w.Rules["beats"] = policy
			written := make([]int, 6)
			write := func(events, keys int) {
				for range events {
					key := random.IntN(keys)
					written[key]++
					x.put("beats", fmt.Sprint(key), fmt.Sprint(written[key]), 800, snapshot)
				}
			}
			write(5+random.IntN(150), len(written)-1)
			old := slices.Clone(written)
			x.round(2 * time.Hour)
			write(1+random.IntN(20), len(written))
			x.round(time.Minute)

			policy.ForcedAt = x.clock.Now()
			x.w.Rules["beats"] = policy
			for i := range 8 {
				x.put("beats", "busy", fmt.Sprint(i), 10, snapshot)
				x.round(30 * time.Second)
			}
			for key, last := range written {
				// A spare snapshot must count once it is old enough, and may count before.
				earliest := max(1, old[key]-policy.Spares)
				latest := max(1, min(old[key], last-policy.Spares))
				got := x.revisions("beats", fmt.Sprint(key))
				if first := last - len(got) + 1; first < earliest || first > latest {
					t.Errorf("key %d has the revisions %v, want all from %d or %d to %d", key, got, earliest, latest, last)
				}
			}
			segments := len(x.s.Segments())
			x.put("beats", "busy", "last", 10, snapshot)
			x.round(2 * time.Minute)
			if now := len(x.s.Segments()); now != segments {
				t.Errorf("the log has %d segments after the request was served, want %d", now, segments)
			}
		})
	}
}
