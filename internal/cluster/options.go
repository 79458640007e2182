package cluster

import (
	"context"
	"log/slog"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/shard"
)

// Transport carries messages between nodes.
type Transport interface {
	// Send never blocks. It drops messages that it cannot send, and Raft retransmits them.
	Send(group uint32, ms []*pb.Message)
	// Call sends an RPC to a member. CallAddr sends one to the node at an address.
	Call(ctx context.Context, to uint64, method string, body []byte) ([]byte, error)
	CallAddr(ctx context.Context, addr, method string, body []byte) ([]byte, error)
	// Fetch streams a group's file in chunks, from an offset to the end. It stops if the callback returns an error.
	Fetch(ctx context.Context, to uint64, group uint32, name string, from int64, onChunk func([]byte) error) error
	// SetCluster sets this node's cluster ID once it is known. SetPeers sets the other members.
	SetCluster(id string)
	SetPeers(replicas []uint64)
	// Connected reports whether a member is currently reachable.
	Connected(to uint64) bool
	// PeerStopped reports whether a member is known not to run, rather than merely unreachable.
	PeerStopped(member uint64) bool
	// LeftByRecovery reports whether a forced recovery turned a member into a separate cluster that continues this
	// cluster's data.
	LeftByRecovery(member uint64) bool
}

// Seed is the name and address of an initial member.
type Seed struct{ Node, Addr string }

// BootstrapConfig configures how a new data directory bootstraps or joins a cluster. It does not affect a directory
// that already belongs to one.
type BootstrapConfig struct {
	// Initial lists the nodes that bootstrap the cluster together, including this one.
	Initial []Seed
	// Join returns the addresses of nodes to join. It may be nil.
	Join func(context.Context) ([]string, error)
	// Count is the number of discovered nodes that bootstrap a cluster if they find no existing one. If it is 0, this
	// node only joins.
	Count int
	// Wait makes the node join only after it has been added with AddExpectedNode.
	Wait bool
}

// Identity is the persistent identity of a data directory.
type Identity struct {
	Node    string
	Replica uint64
	// Cluster is empty until the directory belongs to a cluster. Founders are the replicas that bootstrapped it.
	Cluster  string
	Founders []Founder
	// AccessEnforced is set if the directory bootstrapped its cluster with access control enforced.
	AccessEnforced bool
	// Groups lists every group of which the directory has ever held a replica; 0 is the meta group. If a listed group's
	// directory is missing, the replica has lost its acknowledgments and votes, and must not start as a new one.
	Groups []uint32
}

// Founder is a node that bootstrapped a cluster, with the name and address that it had then.
type Founder struct {
	Replica uint64 `json:"replica"`
	Node    string `json:"node,omitempty"`
	Peer    string `json:"peer,omitempty"`
}

// founderIDs returns the founders' replica IDs.
func founderIDs(fs []Founder) []uint64 {
	ids := make([]uint64, len(fs))
	for i, f := range fs {
		ids[i] = f.Replica
	}
	return ids
}

// Options configures a Host.
type Options struct {
	FS vfs.FS
	// Dir returns a path within the data directory.
	Dir func(parts ...string) string
	// Self describes this node to the others. Its MaxFeatureLevel is the highest level that this node supports.
	Self     meta.Member
	Identity Identity
	// EnforceAccess enforces access control from the start if this node bootstraps a cluster.
	EnforceAccess bool
	// SaveCluster persists the cluster ID, the founders and the initial access mode in the directory's identity. It is
	// called before anything depends on them.
	SaveCluster func(cluster string, founders []Founder, closed bool) error
	// SaveGroup durably adds a group to the directory's identity.
	SaveGroup func(group uint32) error
	Bootstrap BootstrapConfig
	// ReplicationFactor is the replication factor of a shard.
	ReplicationFactor int
	Limits            *limits.Limits
	Transport         Transport
	// Shard returns the options for a local shard replica. The host fills in the voters and the transport.
	Shard  func(number uint32) shard.Options
	Clock  clock.Clock
	Logger *slog.Logger
	// Listener may be nil.
	Listener *Listener
	// Recovered is set if a forced recovery made this directory the cluster's only member. Open completes the recovery
	// and then calls it.
	Recovered func() error
	// RevokeTokens revokes all tokens when a forced recovery completes.
	RevokeTokens bool
	// Yield, if set, stops the work that runs on a shard's local leader and reports whether leadership can be
	// transferred. It must not block. It is called before every transfer attempt, and again soon after it returns
	// false.
	Yield func(shard uint32) bool
	// Removed, if set, is called when this node has been removed from the cluster. The node must then shut down.
	Removed func(error)
}

// reconcileInterval is the interval between periodic reconciliations. Every change also triggers one.
const reconcileInterval = 200 * time.Millisecond

// metaGroup is the group number of the meta group. A shard's group number is its shard number.
const metaGroup = 0

// MaxFeatureLevel is the highest feature level that this release supports.
const MaxFeatureLevel = meta.MaxFeatureLevel

// NoPeers is the Transport of a node that has no peers.
type NoPeers struct{}

// errNoPeerListener returns the error for an attempt to contact a peer from a node that has no peer listener.
func errNoPeerListener() error {
	return errs.New(errs.Unavailable, "this node has no peer listener; start it with --peer-listen")
}

// Send drops all messages.
func (NoPeers) Send(uint32, []*pb.Message) {}

// Call always fails, because there is no peer to call.
func (NoPeers) Call(context.Context, uint64, string, []byte) ([]byte, error) {
	return nil, errNoPeerListener()
}

// CallAddr always fails, because the node has no peer listener.
func (NoPeers) CallAddr(context.Context, string, string, []byte) ([]byte, error) {
	return nil, errNoPeerListener()
}

// Fetch always fails, because there is no peer to fetch from.
func (NoPeers) Fetch(context.Context, uint64, uint32, string, int64, func([]byte) error) error {
	return errNoPeerListener()
}

// Connected always returns false.
func (NoPeers) Connected(uint64) bool { return false }

// PeerStopped always returns false.
func (NoPeers) PeerStopped(uint64) bool { return false }

// LeftByRecovery always returns false.
func (NoPeers) LeftByRecovery(uint64) bool { return false }

// SetCluster does nothing.
func (NoPeers) SetCluster(string) {}

// SetPeers does nothing.
func (NoPeers) SetPeers([]uint64) {}
