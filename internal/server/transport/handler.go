package transport

import (
	"context"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/event"
)

// Handler processes incoming traffic for the host node. Its methods are called concurrently.
type Handler interface {
	// Deliver receives a group's messages, in the order in which the peer sent them within their class. It must not
	// block for long, because later messages wait for it.
	Deliver(group uint32, ms []*raftpb.Message)
	// Unreachable reports that entries for a replica may have been lost, because they were dropped or the connection
	// broke. It is called at most once every 50 ms per group and peer.
	Unreachable(group uint32, to uint64)
	// SnapshotLost reports that a MsgSnap was dropped, or sent on a connection that then broke. The handler must call
	// Raft's ReportSnapshot with a failure, or Raft waits forever.
	SnapshotLost(group uint32, to uint64)
	// Health returns this node's health report, which is sent to all peers once a second. It must be fast and return at
	// most 64 KiB.
	Health() []byte
	// Call serves a peer's request. A returned error reaches the peer with its code, message and details.
	Call(ctx context.Context, from Peer, method string, body []byte) ([]byte, error)
	// Submit passes commits, in order, to this node's replica of the shard, and returns when each is queued or done. It
	// must never forward them: if this node is not the leader, each call fails with NoLeader and, if known, the detail
	// "leader". The handler owns the calls until their Done is called, but must not use their User field.
	Submit(from Peer, shard uint32, calls []*event.Call)
	// Execute receives a command from another node. It must call done once, with the response or an error that reaches
	// the peer unchanged. It must not block or retain body after it returns. Commands from one node arrive in order.
	Execute(from Peer, body []byte, deadline time.Time, done func(resp []byte, err error))
	// Read starts a read of this node's replica of the shard. The caller closes the reader.
	Read(ctx context.Context, from Peer, shard uint32, spec event.ReadSpec) (event.Reader, error)
	// Open opens a group's file for a peer to fetch.
	Open(ctx context.Context, group uint32, name string) (Source, error)
}

// Source is a file that a peer is fetching. It must not change while it is open.
type Source interface {
	Size() int64
	// Identity returns at most 256 bytes that distinguish this content from any other with the same name.
	Identity() []byte
	// ReadAt is never called concurrently.
	ReadAt(p []byte, offset int64) (n int, err error)
	Close() error
}

// Peer describes the node that sent a request.
type Peer struct {
	// Cluster is empty if the peer has not joined a cluster yet.
	Cluster     string
	Node        string
	Incarnation uint64
	// Addressed is true if the peer addressed this incarnation, rather than whichever node listens at an address.
	Addressed bool
	// Feature is the highest feature level that the peer supports, and Level is the one that it considers active.
	Feature, Level uint32
	// Version is the peer's release, for display.
	Version string
	// Addr is the remote address of the connection.
	Addr string
	// Name is the name in the peer's verified certificate. It is empty without TLS.
	Name string
}
