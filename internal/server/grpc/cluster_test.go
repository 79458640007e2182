package grpc

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

func TestClusterService(t *testing.T) {
	f := open(t)
	c := gestav1.NewClusterClient(f.conn)
	ctx := within(t)
	s, err := c.Status(ctx, &gestav1.ClusterStatusRequest{})
	if err != nil || s.GetClusterId() != "c1" || s.GetNodeId() != "n1" || len(s.GetNodes()) != 3 || s.GetNodes()[2].GetGrpcAddress() != "n3:7070" ||
		s.GetNodes()[1].GetReplicas()[0].GetLagEntries() != 1 || s.GetNodes()[1].GetHeard() == nil {
		t.Fatal(s, err)
	}
	if g := s.GetGroups(); s.GetTolerates() != 1 || len(g) != 1 || !g[0].GetSettled() || len(g[0].GetVoters()) != 3 || s.GetNodes()[0].GetFeature() != 1 {
		t.Error(s)
	}
	if _, err := c.Add(ctx, &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: "n4:7090"}); err != nil {
		t.Fatal(err)
	}
	_, err = c.Add(ctx, &gestav1.ClusterAddRequest{NodeId: "n2", PeerAddress: "n4:7090"})
	wantCode(t, err, errs.Exists, "node", "n2")
	_, err = c.Add(ctx, &gestav1.ClusterAddRequest{NodeId: "n5"})
	wantCode(t, err, errs.Invalid, "field", "peer_address")
	if s, err = c.Status(ctx, &gestav1.ClusterStatusRequest{}); err != nil || len(s.GetExpected()) != 1 || s.GetExpected()[0].GetPeerAddress() != "n4:7090" {
		t.Error(s, err)
	}
	if _, err := c.Drain(ctx, &gestav1.ClusterDrainRequest{NodeId: "n2", Draining: true}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Transfer(ctx, &gestav1.ClusterTransferRequest{Shard: 1, NodeId: "n3"}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Remove(ctx, &gestav1.ClusterRemoveRequest{NodeId: "n1"}); err != nil {
		t.Fatal(err)
	}
	s, err = c.Status(ctx, &gestav1.ClusterStatusRequest{})
	if err != nil || len(s.GetNodes()) != 2 || s.GetNodes()[0].GetState() != gateway.NodeDraining {
		t.Fatal(s, err)
	}
	made, err := c.AddShard(ctx, &gestav1.AddShardRequest{Factor: 1})
	if err != nil || made.GetShard().GetShard() != 2 {
		t.Fatal(made, err)
	}
	list, err := c.ListShards(ctx, &gestav1.ListShardsRequest{})
	if err != nil || len(list.GetShards()) != 2 || list.GetShards()[0].GetLeader() != "n3" {
		t.Fatal(list, err)
	}
	if _, err := c.MoveShard(ctx, &gestav1.MoveShardRequest{Shard: 2, FromNodeId: "n2", ToNodeId: "n3"}); err != nil {
		t.Error(err)
	}
	_, err = c.MoveShard(ctx, &gestav1.MoveShardRequest{Shard: 2, ToNodeId: "n3"})
	wantCode(t, err, errs.Invalid, "field", "from_node_id")
	_, err = c.MoveShard(ctx, &gestav1.MoveShardRequest{FromNodeId: "n2", ToNodeId: "n3"})
	wantCode(t, err, errs.Invalid, "field", "shard")
	if more, err := c.ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Shard: 2, Factor: 3}); err != nil || more.GetShard().GetFactor() != 3 {
		t.Error(more, err)
	}
	_, err = c.ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Shard: 2, Factor: 4})
	wantCode(t, err, errs.Invalid, "field", "factor")
	_, err = c.ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Factor: 3})
	wantCode(t, err, errs.Invalid, "field", "shard")
	_, err = c.Remove(ctx, &gestav1.ClusterRemoveRequest{NodeId: "nope"})
	wantCode(t, err, errs.NotFound, "node", "nope")
	_, err = c.Drain(ctx, &gestav1.ClusterDrainRequest{})
	wantCode(t, err, errs.Invalid, "field", "node_id")
	_, err = c.AddShard(ctx, &gestav1.AddShardRequest{Factor: 2})
	wantCode(t, err, errs.Invalid, "field", "factor")
}
