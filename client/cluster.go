package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// ClusterStatus is one node's view of the cluster.
type ClusterStatus struct {
	ClusterID string        `json:"cluster_id"`
	NodeID    string        `json:"node_id"` // the node that responded
	Feature   uint32        `json:"feature"` // the cluster's feature level
	Nodes     []ClusterNode `json:"nodes"`
	// Expected lists the nodes that were added but have not joined yet.
	Expected []ExpectedNode `json:"expected,omitempty"`
	// Groups lists the Raft group of every shard, starting with the meta group.
	Groups []ClusterGroup `json:"groups"`
	// Tolerates is the number of arbitrary nodes that can fail now without making any group unavailable. It is -1 if a
	// group is already unavailable.
	Tolerates int `json:"tolerates"`
}

// ExpectedNode is an added or initial member of the cluster that has not joined yet.
type ExpectedNode struct {
	NodeID      string    `json:"node_id"`
	PeerAddress string    `json:"peer_address"`   // HOST:PORT
	Added       time.Time `json:"added,omitzero"` // zero for an initial member
}

// ClusterGroup describes the Raft group of a shard, as last reported by its leader. Shard 0 is the meta group, which
// stores the cluster's metadata.
type ClusterGroup struct {
	Shard  uint32 `json:"shard"`
	Leader string `json:"leader"` // empty if no leader is known; the fields below are then unknown too
	// Voters lists the nodes whose replicas vote. Learners do not vote, either temporarily or because they would make
	// the number of voters even.
	Voters    []string `json:"voters"`
	Learners  []string `json:"learners,omitempty"`
	Tolerates int      `json:"tolerates"` // node failures that the group survives; -1 if it has no quorum
	// Settled reports whether the placement of replicas and the number of voters match the desired state.
	Settled bool `json:"settled"`
}

// ClusterNode is a member of the cluster.
type ClusterNode struct {
	NodeID      string    `json:"node_id"`
	Zone        string    `json:"zone,omitempty"`
	Version     string    `json:"version"`
	GRPCAddress string    `json:"grpc_address"`
	HTTPAddress string    `json:"http_address"`
	PeerAddress string    `json:"peer_address,omitempty"`
	State       string    `json:"state"`             // ready, not_ready, draining, stopping or silent
	Reasons     []string  `json:"reasons,omitempty"` // why the node is not ready, and problems with its shards
	Joined      time.Time `json:"joined"`
	Started     time.Time `json:"started"`
	// Heard is the time of the node's last status report, or zero if there has been none.
	Heard     time.Time `json:"heard"`
	Connected bool      `json:"connected"`
	// RoundTrip and ClockOffset are measured by the responding node. ClockOffset is positive if this node's clock is
	// ahead of the responding node's.
	RoundTrip      time.Duration `json:"round_trip_nanos"`
	ClockOffset    time.Duration `json:"clock_offset_nanos"`
	DiskFreeBytes  uint64        `json:"disk_free_bytes"`
	DiskFloorBytes uint64        `json:"disk_floor_bytes"`
	MemoryBytes    uint64        `json:"memory_bytes"`
	// AppendsPerSecond is the rate of successful appends, and Processors is the number of busy CPUs. Both are averaged
	// over the last few seconds.
	AppendsPerSecond float64          `json:"appends_per_second"`
	Processors       float64          `json:"processors"`
	Replicas         []ClusterReplica `json:"replicas"`
	Feature          uint32           `json:"feature"` // the highest feature level that the node supports
}

// ClusterReplica describes a replica, as reported by its node. Shard 0 is the meta group.
type ClusterReplica struct {
	Shard   uint32 `json:"shard"`
	Role    string `json:"role"` // leader, follower, candidate or learner
	Term    uint64 `json:"term"`
	Applied uint64 `json:"applied_index"`
	Lag     uint64 `json:"lag_entries"`       // entries behind the leader
	Stopped string `json:"stopped,omitempty"` // why it is stopped until the node restarts; empty if running
	Leader  string `json:"leader,omitempty"`  // the leader according to this replica
}

// Shard describes a shard and the desired placement of its replicas.
type Shard struct {
	Shard           uint32    `json:"shard"`
	Factor          uint32    `json:"factor"` // desired number of replicas, given enough nodes
	Leader          string    `json:"leader"` // empty if unknown
	PreferredLeader string    `json:"preferred_leader"`
	NodeIDs         []string  `json:"node_ids"`
	Created         time.Time `json:"created"`
}

// Cluster returns the status of all nodes, as seen by the node that the client is using.
func (c *Client) Cluster(ctx context.Context) (ClusterStatus, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ClusterStatusResponse, error) {
		return gestav1.NewClusterClient(conn).Status(ctx, &gestav1.ClusterStatusRequest{})
	})
	if err != nil {
		return ClusterStatus{}, err
	}
	return clusterOf(m), nil
}

func clusterOf(m *gestav1.ClusterStatusResponse) ClusterStatus {
	s := ClusterStatus{ClusterID: m.GetClusterId(), NodeID: m.GetNodeId(), Feature: m.GetFeature(), Tolerates: int(m.GetTolerates())}
	for _, n := range m.GetNodes() {
		s.Nodes = append(s.Nodes, clusterNode(n))
	}
	for _, e := range m.GetExpected() {
		s.Expected = append(s.Expected, ExpectedNode{NodeID: e.GetNodeId(), PeerAddress: e.GetPeerAddress(), Added: timeOf(e.GetAdded())})
	}
	for _, g := range m.GetGroups() {
		s.Groups = append(s.Groups, ClusterGroup{
			Shard: g.GetShard(), Leader: g.GetLeader(), Voters: g.GetVoters(), Learners: g.GetLearners(), Tolerates: int(g.GetTolerates()), Settled: g.GetSettled(),
		})
	}
	return s
}

func clusterNode(m *gestav1.ClusterNode) ClusterNode {
	n := ClusterNode{
		NodeID: m.GetNodeId(), Zone: m.GetZone(), Version: m.GetVersion(), GRPCAddress: m.GetGrpcAddress(), HTTPAddress: m.GetHttpAddress(),
		PeerAddress: m.GetPeerAddress(), State: m.GetState(), Reasons: m.GetReasons(), Joined: timeOf(m.GetJoined()), Started: timeOf(m.GetStarted()),
		Heard: timeOf(m.GetHeard()), Connected: m.GetConnected(), RoundTrip: m.GetRoundTrip().AsDuration(), ClockOffset: m.GetClockOffset().AsDuration(),
		DiskFreeBytes: m.GetDiskFreeBytes(), DiskFloorBytes: m.GetDiskFloorBytes(), MemoryBytes: m.GetMemoryBytes(), AppendsPerSecond: m.GetAppendsPerSecond(), Processors: m.GetProcessors(), Feature: m.GetFeature(),
	}
	for _, r := range m.GetReplicas() {
		n.Replicas = append(n.Replicas, ClusterReplica{
			Shard: r.GetShard(), Role: r.GetRole(), Term: r.GetTerm(), Applied: r.GetAppliedIndex(), Lag: r.GetLagEntries(), Stopped: r.GetStopped(), Leader: r.GetLeader(),
		})
	}
	return n
}

// AddNode allows a node with the given name and peer address (HOST:PORT) to join the cluster. A node that is already
// waiting to be added then joins.
//
// Errors: CodeExists if a member has the name or the address; CodeInvalid if a different node, or a node of another
// cluster, responds at the address; CodeUnsupported while a member runs an older release; CodeUnknownOutcome, after
// which it is safe to retry.
func (c *Client) AddNode(ctx context.Context, node, peerAddress string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ClusterAddResponse, error) {
		return gestav1.NewClusterClient(conn).Add(ctx, &gestav1.ClusterAddRequest{NodeId: node, PeerAddress: peerAddress})
	})
	return err
}

// RemoveNode permanently removes a running, failed or expected node from the cluster. It returns once the removal is
// committed and the node can be stopped. Its replicas are replaced afterwards; see [ClusterGroup].
//
// Errors: CodeNotFound; CodeConflict if the remaining nodes would have no quorum, or if a group in which the node votes
// has no leader.
func (c *Client) RemoveNode(ctx context.Context, node string) error {
	return c.removeNode(ctx, &gestav1.ClusterRemoveRequest{NodeId: node})
}

// RemoveLostNode is like RemoveNode, for a permanently lost node without which a shard has no quorum. Events that exist
// only on lost nodes are lost. The shard continues from the best remaining replica, in a new history.
//
// Errors: those of RemoveNode. CodeConflict also means that the node still responds, or that the cluster itself has no
// quorum without it.
func (c *Client) RemoveLostNode(ctx context.Context, node string) error {
	return c.removeNode(ctx, &gestav1.ClusterRemoveRequest{NodeId: node, AcceptDataLoss: true})
}

// NodeDependent is a shard or resource that depends on a node.
type NodeDependent struct {
	Kind   string `json:"kind"`             // "shard", "quorum" (prevents the removal), or the kind of a resource
	Name   string `json:"name"`             // the shard number, "meta", or the resource's name
	Effect string `json:"effect"`           // what happens to it when the node is removed
	Remedy string `json:"remedy,omitempty"` // empty if the cluster recovers by itself
}

// NodeDependents lists what the removal of a node would affect. Errors: CodeNotFound.
func (c *Client) NodeDependents(ctx context.Context, node string) ([]NodeDependent, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListNodeDependentsResponse, error) {
		return gestav1.NewClusterClient(conn).ListNodeDependents(ctx, &gestav1.ListNodeDependentsRequest{NodeId: node})
	})
	all := make([]NodeDependent, len(m.GetDependents()))
	for i, d := range m.GetDependents() {
		all[i] = NodeDependent{Kind: d.GetKind(), Name: d.GetName(), Effect: d.GetEffect(), Remedy: d.GetRemedy()}
	}
	return all, err
}

func (c *Client) removeNode(ctx context.Context, q *gestav1.ClusterRemoveRequest) error {
	c.refreshCluster() // discover the other nodes first, in case this is the only known one
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ClusterRemoveResponse, error) {
		return gestav1.NewClusterClient(conn).Remove(ctx, q)
	})
	return err
}

// DrainNode moves all leadership off a node and stops placing new replicas on it. Passing false for on ends the drain.
//
// Errors: CodeNotFound; CodeNoLeader, in which case nothing was changed; CodeUnknownOutcome if the change may have
// taken effect or still may, after which it is safe to retry.
func (c *Client) DrainNode(ctx context.Context, node string, on bool) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ClusterDrainResponse, error) {
		return gestav1.NewClusterClient(conn).Drain(ctx, &gestav1.ClusterDrainRequest{NodeId: node, Draining: on})
	})
	return err
}

// TransferShard makes node the leader of a shard until the node drains or loses its replica. For shard 0, the meta
// group, the preference is not stored. It returns once the transfer is requested; use [Client.Cluster] to see the
// current leader.
//
// Errors: CodeNotFound; CodeInvalid if the node has no replica of the shard; CodeNoLeader and CodeUnknownOutcome as for
// [Client.DrainNode].
func (c *Client) TransferShard(ctx context.Context, shard uint32, node string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ClusterTransferResponse, error) {
		return gestav1.NewClusterClient(conn).Transfer(ctx, &gestav1.ClusterTransferRequest{Shard: shard, NodeId: node})
	})
	return err
}

// MoveShard moves a replica of a shard from one node to another. The new replica catches up and becomes a voter before
// the old one is removed. It returns once the move is requested; see [ClusterGroup] for its progress.
//
// Errors: CodeNotFound; CodeInvalid if from has no replica or to already has one; CodeConflict while the shard's
// membership is changing or it has no quorum.
func (c *Client) MoveShard(ctx context.Context, shard uint32, from, to string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.MoveShardResponse, error) {
		return gestav1.NewClusterClient(conn).MoveShard(ctx, &gestav1.MoveShardRequest{Shard: shard, FromNodeId: from, ToNodeId: to})
	})
	return err
}

// CancelShardMove returns a moving replica to its source node, for example because the destination has failed. It
// returns the nodes that the move had named.
//
// Errors: CodeNotFound; CodeConflict if no move is in progress, the source no longer has the replica, or the shard has
// no quorum.
func (c *Client) CancelShardMove(ctx context.Context, shard uint32) (from, to string, err error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.CancelShardMoveResponse, error) {
		return gestav1.NewClusterClient(conn).CancelShardMove(ctx, &gestav1.CancelShardMoveRequest{Shard: shard})
	})
	return m.GetFromNodeId(), m.GetToNodeId(), err
}

// ReplicateShard sets the replication factor of a shard to 1, 3 or 5. It returns once the change is requested; see
// [ClusterGroup] for its progress. The result lists the chosen nodes, which are fewer than factor if the cluster is too
// small.
//
// Errors: CodeNotFound; CodeInvalid; CodeConflict while the shard's membership is changing or it has no quorum.
func (c *Client) ReplicateShard(ctx context.Context, shard, factor uint32) (Shard, error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ReplicateShardResponse, error) {
		return gestav1.NewClusterClient(conn).ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Shard: shard, Factor: factor})
	})
	if err != nil {
		return Shard{}, err
	}
	return shardOf(m.GetShard()), nil
}

// Shards lists the shards in numerical order.
func (c *Client) Shards(ctx context.Context) ([]Shard, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListShardsResponse, error) {
		return gestav1.NewClusterClient(conn).ListShards(ctx, &gestav1.ListShardsRequest{})
	})
	if err != nil {
		return nil, err
	}
	var shards []Shard
	for _, s := range m.GetShards() {
		shards = append(shards, shardOf(s))
	}
	return shards, nil
}

// AddShard creates a shard with a replication factor of 1, 3 or 5. A factor of 0 selects the default of the responding
// node. Errors: CodeInvalid, CodeTooLarge if the shard limit is reached, CodeUnknownOutcome.
func (c *Client) AddShard(ctx context.Context, factor uint32) (Shard, error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.AddShardResponse, error) {
		return gestav1.NewClusterClient(conn).AddShard(ctx, &gestav1.AddShardRequest{Factor: factor})
	})
	if err != nil {
		return Shard{}, err
	}
	return shardOf(m.GetShard()), nil
}

func shardOf(m *gestav1.Shard) Shard {
	return Shard{
		Shard: m.GetShard(), Factor: m.GetFactor(), Leader: m.GetLeader(), PreferredLeader: m.GetPreferredLeader(), NodeIDs: m.GetNodeIds(), Created: timeOf(m.GetCreated()),
	}
}
