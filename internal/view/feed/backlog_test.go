package feed

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// Record 30 repeats the list of record 10, so the first replica skips that one. The reader knows only of record 20.
func TestBacklogReachesARepeatedList(t *testing.T) {
	response := func(upTo uint64, later ...event.RemovalListRef) removals {
		return removals{Record: event.AppendRemoval(nil, &event.Removal{ListRefs: later}), UpTo: upTo}
	}
	repeated := event.RemovalListRef{Segment: 1, Removal: 30}
	for name, responses := range map[string][]removals{
		"one replica":            {response(20, repeated), response(30)},
		"lagging second replica": {response(20, repeated), response(25), response(30)},
	} {
		send := func(_ context.Context, _ string, _ []byte) ([]byte, error) {
			next := responses[0]
			responses = responses[1:]
			return json.Marshal(next)
		}
		f := &Feed{
			Local:  func(uint32) Replica { return nil },
			Others: func(uint32) []peer.Sender { return []peer.Sender{send} },
		}
		if b, err := f.Backlog(t.Context(), 1, 0, 20); err != nil || b.UpTo != 30 {
			t.Errorf("%s: the backlog ends at record %d, want 30: %v", name, b.UpTo, err)
		}
	}
}
