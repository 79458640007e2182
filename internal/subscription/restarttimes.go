package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/peer"
)

// methodRestartTimes is the peer method that returns the restart times of a node's lanes.
var methodRestartTimes = peer.NewMethod[peer.Empty, RestartTimes]("subscriptions.restarts")

// RestartTimes holds the time of the latest restart of any lane, by subscription name and shard.
type RestartTimes map[string]map[uint32]time.Time

// add records a restart, unless a later one is known.
func (r RestartTimes) add(name string, shard uint32, at time.Time) {
	if !at.After(r[name][shard]) {
		return
	}
	if r[name] == nil {
		r[name] = map[uint32]time.Time{}
	}
	r[name][shard] = at
}

// RestartTimes returns the restart times of the lanes on all nodes that respond.
func (s *Server) RestartTimes(ctx context.Context) RestartTimes {
	all := s.local.restartTimes(ctx)
	for _, some := range methodRestartTimes.Collect(ctx, s.others, peer.Empty{}) {
		for name, shards := range some {
			for shard, at := range shards {
				all.add(name, shard, at)
			}
		}
	}
	return all
}

// restartTimes returns the restart times of the lanes on this node.
func (m *Subscriptions) restartTimes(ctx context.Context) RestartTimes {
	all := RestartTimes{}
	for _, s := range m.statuses(ctx, m.localLanes("", nil)) {
		if s.restart != 0 {
			all.add(s.Subscription, s.Shard, time.UnixMilli(s.restart))
		}
	}
	return all
}
