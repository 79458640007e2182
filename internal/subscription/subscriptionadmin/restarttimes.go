package subscriptionadmin

import (
	"context"

	"github.com/gesta-db/gesta/internal/cluster/peer"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// methodRestartTimes is the peer method that returns the restart times of a node's lanes.
var methodRestartTimes = peer.NewMethod[peer.Empty, runner.RestartTimes]("subscriptions.restarts")

// RestartTimes returns the restart times of the lanes on all nodes that respond.
func (s *Server) RestartTimes(ctx context.Context) runner.RestartTimes {
	all := s.local.RestartTimes(ctx)
	for _, some := range methodRestartTimes.Collect(ctx, s.callPeers, peer.Empty{}) {
		for name, shards := range some {
			for shard, at := range shards {
				all.Add(name, shard, at)
			}
		}
	}
	return all
}
