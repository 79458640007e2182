package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/gateway"
)

// entityStates implements maintain.States and runner.States.
type entityStates struct{ gateway.SinkStates }

func (s entityStates) Deployment(kind string) entity.Deployment { return s.Gateway.Deployment(kind) }

func (s entityStates) DeploymentChanged() <-chan struct{} { return s.Gateway.DeploymentChanged() }

func (s entityStates) Versions(kind string) []uint32 { return s.Deployment(kind).StateVersions }

func (s entityStates) Refolds() bool { return s.Refold }

// shardEnd implements gateway.EntityOptions.ShardEnd.
func (e *engine) shardEnd(ctx context.Context, shard uint32, stale bool) (statebatch.Mark, error) {
	end, err := e.newFeed().End(ctx, shard, stale)
	return statebatch.Mark(end), err
}

// checkRefold rejects refold on a member of a cluster, where the other nodes would still use snapshots.
func (c *Config) checkRefold() error {
	if c.Refold && c.Cluster.PeerListen != "" {
		return invalidSetting("refold", "is for development on a single node, and cannot be combined with peer_listen; "+
			"in a cluster, increase the state version instead")
	}
	return nil
}
