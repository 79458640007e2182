package cluster

import (
	"context"
	"log/slog"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Transport is how nodes speak to each other.
type Transport interface {
	// Send never blocks; what cannot be sent is lost, and Raft repeats it.
	Send(group uint32, ms []*pb.Message)
	// Call asks a member, CallAddr whoever listens at an address.
	Call(ctx context.Context, to uint64, method string, body []byte) ([]byte, error)
	CallAddr(ctx context.Context, addr, method string, body []byte) ([]byte, error)
	// Fetch reads a file of a group from an offset to its end, piece by piece; an error of take ends it.
	Fetch(ctx context.Context, to uint64, group uint32, name string, from int64, take func([]byte) error) error
	// SetCluster tells which cluster this node belongs to, once it is known; SetPeers who else does, this node not among them.
	SetCluster(id string)
	SetPeers(replicas []uint64)
	// Connected reports whether a member can be reached at the moment.
	Connected(to uint64) bool
	// Seceded tells that a member was made a cluster of its own by force, which continues this one's data.
	Seceded(member uint64) bool
}

// Seed is a node that is listed by its name and address.
type Seed struct{ Node, Addr string }

// Forming is how a new folder comes to its cluster; it is not looked at once it has one.
type Forming struct {
	// Initial are the nodes that found the cluster together, this one among them.
	Initial []Seed
	// Join gives addresses of nodes of a cluster to be taken into; nil: none.
	Join func(context.Context) ([]string, error)
	// Count is how many of the nodes that Join finds found a cluster when they meet none; 0: this one founds none.
	Count int
	// Wait: the node is taken in only when it was added, by Expect.
	Wait bool
}

// Identity is what a folder knows of itself.
type Identity struct {
	Node    string
	Replica uint64
	// Cluster is empty while the folder belongs to none; Founders are the replicas that founded it.
	Cluster  string
	Founders []Founder
	// Closed: the folder founded its cluster closed.
	Closed bool
	// Groups are those of which the folder has ever had a replica, the meta group being 0. One whose own folder is gone has forgotten what
	// it acknowledged and voted for, and must not begin anew.
	Groups []uint32
}

// Founder is one of the nodes that founded a cluster, by the name and address that it was listed with.
type Founder struct {
	Replica uint64 `json:"replica"`
	Node    string `json:"node,omitempty"`
	Peer    string `json:"peer,omitempty"`
}

// founders gives the numbers of founders.
func founders(fs []Founder) []uint64 {
	ids := make([]uint64, len(fs))
	for i, f := range fs {
		ids[i] = f.Replica
	}
	return ids
}

// Options is what a host is made of.
type Options struct {
	FS  vfs.FS
	Dir func(parts ...string) string
	// Self describes this node to the others. Its Feature is the level that this node can follow.
	Self     meta.Member
	Identity Identity
	// Closed: a cluster that this node founds begins closed.
	Closed bool
	// Keep makes the cluster's id and founders durable in the folder's identity, and whether it founded the cluster closed, before anything is
	// built on them.
	Keep func(cluster string, founders []Founder, closed bool) error
	// Hold adds a group to the folder's identity, durably.
	Hold    func(group uint32) error
	Forming Forming
	// Factor is how many replicas a shard shall have.
	Factor    int
	Limits    *limits.Limits
	Transport Transport
	// Shard gives the options of a shard's replica here, but for its voters and its way to peers.
	Shard  func(number uint32) shard.Options
	Clock  clock.Clock
	Logger *slog.Logger
	// Listener may be nil.
	Listener *Listener
	// Recovered is set when the folder was made the only one of its cluster by force: Open ends the recovery, and then calls it.
	Recovered func() error
	// DropTokens revokes all tokens when such a recovery ends.
	DropTokens bool
	// Yield, which may be nil, ends what lives with the leader of a shard here, and reports whether the leadership may be handed over. It
	// must not block; it is called again soon when it may not be, and before each further try.
	Yield func(shard uint32) bool
	// Removed, which may be nil, hears that this node was removed from the cluster: then it can only stop.
	Removed func(error)
}

// lookEvery is how often what shall be is compared with what is, beside each change.
const lookEvery = 200 * time.Millisecond

// metaGroup is the meta group's number among the groups; a shard's is its own.
const metaGroup = 0

// Feature is the highest feature level that this release can follow.
const Feature = meta.Feature

// Alone is the transport of a node that has no peers.
type Alone struct{}

func errAlone() error {
	return errs.New(errs.Unavailable, "this node has no peer listener; start it with --peer-listen")
}

// Send loses everything.
func (Alone) Send(uint32, []*pb.Message) {}

// Call fails.
func (Alone) Call(context.Context, uint64, string, []byte) ([]byte, error) { return nil, errAlone() }

// CallAddr fails.
func (Alone) CallAddr(context.Context, string, string, []byte) ([]byte, error) {
	return nil, errAlone()
}

// Fetch fails.
func (Alone) Fetch(context.Context, uint64, uint32, string, int64, func([]byte) error) error {
	return errAlone()
}

// Connected is never so.
func (Alone) Connected(uint64) bool { return false }

// Seceded is never so.
func (Alone) Seceded(uint64) bool { return false }

// SetCluster has nobody to tell.
func (Alone) SetCluster(string) {}

// SetPeers has nobody to tell.
func (Alone) SetPeers([]uint64) {}
