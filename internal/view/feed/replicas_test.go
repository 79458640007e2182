package feed

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/peer"
)

func TestNewestRemovalWithoutAQuorum(t *testing.T) {
	follower := func(removal uint64) peer.Sender {
		return func(_ context.Context, _ string, body []byte) ([]byte, error) {
			var q request
			if err := json.Unmarshal(body, &q); err != nil || !q.Stale {
				return nil, errors.New("no quorum")
			}
			return json.Marshal(Mark{Removal: removal})
		}
	}
	lost := func(context.Context, string, []byte) ([]byte, error) { return nil, errors.New("disconnected") }
	for name, test := range map[string]struct {
		before, after []peer.Sender
		want          uint64 // 0 for an error
	}{
		"second is ahead": {[]peer.Sender{follower(10), follower(20)}, []peer.Sender{follower(10)}, 20},
		"one has joined":  {[]peer.Sender{follower(10)}, []peer.Sender{follower(20), follower(10)}, 20},
		"one is lost":     {[]peer.Sender{lost, follower(10)}, []peer.Sender{follower(10)}, 0},
		"none":            {},
	} {
		reachable := test.before
		f := &Feed{Local: func(uint32) Replica { return nil }, Others: func(uint32) []peer.Sender { return reachable }}
		replicas := f.Replicas(1)
		reachable = test.after
		if got, err := replicas.NewestRemoval(t.Context()); got != test.want || (err != nil) != (test.want == 0) {
			t.Errorf("%s: got record %d, %v; want %d", name, got, err, test.want)
		}
	}
}
