package clusteradmin

import (
	"cmp"
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
)

// Server implements the Cluster gRPC service. It is safe for concurrent use.
type Server struct {
	gestav1.UnimplementedClusterServer
	host          *cluster.Host
	defaultFactor int
	localHealth   func() cluster.Health
	checkNodeID   func(id string) error
}

// Options configures a Server. All fields are required.
type Options struct {
	// DefaultFactor is the replication factor of a new shard whose request specifies none.
	DefaultFactor int
	// LocalHealth returns the parts of this node's health that package cluster cannot determine. Other nodes receive
	// them periodically, but local status requests read them directly.
	LocalHealth func() cluster.Health
	// CheckNodeID rejects an ID that a node could not be configured with.
	CheckNodeID func(id string) error
}

// NewServer returns a Server that administers the cluster through host.
func NewServer(host *cluster.Host, o Options) *Server {
	return &Server{host: host, defaultFactor: o.DefaultFactor, localHealth: o.LocalHealth, checkNodeID: o.CheckNodeID}
}

// Add registers a node that is expected to join.
func (c *Server) Add(ctx context.Context, q *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) {
	if err := checkAdd(q); err != nil {
		return nil, err
	}
	if err := c.checkNodeID(q.GetNodeId()); err != nil {
		return nil, err
	}
	if err := checkPeerAddress(q.GetPeerAddress()); err != nil {
		return nil, err
	}
	return &gestav1.ClusterAddResponse{}, c.host.AddExpectedNode(ctx, q.GetNodeId(), q.GetPeerAddress())
}

// Remove removes a node from the cluster.
func (c *Server) Remove(ctx context.Context, q *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) {
	if err := requireNode(q.GetNodeId()); err != nil {
		return nil, err
	}
	return &gestav1.ClusterRemoveResponse{}, c.host.Remove(ctx, q.GetNodeId(), q.GetAcceptDataLoss())
}

// Drain moves all leadership off a node, or allows the node to lead again.
func (c *Server) Drain(ctx context.Context, q *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) {
	if err := requireNode(q.GetNodeId()); err != nil {
		return nil, err
	}
	return &gestav1.ClusterDrainResponse{}, c.host.DrainNode(ctx, q.GetNodeId(), q.GetDraining())
}

// Transfer transfers the leadership of a shard to a node.
func (c *Server) Transfer(ctx context.Context, q *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) {
	if err := requireNode(q.GetNodeId()); err != nil {
		return nil, err
	}
	return &gestav1.ClusterTransferResponse{}, c.host.TransferShard(ctx, q.GetShard(), q.GetNodeId())
}

// AddShard creates a shard.
func (c *Server) AddShard(ctx context.Context, q *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) {
	if q.GetFactor() != 0 {
		if err := checkFactor(q.GetFactor()); err != nil {
			return nil, err
		}
	}
	factor := cmp.Or(int(q.GetFactor()), c.defaultFactor)
	s, err := c.host.AddShard(ctx, factor)
	return &gestav1.AddShardResponse{Shard: c.shardOf(s, "")}, err
}

// MoveShard moves a shard's replica from one node to another.
func (c *Server) MoveShard(ctx context.Context, q *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) {
	if err := checkMove(q); err != nil {
		return nil, err
	}
	return &gestav1.MoveShardResponse{}, c.host.MoveShard(ctx, q.GetShard(), q.GetFromNodeId(), q.GetToNodeId())
}

// CancelShardMove returns a moving replica to its source node.
func (c *Server) CancelShardMove(ctx context.Context, q *gestav1.CancelShardMoveRequest) (*gestav1.CancelShardMoveResponse, error) {
	if err := requireShard(q.GetShard()); err != nil {
		return nil, err
	}
	from, to, err := c.host.CancelMove(ctx, q.GetShard())
	return &gestav1.CancelShardMoveResponse{FromNodeId: from, ToNodeId: to}, err
}

// ReplicateShard changes a shard's replication factor.
func (c *Server) ReplicateShard(ctx context.Context, q *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) {
	if err := requireShard(q.GetShard()); err != nil {
		return nil, err
	}
	if err := checkFactor(q.GetFactor()); err != nil {
		return nil, err
	}
	s, err := c.host.ReplicateShard(ctx, q.GetShard(), int(q.GetFactor()))
	return &gestav1.ReplicateShardResponse{Shard: c.shardOf(s, "")}, err
}
