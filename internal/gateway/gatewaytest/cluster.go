package gatewaytest

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Cluster is a fake gateway.Cluster. Its first node is the local one.
type Cluster struct {
	gestav1.UnimplementedClusterServer
	mu       sync.Mutex
	self     string
	nodes    []*gestav1.ClusterNode
	shards   []*gestav1.Shard
	expected []*gestav1.ExpectedNode
	notReady []string
}

func unixSecond(n int64) *timestamppb.Timestamp { return timestamppb.New(time.Unix(n, 0)) }

// NewCluster returns a cluster of the named nodes, in which the first leads shard 1.
func NewCluster(names ...string) *Cluster {
	first := &gestav1.Shard{Shard: 1, Factor: 3, Leader: names[0], PreferredLeader: names[0], NodeIds: names, Created: unixSecond(1)}
	c := &Cluster{self: names[0], shards: []*gestav1.Shard{first}}
	for i, name := range names {
		role := "follower"
		if i == 0 {
			role = "leader"
		}
		c.nodes = append(c.nodes, &gestav1.ClusterNode{
			NodeId: name, Zone: "z" + name, Version: "v1.2.3", GrpcAddress: name + ":7070", HttpAddress: name + ":7080", PeerAddress: name + ":7090",
			State: gateway.NodeReady, Joined: unixSecond(1), Started: unixSecond(2), Heard: unixSecond(3), Connected: true,
			RoundTrip: durationpb.New(time.Millisecond), ClockOffset: durationpb.New(-time.Microsecond), DiskFreeBytes: 100, DiskFloorBytes: 10,
			MemoryBytes: 5, AppendsPerSecond: 7, Processors: 0.5, Feature: 1,
			Replicas: []*gestav1.ClusterReplica{{Shard: 1, Role: role, Term: 2, AppliedIndex: 9, LagEntries: uint64(i)}},
		})
	}
	return c
}

// NotReady makes the local node report that it is not ready, for the given reasons.
func (c *Cluster) NotReady(why ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notReady = why
}

// Ready returns the state set by NotReady.
func (c *Cluster) Ready() (bool, []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.notReady) == 0, c.notReady
}

// Status describes a healthy cluster in which every replica is a voter.
func (c *Cluster) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &gestav1.ClusterStatusResponse{ClusterId: "c1", NodeId: c.self, Feature: 1, Nodes: c.nodes, Expected: c.expected, Tolerates: math.MaxInt32}
	for _, one := range c.shards {
		tolerates := int32(len(one.NodeIds)-1) / 2
		s.Tolerates = min(s.Tolerates, tolerates)
		s.Groups = append(s.Groups, &gestav1.ClusterGroup{Shard: one.Shard, Leader: one.Leader, Voters: one.NodeIds, Tolerates: tolerates, Settled: true})
	}
	return proto.CloneOf(s), nil
}

func (c *Cluster) find(node string) (int, error) {
	i := slices.IndexFunc(c.nodes, func(n *gestav1.ClusterNode) bool { return n.NodeId == node })
	if i < 0 {
		return 0, errs.New(errs.NotFound, "node %s not found in the cluster", node).With("node", node)
	}
	return i, nil
}

func (c *Cluster) findShard(number uint32) (*gestav1.Shard, error) {
	i := slices.IndexFunc(c.shards, func(s *gestav1.Shard) bool { return s.Shard == number })
	if i < 0 {
		return nil, errs.New(errs.NotFound, "shard %d not found", number).With("field", "shard")
	}
	return c.shards[i], nil
}

// GetNode returns one node.
func (c *Cluster) GetNode(_ context.Context, q *gestav1.GetNodeRequest) (*gestav1.GetNodeResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, err := c.find(q.GetNodeId())
	if err != nil {
		return nil, err
	}
	return proto.CloneOf(&gestav1.GetNodeResponse{Node: c.nodes[i]}), nil
}

// Add records a node as expected to join.
func (c *Cluster) Add(_ context.Context, q *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, err := c.find(q.GetNodeId()); err == nil {
		return nil, errs.New(errs.Exists, "node %s is already a member of the cluster", q.GetNodeId()).With("node", q.GetNodeId())
	}
	c.expected = append(c.expected, &gestav1.ExpectedNode{NodeId: q.GetNodeId(), PeerAddress: q.GetPeerAddress(), Added: unixSecond(5)})
	return &gestav1.ClusterAddResponse{}, nil
}

// MoveShard moves a shard's replica to another node.
func (c *Cluster) MoveShard(_ context.Context, q *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, err := c.find(q.GetToNodeId()); err != nil {
		return nil, err
	}
	s, err := c.findShard(q.GetShard())
	if err != nil {
		return nil, err
	}
	at := slices.Index(s.NodeIds, q.GetFromNodeId())
	if at < 0 {
		return nil, errs.New(errs.Invalid, "node %s has no replica of shard %d", q.GetFromNodeId(), s.Shard).With("field", "from_node_id")
	}
	if slices.Contains(s.NodeIds, q.GetToNodeId()) {
		return nil, errs.New(errs.Conflict, "a membership change of shard %d is in progress; retry", s.Shard)
	}
	s.NodeIds = slices.Clone(s.NodeIds)
	s.NodeIds[at] = q.GetToNodeId()
	return &gestav1.MoveShardResponse{}, nil
}

// ReplicateShard places a shard on the first nodes. If there are fewer nodes than replicas, later calls fail as if a
// membership change were in progress.
func (c *Cluster) ReplicateShard(_ context.Context, q *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, err := c.findShard(q.GetShard())
	if err != nil {
		return nil, err
	}
	if uint32(len(s.NodeIds)) < s.Factor {
		return nil, errs.New(errs.Conflict, "a membership change of shard %d is in progress; retry", s.Shard)
	}
	s.Factor, s.NodeIds = q.GetFactor(), c.firstNodes(q.GetFactor())
	return proto.CloneOf(&gestav1.ReplicateShardResponse{Shard: s}), nil
}

// firstNodes returns the IDs of up to n nodes.
func (c *Cluster) firstNodes(n uint32) (names []string) {
	for _, one := range c.nodes[:min(int(n), len(c.nodes))] {
		names = append(names, one.NodeId)
	}
	return names
}

// Remove removes a node, unless it is the only one.
func (c *Cluster) Remove(_ context.Context, q *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, err := c.find(q.GetNodeId())
	if err != nil {
		return nil, err
	}
	if len(c.nodes) == 1 {
		return nil, errs.New(errs.Conflict, "cannot remove node %s: it is the only node in the cluster; stop it instead", q.GetNodeId()).With("node", q.GetNodeId())
	}
	c.nodes = slices.Delete(slices.Clone(c.nodes), i, i+1)
	return &gestav1.ClusterRemoveResponse{}, nil
}

// Drain sets or clears a node's draining state.
func (c *Cluster) Drain(_ context.Context, q *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, err := c.find(q.GetNodeId())
	if err != nil {
		return nil, err
	}
	c.nodes[i].State = gateway.NodeReady
	if q.GetDraining() {
		c.nodes[i].State = gateway.NodeDraining
	}
	return &gestav1.ClusterDrainResponse{}, nil
}

// Transfer makes a node the leader of a shard.
func (c *Cluster) Transfer(_ context.Context, q *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, err := c.find(q.GetNodeId()); err != nil {
		return nil, err
	}
	s, err := c.findShard(q.GetShard())
	if err != nil {
		return nil, err
	}
	s.Leader, s.PreferredLeader = q.GetNodeId(), q.GetNodeId()
	return &gestav1.ClusterTransferResponse{}, nil
}

// ListShards returns all shards.
func (c *Cluster) ListShards(context.Context, *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return proto.CloneOf(&gestav1.ListShardsResponse{Shards: c.shards}), nil
}

// AddShard creates a shard on the first nodes.
func (c *Cluster) AddShard(_ context.Context, q *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	factor := cmp.Or(q.GetFactor(), 3)
	s := &gestav1.Shard{Shard: uint32(len(c.shards) + 1), Factor: factor, NodeIds: c.firstNodes(factor), Created: unixSecond(4)}
	c.shards = append(c.shards, s)
	return proto.CloneOf(&gestav1.AddShardResponse{Shard: s}), nil
}
