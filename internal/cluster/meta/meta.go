package meta

import (
	"context"
	"log/slog"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// Options configures a Meta.
type Options struct {
	FS      vfs.FS
	Dir     string
	Replica uint64
	// Voters and RecordReplica are as in shard.Options.
	Voters        []uint64
	RecordReplica func() error
	// MaxTopics is the maximum number of topics.
	MaxTopics int
	Clock     clock.Clock
	Logger    *slog.Logger
	// Send sends messages to peers. It is nil for a single replica.
	Send func([]*pb.Message)
	// Forward proposes a command on the leader and returns the index of its entry. It is nil for a single replica.
	// leader is 0 if the local replica has stopped and does not know the leader.
	Forward func(ctx context.Context, leader uint64, payload []byte) (uint64, error)
	// FetchState calls EncodeState on the leader after the local replica has stopped. It is nil for a single replica.
	FetchState func(ctx context.Context) ([]byte, error)
	// Poisoned, if set, is called when a write or sync of the log fails.
	Poisoned func(error)
	// Changed, if set, is called when the members or shards may have changed. It must not block.
	Changed func()
	// AccessEnforced is set if this node bootstrapped the cluster with access control enforced. It applies until the
	// mode is set explicitly.
	AccessEnforced bool
	// Salt returns the random salt of each segment file. If nil, the system's random source is used.
	Salt func() uint64

	// segmentBytes and snapshotEntries, if set, override the constants of the same names.
	segmentBytes    int64
	snapshotEntries uint64
}

// Meta is this node's access to the cluster metadata. Its catalog answers reads, and its raftNode replicates the log.
// Meta itself implements the changes: it builds each command and commits it through the local replica or the leader.
// All methods are safe for concurrent use, except the callbacks of package replica (Apply, RoleChanged, Confirmed).
type Meta struct {
	catalog
	*raftNode

	o       Options
	fetchMu sync.Mutex // held while installing a state fetched from the leader
}

// Open opens the meta group's directory and starts the replica.
func Open(o Options) (*Meta, error) {
	m, err := openIdle(o)
	if err != nil {
		return nil, err
	}
	if err := m.launch(); err != nil {
		return nil, err
	}
	return m, nil
}

// openIdle opens the directory and loads the state, but starts no goroutine.
func openIdle(o Options) (*Meta, error) {
	m := &Meta{catalog: catalog{enforcedByDefault: o.AccessEnforced}, o: o}
	var err error
	if m.raftNode, err = openRaftNode(o, &m.catalog); err != nil {
		return nil, err
	}
	return m, nil
}
