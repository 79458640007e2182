package clusteradmin

import (
	"testing"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Requests that are invalid regardless of cluster state are rejected before they reach the host, which is nil here.
func TestInvalidRequests(t *testing.T) {
	checkNodeID := func(id string) error {
		if id == "a b" {
			return errs.New(errs.Invalid, "invalid node ID").With("field", "node_id")
		}
		return nil
	}
	var servers admin.Servers
	gestav1.RegisterClusterServer(&servers, NewServer(nil, Options{CheckNodeID: checkNodeID}))
	for _, c := range []struct {
		method  string
		request proto.Message
		field   string
	}{
		{"Add", &gestav1.ClusterAddRequest{}, "node_id"},
		{"Add", &gestav1.ClusterAddRequest{PeerAddress: "n4:7090"}, "node_id"},
		{"Add", &gestav1.ClusterAddRequest{NodeId: "a b", PeerAddress: "n4"}, "node_id"},
		{"Add", &gestav1.ClusterAddRequest{NodeId: "a b"}, "peer_address"},
		{"Add", &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: "n4"}, "peer_address"},
		{"Remove", &gestav1.ClusterRemoveRequest{}, "node_id"},
		{"Drain", &gestav1.ClusterDrainRequest{}, "node_id"},
		{"Transfer", &gestav1.ClusterTransferRequest{Shard: 1}, "node_id"},
		{"AddShard", &gestav1.AddShardRequest{Factor: 2}, "factor"},
		{"MoveShard", &gestav1.MoveShardRequest{Shard: 2, ToNodeId: "n3"}, "from_node_id"},
		{"MoveShard", &gestav1.MoveShardRequest{Shard: 2, FromNodeId: "n2"}, "to_node_id"},
		{"MoveShard", &gestav1.MoveShardRequest{FromNodeId: "n2", ToNodeId: "n3"}, "shard"},
		{"ReplicateShard", &gestav1.ReplicateShardRequest{}, "shard"},
		{"ReplicateShard", &gestav1.ReplicateShardRequest{Shard: 2}, "factor"},
		{"ReplicateShard", &gestav1.ReplicateShardRequest{Shard: 2, Factor: 4}, "factor"},
	} {
		_, err := servers.Serve(t.Context(), admin.CallOf("/gesta.v1.Cluster/"+c.method), c.request)
		if errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != c.field {
			t.Errorf("%s(%v): got %v, want an invalid %s", c.method, c.request, err, c.field)
		}
	}
}
