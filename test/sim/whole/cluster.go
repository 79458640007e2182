package whole

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
)

// clusterOf returns a client for a node's cluster API.
func clusterOf(g *gateway.Gateway) gestav1.ClusterClient {
	return gestav1.NewClusterClient(g.AdminConn(simCaller))
}

// errOnly discards a call's response and returns its error.
func errOnly[T any](_ T, err error) error { return err }

func remove(ctx context.Context, g *gateway.Gateway, node string) error {
	return errOnly(clusterOf(g).Remove(ctx, &gestav1.ClusterRemoveRequest{NodeId: node}))
}

func drain(ctx context.Context, g *gateway.Gateway, node string, on bool) error {
	return errOnly(clusterOf(g).Drain(ctx, &gestav1.ClusterDrainRequest{NodeId: node, Draining: on}))
}

func transfer(ctx context.Context, g *gateway.Gateway, shard uint32, node string) error {
	return errOnly(clusterOf(g).Transfer(ctx, &gestav1.ClusterTransferRequest{Shard: shard, NodeId: node}))
}

func move(ctx context.Context, g *gateway.Gateway, shard uint32, from, to string) error {
	return errOnly(clusterOf(g).MoveShard(ctx, &gestav1.MoveShardRequest{Shard: shard, FromNodeId: from, ToNodeId: to}))
}

func shardsOf(ctx context.Context, g *gateway.Gateway) ([]*gestav1.Shard, error) {
	list, err := clusterOf(g).ListShards(ctx, &gestav1.ListShardsRequest{})
	return list.GetShards(), err
}
