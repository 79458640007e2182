package retention

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/test/testkit"
)

// A listing and the removal of expired copies are complete or fail: they wait for the leader of each shard.
func TestListingWaitsForEveryShard(t *testing.T) {
	unreachable := peer.Result[peer.Raw]{Err: errs.New(errs.Unavailable, "no connection")}
	starting := peer.Result[peer.Raw]{Response: []byte(`[{"Listed":[]}]`)}
	first, second := peer.Result[peer.Raw]{Response: []byte(`[{"Listed":[1]},{"Shard":1}]`)}, peer.Result[peer.Raw]{Response: []byte(`[{"Listed":[2]},{"Shard":2}]`)}
	for name, c := range map[string]struct {
		rounds [][]peer.Result[peer.Raw] // the last one repeats
		want   int
		code   errs.Code
	}{
		"both leaders respond":    {rounds: [][]peer.Result[peer.Raw]{{first, second}}, want: 2},
		"a leader is starting":    {rounds: [][]peer.Result[peer.Raw]{{first, starting}, {first, unreachable}, {first, second}}, want: 2},
		"a leader is unreachable": {rounds: [][]peer.Result[peer.Raw]{{first, unreachable}}, code: errs.NoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				round := -1
				replicas := func() map[uint32][]string { return map[uint32][]string{1: nil, 2: nil, 3: nil} }
				s := NewErasures(&Retention{}, ErasureOptions{Replicas: replicas, CallPeers: func(context.Context, string, []byte) []peer.Result[peer.Raw] {
					round = min(round+1, len(c.rounds)-1)
					return c.rounds[round]
				}})
				all, err := s.listShards(t.Context(), listRequest{Topic: "people"}, []uint32{1, 2})
				if len(all) != c.want || errs.CodeOf(err) != c.code {
					t.Errorf("%d erasures, %v", len(all), err)
				}
				round = -1
				if err := s.eraseExpired(t.Context(), []receipt.Record{{Shard: 3, Asked: true}}); errs.CodeOf(err) != c.code || round != len(c.rounds)-1 {
					t.Errorf("erasing expired copies: %v in round %d", err, round)
				}
			})
		})
	}
}

// A forecast omits the shards of an unreachable node, but returns the error of a leader that has failed.
func TestForecastReturnsErrorOfPeer(t *testing.T) {
	for code, want := range map[errs.Code]errs.Code{errs.Unavailable: "", errs.Internal: errs.Internal} {
		s := NewServer(&Retention{}, func(context.Context, string, []byte) []peer.Result[peer.Raw] {
			return []peer.Result[peer.Raw]{{Err: errs.New(code, "failed")}}
		})
		if all, err := s.Forecast(t.Context(), "people", &resource.RetentionPolicy{Events: 1}, []uint32{1}); len(all) != 0 || errs.CodeOf(err) != want {
			t.Errorf("%s: got %v, %v", code, all, err)
		}
	}
}
