package subscriptionadmin

import (
	"context"

	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// methodRestartTimes is the peer method that returns the restart times of a node's lanes.
var methodRestartTimes = peer.NewMethod[peer.Empty, runner.RestartTimes]("subscriptions.restarts")

// RestartTimes returns the restart times of the lanes on all nodes that respond. complete is false if one does not.
func (s *Server) RestartTimes(ctx context.Context) (all runner.RestartTimes, complete bool) {
	all, complete = s.local.RestartTimes(ctx), true
	for _, some := range methodRestartTimes.Broadcast(ctx, s.callPeers, peer.Empty{}) {
		complete = complete && some.Err == nil
		for name, shards := range some.Response {
			for shard, at := range shards {
				all.Add(name, shard, at)
			}
		}
	}
	return all, complete
}
