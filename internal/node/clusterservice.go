package node

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// clusterService implements the cluster administration API.
type clusterService struct {
	gestav1.UnimplementedClusterServer
	host   *cluster.Host
	factor int
	// localHealth returns the parts of this node's health that package cluster cannot determine. Other nodes receive
	// them periodically, but local status requests read them directly.
	localHealth func() cluster.Health
	// certificates is nil if the node has no certificate.
	certificates *certificates
}

// Ready reports whether this node has caught up and can serve requests. If it cannot, the reasons include the age of
// its access rules.
func (c clusterService) Ready() (bool, []string) {
	ok, why := c.host.Ready()
	if ok {
		return ok, why
	}
	cut := c.certificates.peerCertExpired()
	if c.host.AccessEnforced() && c.certificates.peers() == nil && len(c.host.Meta().Members()) > 1 {
		cut = "this node has no peer certificate, so other nodes reject it while access control is enabled; set tls.cert, tls.key and tls.peer_ca"
	}
	if cut != "" {
		why = append([]string{cut}, why...)
	}
	return ok, append(why, staleRulesWarning(c.host)...)
}

// Status describes the cluster as this node sees it.
func (c clusterService) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	i := c.host.Identity()
	s := &gestav1.ClusterStatusResponse{
		ClusterId: i.Cluster, NodeId: i.Node, Feature: c.host.Level(), Nodes: c.nodes(), Expected: c.expected(), Groups: c.groups(), Tolerates: -1,
	}
	if len(s.Groups) > 0 {
		s.Tolerates = slices.MinFunc(s.Groups, func(a, b *gestav1.ClusterGroup) int { return int(a.Tolerates - b.Tolerates) }).Tolerates
	}
	return s, nil
}

// GetNode returns the status of one member.
func (c clusterService) GetNode(_ context.Context, q *gestav1.GetNodeRequest) (*gestav1.GetNodeResponse, error) {
	for _, n := range c.nodes() {
		if n.NodeId == q.GetNodeId() {
			return &gestav1.GetNodeResponse{Node: n}, nil
		}
	}
	return nil, errs.New(errs.NotFound, "node %s not found in the cluster", q.GetNodeId()).With("node", q.GetNodeId())
}

// nodes returns the status of every member.
func (c clusterService) nodes() []*gestav1.ClusterNode {
	c.host.Health(c.localHealth()) // refresh; a standalone node sends no health reports
	heard := c.host.Nodes()
	reports := leaderReports(heard)
	nodes := make([]*gestav1.ClusterNode, len(heard))
	for i, n := range heard {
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

func nodeOf(n cluster.Node, reports map[uint32]leaderReport) *gestav1.ClusterNode {
	m, h := n.Member, n.Health
	out := &gestav1.ClusterNode{
		NodeId: m.Node, Zone: m.Zone, Version: m.Version, GrpcAddress: m.GRPC, HttpAddress: m.HTTP, PeerAddress: m.Peer,
		State: stateOf(n), Reasons: n.Troubles(), Joined: timestamppb.New(m.Joined), Started: optionalTimestamp(h.Started), Heard: optionalTimestamp(n.HeardAt),
		Connected: n.Link.Connected, RoundTrip: durationpb.New(n.Link.RoundTrip), ClockOffset: durationpb.New(n.Link.ClockOffset),
		DiskFreeBytes: h.Disk.Free, DiskFloorBytes: h.Disk.Floor, MemoryBytes: h.Memory,
		AppendsPerSecond: h.Load.Appends, Processors: h.Load.Processors, Feature: m.Feature,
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

func stateOf(n cluster.Node) string {
	switch {
	case n.Silent:
		return gateway.NodeSilent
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
func (c clusterService) expected() (list []*gestav1.ExpectedNode) {
	for _, e := range c.host.Meta().Expected() {
		list = append(list, &gestav1.ExpectedNode{NodeId: e.Node, PeerAddress: e.Peer, Added: optionalTimestamp(e.Added)})
	}
	for _, f := range c.host.Absent() {
		if f.Replica != c.host.Identity().Replica {
			list = append(list, &gestav1.ExpectedNode{NodeId: f.Node, PeerAddress: f.Peer})
		}
	}
	return list
}

// groups returns the replica placement of every Raft group.
func (c clusterService) groups() (list []*gestav1.ClusterGroup) {
	for _, v := range c.host.Groups() {
		list = append(list, &gestav1.ClusterGroup{
			Shard: v.Number, Leader: v.Leader, Voters: v.Voters, Learners: v.Learners, Tolerates: int32(v.Tolerates), Settled: v.Settled,
		})
	}
	return list
}

// Add registers a node that is expected to join.
func (c clusterService) Add(ctx context.Context, q *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) {
	if err := checkNodeID(q.GetNodeId()); err != nil {
		return nil, err
	}
	if err := checkPeerAddress(q.GetPeerAddress()); err != nil {
		return nil, err
	}
	return &gestav1.ClusterAddResponse{}, c.host.Expect(ctx, q.GetNodeId(), q.GetPeerAddress())
}

// checkPeerAddress rejects an address that other nodes could not connect to.
func checkPeerAddress(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	n, wrong := strconv.Atoi(port)
	ip, why := net.ParseIP(host), ""
	switch {
	case err != nil, strings.ContainsFunc(host, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || r == '/' }):
		why = "expected HOST:PORT, for example 10.0.0.4:7090"
	case host == "", ip != nil && ip.IsUnspecified():
		why = "the host must be an address that other nodes can connect to"
	case wrong != nil, n < 1, n > 65535:
		why = "the port must be a number from 1 to 65535"
	default:
		return nil
	}
	return errs.New(errs.Invalid, "invalid peer_address %q: %s", addr, why).With("field", "peer_address")
}

// MoveShard moves a shard's replica from one node to another.
func (c clusterService) MoveShard(ctx context.Context, q *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) {
	return &gestav1.MoveShardResponse{}, c.host.MoveShard(ctx, q.GetShard(), q.GetFromNodeId(), q.GetToNodeId())
}

// ReplicateShard changes a shard's replication factor.
func (c clusterService) ReplicateShard(ctx context.Context, q *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) {
	s, err := c.host.ReplicateShard(ctx, q.GetShard(), int(q.GetFactor()))
	return &gestav1.ReplicateShardResponse{Shard: c.shardOf(s, "")}, err
}

// Remove removes a node from the cluster.
func (c clusterService) Remove(ctx context.Context, q *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) {
	return &gestav1.ClusterRemoveResponse{}, c.host.Remove(ctx, q.GetNodeId(), q.GetAcceptDataLoss())
}

// Drain moves all leadership off a node, or allows the node to lead again.
func (c clusterService) Drain(ctx context.Context, q *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) {
	return &gestav1.ClusterDrainResponse{}, c.host.DrainNode(ctx, q.GetNodeId(), q.GetDraining())
}

// Transfer transfers the leadership of a shard to a node.
func (c clusterService) Transfer(ctx context.Context, q *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) {
	return &gestav1.ClusterTransferResponse{}, c.host.TransferShard(ctx, q.GetShard(), q.GetNodeId())
}

// ListShards lists the shards in numerical order.
func (c clusterService) ListShards(context.Context, *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) {
	leaders := map[uint32]string{}
	for _, g := range c.groups() {
		leaders[g.Shard] = g.Leader
	}
	list := &gestav1.ListShardsResponse{}
	for _, s := range c.host.Meta().Shards() {
		list.Shards = append(list.Shards, c.shardOf(s, leaders[s.Number]))
	}
	return list, nil
}

// AddShard creates a shard.
func (c clusterService) AddShard(ctx context.Context, q *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) {
	factor := cmp.Or(int(q.GetFactor()), c.factor)
	s, err := c.host.AddShard(ctx, factor)
	return &gestav1.AddShardResponse{Shard: c.shardOf(s, "")}, err
}

func (c clusterService) shardOf(s meta.Shard, leader string) *gestav1.Shard {
	out := &gestav1.Shard{Shard: s.Number, Factor: uint32(s.Factor), Leader: leader, PreferredLeader: c.host.Name(s.Leader), Created: timestamppb.New(s.Created)}
	for _, id := range s.Replicas {
		out.NodeIds = append(out.NodeIds, c.host.Name(id))
	}
	return out
}
