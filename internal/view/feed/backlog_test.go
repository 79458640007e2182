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
	response := func(upTo, term uint64, later ...event.RemovalListRef) removals {
		return removals{Record: event.AppendRemoval(nil, &event.Removal{ListRefs: later}), UpTo: upTo, Term: term}
	}
	repeated := event.RemovalListRef{Segment: 1, Removal: 30}
	for name, responses := range map[string][]removals{
		"current release":        {response(20, 1, repeated), response(30, 1)},
		"release 0.5":            {response(20, 0), response(30, 0)},
		"lagging second replica": {response(20, 1, repeated), response(25, 1), response(30, 1)},
	} {
		send := func(_ context.Context, method string, _ []byte) ([]byte, error) {
			if method == "views/end" {
				return json.Marshal(Mark{Removal: 30})
			}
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
