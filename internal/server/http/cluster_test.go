package http

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// stubCluster records the last request and returns fixed responses, whose JSON is in testdata/admin.txt.
type stubCluster struct {
	gestav1.UnimplementedClusterServer
	err error // returned by every call

	mu   sync.Mutex
	last proto.Message
}

func (c *stubCluster) record(q proto.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = q
	return c.err
}

func unixSecond(n int64) *timestamppb.Timestamp { return timestamppb.New(time.Unix(n, 0)) }

func sampleNode(id, role string, lag uint64) *gestav1.ClusterNode {
	return &gestav1.ClusterNode{
		NodeId: id, Zone: "z" + id, Version: "v1.2.3", GrpcAddress: id + ":7070", HttpAddress: id + ":7080", PeerAddress: id + ":7090",
		State: gateway.NodeReady, Joined: unixSecond(1), Started: unixSecond(2), Heard: unixSecond(3), Connected: true,
		RoundTrip: durationpb.New(time.Millisecond), ClockOffset: durationpb.New(-time.Microsecond), DiskFreeBytes: 100, DiskFloorBytes: 10,
		MemoryBytes: 5, AppendsPerSecond: 7, Processors: 0.5, Feature: 1,
		Replicas: []*gestav1.ClusterReplica{{Shard: 1, Role: role, Term: 2, AppliedIndex: 9, LagEntries: lag}},
	}
}

var sampleNodeIDs = []string{"n1", "n2", "n3"}

func (c *stubCluster) Status(_ context.Context, q *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	return &gestav1.ClusterStatusResponse{
		ClusterId: "c1", NodeId: "n1", Feature: 1, Tolerates: 1,
		Nodes:    []*gestav1.ClusterNode{sampleNode("n1", "leader", 0), sampleNode("n2", "follower", 1), sampleNode("n3", "follower", 2)},
		Expected: []*gestav1.ExpectedNode{{NodeId: "n4", PeerAddress: "n4:7090", Added: unixSecond(5)}, {NodeId: "n5", PeerAddress: "<&>\u2028é\u0001", Added: unixSecond(5)}},
		Groups:   []*gestav1.ClusterGroup{{Shard: 1, Leader: "n1", Voters: sampleNodeIDs, Tolerates: 1, Settled: true}},
	}, c.record(q)
}

func (c *stubCluster) GetNode(_ context.Context, q *gestav1.GetNodeRequest) (*gestav1.GetNodeResponse, error) {
	return &gestav1.GetNodeResponse{Node: sampleNode("n2", "follower", 1)}, c.record(q)
}

func (c *stubCluster) ListShards(_ context.Context, q *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) {
	return &gestav1.ListShardsResponse{Shards: []*gestav1.Shard{
		{Shard: 1, Factor: 3, Leader: "n1", PreferredLeader: "n1", NodeIds: sampleNodeIDs, Created: unixSecond(1)},
	}}, c.record(q)
}

func (c *stubCluster) AddShard(_ context.Context, q *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) {
	return &gestav1.AddShardResponse{Shard: &gestav1.Shard{Shard: 2, Factor: 1, NodeIds: sampleNodeIDs[:1], Created: unixSecond(4)}}, c.record(q)
}

func (c *stubCluster) ReplicateShard(_ context.Context, q *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) {
	return &gestav1.ReplicateShardResponse{Shard: &gestav1.Shard{Shard: 2, Factor: 3, NodeIds: sampleNodeIDs, Created: unixSecond(4)}}, c.record(q)
}

func (c *stubCluster) MoveShard(_ context.Context, q *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) {
	return &gestav1.MoveShardResponse{}, c.record(q)
}

func (c *stubCluster) Add(_ context.Context, q *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) {
	return &gestav1.ClusterAddResponse{}, c.record(q)
}

func (c *stubCluster) Remove(_ context.Context, q *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) {
	return &gestav1.ClusterRemoveResponse{}, c.record(q)
}

func (c *stubCluster) Drain(_ context.Context, q *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) {
	return &gestav1.ClusterDrainResponse{}, c.record(q)
}

func (c *stubCluster) Transfer(_ context.Context, q *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) {
	return &gestav1.ClusterTransferResponse{}, c.record(q)
}

// Each cluster route passes its parameters to the server, and reports the server's errors with the documented status.
func TestClusterRoutes(t *testing.T) {
	codes := map[int]errs.Code{400: errs.Invalid, 404: errs.NotFound, 409: errs.Conflict}
	for _, c := range []struct {
		method, path, body string
		want               proto.Message
		status             int
		failures           []int
	}{
		{"GET", "/v1/cluster", "", &gestav1.ClusterStatusRequest{}, 200, nil},
		{"GET", "/v1/cluster/nodes/n2", "", &gestav1.GetNodeRequest{NodeId: "n2"}, 200, []int{404}},
		{"POST", "/v1/cluster/nodes", `{"node_id":"n4","peer_address":"n4:7090"}`, &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: "n4:7090"}, 204, []int{400, 409}},
		{"DELETE", "/v1/cluster/nodes/n3?accept_data_loss=true", "", &gestav1.ClusterRemoveRequest{NodeId: "n3", AcceptDataLoss: true}, 204, []int{404, 409}},
		{"POST", "/v1/cluster/nodes/n2/drain", "", &gestav1.ClusterDrainRequest{NodeId: "n2", Draining: true}, 204, []int{404}},
		{"POST", "/v1/cluster/nodes/n2/undrain", "", &gestav1.ClusterDrainRequest{NodeId: "n2"}, 204, []int{404}},
		{"GET", "/v1/shards", "", &gestav1.ListShardsRequest{}, 200, nil},
		{"POST", "/v1/shards", `{"factor":1}`, &gestav1.AddShardRequest{Factor: 1}, 201, []int{400}},
		{"POST", "/v1/shards/1/transfer", `{"node_id":"n3"}`, &gestav1.ClusterTransferRequest{Shard: 1, NodeId: "n3"}, 204, []int{400, 404}},
		{"POST", "/v1/shards/2/move", `{"from_node_id":"n1","to_node_id":"n2"}`, &gestav1.MoveShardRequest{Shard: 2, FromNodeId: "n1", ToNodeId: "n2"}, 204, []int{400, 404, 409}},
		{"POST", "/v1/shards/2/replicate", `{"factor":3}`, &gestav1.ReplicateShardRequest{Shard: 2, Factor: 3}, 200, []int{400, 404, 409}},
	} {
		f := open(t)
		var headers []string
		if c.body != "" {
			headers = []string{"Content-Type", typeJSON}
			wantProblem(t, f.do(c.method, c.path, c.body), 415, "invalid", "Content-Type")
			wantProblem(t, f.post(t, c.path, `{"unknown":1}`), 400, "invalid", "body")
		}
		if a := f.do(c.method, c.path, c.body, headers...); a.StatusCode != c.status || !proto.Equal(f.cluster.last, c.want) {
			t.Errorf("%s %s: status %d and request %v, want %d and %v", c.method, c.path, a.StatusCode, f.cluster.last, c.status, c.want)
		}
		for _, status := range c.failures {
			f.cluster.err = errs.New(codes[status], "rejected")
			wantProblem(t, f.do(c.method, c.path, c.body, headers...), status, string(codes[status]), "")
		}
	}
}

func TestClusterHeads(t *testing.T) {
	f := open(t)
	for path, status := range map[string]int{
		"/v1/cluster": 200, "/v1/cluster?x=1": 400, "/v1/cluster/nodes/n1": 200, "/v1/cluster/nodes/n1?x=1": 400,
		"/v1/shards": 200, "/v1/shards?x=1": 400,
	} {
		if a := f.do("HEAD", path, ""); a.StatusCode != status {
			t.Errorf("HEAD %s: %d", path, a.StatusCode)
		}
	}
	f.cluster.err = errs.New(errs.NotFound, "node not found")
	if a := f.do("HEAD", "/v1/cluster/nodes/nope", ""); a.StatusCode != http.StatusNotFound {
		t.Errorf("HEAD of an unknown node: %d", a.StatusCode)
	}
}

func TestWithoutClusterItIsUnsupported(t *testing.T) {
	f := open(t)
	l := limits.Default()
	f.server.Open(gateway.New(gateway.Options{Log: gatewaytest.Log(f.topics, f.shard), Topics: f.topics, Cursors: f.cursors, Limits: &l}))
	wantProblem(t, f.do("GET", "/v1/cluster", ""), 501, "unsupported", "")
	wantProblem(t, f.do("DELETE", "/v1/cluster/nodes/n1", ""), 501, "unsupported", "")
}
