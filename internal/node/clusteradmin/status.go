package clusteradmin

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/replica"
)

// Status describes the cluster as this node sees it.
func (c *Server) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	i := c.host.Identity()
	s := &gestav1.ClusterStatusResponse{
		ClusterId: i.Cluster, NodeId: i.Node, Feature: c.host.FeatureLevel(), Nodes: c.Nodes(), Expected: c.expected(), Groups: c.Groups(), Tolerates: -1,
	}
	if len(s.Groups) > 0 {
		s.Tolerates = slices.MinFunc(s.Groups, func(a, b *gestav1.ClusterGroup) int { return int(a.Tolerates - b.Tolerates) }).Tolerates
	}
	return s, nil
}

// GetNode returns the status of one member.
func (c *Server) GetNode(_ context.Context, q *gestav1.GetNodeRequest) (*gestav1.GetNodeResponse, error) {
	for _, n := range c.Nodes() {
		if n.NodeId == q.GetNodeId() {
			return &gestav1.GetNodeResponse{Node: n}, nil
		}
	}
	return nil, errs.New(errs.NotFound, "node %s not found in the cluster", q.GetNodeId()).With("node", q.GetNodeId())
}

// ListShards lists the shards in numerical order.
func (c *Server) ListShards(context.Context, *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) {
	leaders := map[uint32]string{}
	for _, g := range c.Groups() {
		leaders[g.Shard] = g.Leader
	}
	list := &gestav1.ListShardsResponse{}
	for _, s := range c.host.Meta().Shards() {
		list.Shards = append(list.Shards, c.shardOf(s, leaders[s.Number]))
	}
	return list, nil
}

// shardOf converts a shard to its API message. leader is the ID of the leading node, or empty if it is unknown.
func (c *Server) shardOf(s meta.Shard, leader string) *gestav1.Shard {
	out := &gestav1.Shard{Shard: s.Number, Factor: uint32(s.Factor), Leader: leader, PreferredLeader: c.host.Name(s.Leader), Created: timestamppb.New(s.Created)}
	for _, id := range s.Replicas {
		out.NodeIds = append(out.NodeIds, c.host.Name(id))
	}
	return out
}

// Nodes returns the status of every member.
func (c *Server) Nodes() []*gestav1.ClusterNode {
	c.host.Health(c.localHealth()) // refresh; a standalone node sends no health reports
	members := c.host.Nodes()
	reports := leaderReports(members)
	nodes := make([]*gestav1.ClusterNode, len(members))
	for i, n := range members {
		nodes[i] = nodeOf(n, reports)
	}
	return nodes
}

// leaderReport is the latest state of a Raft group as reported by its leader.
type leaderReport struct {
	term     uint64
	applied  uint64
	learners map[string]bool // keyed by node ID
}

// leaderReports returns the latest leader report for each Raft group, keyed by group number.
func leaderReports(nodes []cluster.Node) map[uint32]leaderReport {
	reports := map[uint32]leaderReport{}
	for _, n := range nodes {
		for _, s := range n.Health.Shards {
			if s.Role != replica.Leader.String() || s.Term < reports[s.Shard].term {
				continue
			}
			r := leaderReport{s.Term, s.Applied, map[string]bool{}}
			for _, one := range s.Replicas {
				r.learners[one.Node] = one.Learner
			}
			reports[s.Shard] = r
		}
	}
	return reports
}

// nodeOf converts a member to its API message. The lag of its replicas is measured against the leaders' reports.
func nodeOf(n cluster.Node, reports map[uint32]leaderReport) *gestav1.ClusterNode {
	m, h := n.Member, n.Health
	out := &gestav1.ClusterNode{
		NodeId: m.Node, Zone: m.Zone, Version: m.Version, GrpcAddress: m.GRPC, HttpAddress: m.HTTP, PeerAddress: m.Peer,
		State: stateOf(n), Reasons: n.Problems(), Joined: timestamppb.New(m.Joined), Started: optionalTimestamp(h.Started), Heard: optionalTimestamp(n.ReportedAt),
		Connected: n.Link.Connected, RoundTrip: durationpb.New(n.Link.RoundTrip), ClockOffset: durationpb.New(n.Link.ClockOffset),
		DiskFreeBytes: h.Disk.Free, DiskFloorBytes: h.Disk.MinFree, MemoryBytes: h.Memory,
		AppendsPerSecond: h.Load.Appends, Processors: h.Load.CPUs, Feature: m.Feature,
	}
	if h.Load.AppendLatency > 0 {
		out.AppendLatency = durationpb.New(h.Load.AppendLatency)
	}
	if h.Disk.Total > 0 {
		out.DiskTotalBytes = &h.Disk.Total
	}
	if n.Self {
		out.Heard, out.Connected = timestamppb.Now(), true
	}
	for _, s := range h.Shards {
		r, role := reports[s.Shard], s.Role
		if r.learners[m.Node] {
			role = "learner"
		}
		out.Replicas = append(out.Replicas, &gestav1.ClusterReplica{
			Shard: s.Shard, Role: role, Term: s.Term, AppliedIndex: s.Applied, LagEntries: max(r.applied, s.Applied) - s.Applied,
			Stopped: s.Stopped, Leader: s.Leader,
		})
	}
	return out
}

// optionalTimestamp converts t to a Protobuf timestamp. It returns nil for the zero time.
func optionalTimestamp(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// stateOf returns the state of a member. If several apply, it returns the most severe.
func stateOf(n cluster.Node) string {
	switch {
	case n.Unresponsive:
		return gateway.NodeUnresponsive
	case n.Health.Stopping: // checked first: the registered state may be stale, because changing it needs a leader
		return gateway.NodeStopping
	case n.Member.Draining:
		return gateway.NodeDraining
	case !n.Health.Ready:
		return gateway.NodeNotReady
	}
	return gateway.NodeReady
}

// expected returns the nodes that were added or are initial members, but have not joined yet.
func (c *Server) expected() (list []*gestav1.ExpectedNode) {
	for _, e := range c.host.Meta().ExpectedNodes() {
		list = append(list, &gestav1.ExpectedNode{NodeId: e.Node, PeerAddress: e.Peer, Added: optionalTimestamp(e.Added)})
	}
	for _, f := range c.host.AbsentFounders() {
		if f.Replica != c.host.Identity().Replica {
			list = append(list, &gestav1.ExpectedNode{NodeId: f.Node, PeerAddress: f.Peer})
		}
	}
	return list
}

// Groups returns the replica placement of every Raft group.
func (c *Server) Groups() (list []*gestav1.ClusterGroup) {
	for _, v := range c.host.Groups() {
		list = append(list, &gestav1.ClusterGroup{
			Shard: v.Number, Leader: v.Leader, Voters: v.Voters, Learners: v.Learners, Tolerates: int32(v.FailureTolerance), Settled: v.Converged,
		})
	}
	return list
}
