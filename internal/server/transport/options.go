package transport

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// Self is the identity that a node presents to its peers.
type Self struct {
	// Cluster may be empty until SetCluster is called.
	Cluster string
	Node    string
	// Incarnation is the node's ID in every Raft group. It is never 0.
	Incarnation uint64
	// Feature is the highest feature level that this release supports.
	Feature uint32
	// Version is the release, for display.
	Version string
}

// Resolver returns the host:port of an incarnation. It is called before every connection attempt and must be fast. An
// incarnation that it does not know is not a member, and nothing is sent to it.
type Resolver func(incarnation uint64) (addr string, ok bool)

// Options configures a Transport.
type Options struct {
	Self     Self
	Resolver Resolver
	// ConfirmedAddr optionally returns the address on which an incarnation and the cluster agree. Connections to any
	// other address are closed. A caller's own claim is not enough for that, because the caller may be a clone.
	ConfirmedAddr Resolver
	Handler       Handler
	// TLS optionally returns this node's certificate and trusted CAs, and is called for each connection. If only one of
	// ClientCAs and RootCAs is set, it is used for both. Both ends must present certificates.
	TLS func() *tls.Config
	// AllowPlaintext accepts plaintext connections in addition to TLS, and falls back to plaintext for peers without
	// TLS, unless Authenticate rejects plaintext.
	AllowPlaintext bool
	Limits         *limits.Limits
	// Logger may be nil.
	Logger   *slog.Logger
	Listener *Listener
	// Clock provides the time reported to peers and used for commit deadlines. It defaults to the system clock.
	Clock clock.Clock
	// Dial connects to an address from the resolver. It defaults to TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Level returns the cluster's active feature level as this node knows it. Peers that do not support it are
	// rejected. If nil, the level is 0.
	Level func() uint32
	// Admit optionally rejects a peer that addresses this incarnation, for example one that was removed or that uses
	// another node's ID.
	Admit func(Peer) error
	// Authenticate optionally rejects a caller based on its TLS state, which is nil for a plaintext connection.
	Authenticate func(ctx context.Context, state *tls.ConnectionState) error
	// OnHealth optionally receives each peer's health report as it arrives. It must be fast.
	OnHealth func(from uint64, health []byte, at time.Time)
	// CompileFilter compiles the filter expression of a peer's read. If nil, such reads are rejected.
	CompileFilter func(text string) (event.Predicate, error)
	// Migrator returns the migrator for reads that request the latest schema version. If nil, such reads are rejected.
	Migrator func() (event.Migrator, error)

	// extraTimeout extends the connect, handshake and ping timeouts. Tests set it so that a stalled machine does not
	// break their connections.
	extraTimeout time.Duration
}

// Class is a traffic class. Each class has its own connection, so traffic in one never waits for another.
type Class uint8

// Traffic classes.
const (
	// Control carries heartbeats, votes, acknowledgments and health reports.
	Control Class = iota
	// Log carries log entries and snapshots.
	Log
	// Work carries calls, commits and reads.
	Work
	// Bulk carries files.
	Bulk
	classes
)

// String returns the name of the class in logs and metrics.
func (c Class) String() string {
	return [...]string{"control", "log", "work", "bulk"}[c]
}

// Listener holds callbacks for metrics. Any of them may be nil, and none may block.
type Listener struct {
	// Connected and Disconnected are called when a message stream to a peer is established and when it ends.
	Connected    func(to uint64, class Class)
	Disconnected func(to uint64, class Class, err error)
	// Sent and Received are called for each frame of messages.
	Sent     func(to uint64, class Class, messages, bytes int)
	Received func(from uint64, class Class, messages, bytes int)
	// Dropped is called for messages that were not sent because the queue was full or there was no connection.
	Dropped func(to uint64, class Class, messages int)
	// Rejected is called when a peer is rejected. The reason is "cluster", "forming", "addressee", "node", "protocol",
	// "feature", "certificate" or "admission".
	Rejected func(reason string)
	// RoundTrip is called for each ping round trip on the control stream.
	RoundTrip func(to uint64, elapsed time.Duration)
	// Forwarded is called with the result of each commit forwarded to a leader.
	Forwarded func(to uint64, bytes int, err error)
	// Fetched and Served are called with the number of file bytes received and sent.
	Fetched func(bytes int)
	Served  func(bytes int)
}

// Status describes the transport's view of a peer.
type Status struct {
	Incarnation uint64
	// Node, Feature, Level and Version come from the peer's latest handshake, and are empty before the first.
	Node           string
	Feature, Level uint32
	Version        string
	Addr           string
	// Connected reports whether the control stream is up, so that messages can be sent.
	Connected bool
	// Since is when Connected last changed. Reason is a human-readable cause of a disconnect.
	Since  time.Time
	Reason string
	// RoundTrip is the shortest recent round trip. ClockOffset is how far the peer's clock was ahead during it,
	// accurate to half of RoundTrip. Both are 0 before the first round trip.
	RoundTrip, ClockOffset time.Duration
	// QueuedBytes is the size of the messages waiting to be sent. Dropped counts the messages that were discarded.
	QueuedBytes int64
	Dropped     uint64
	// LastContact is when anything was last received from the peer, or zero if never.
	LastContact time.Time
	// Health is the latest health report, received at HealthAt, or nil if there is none.
	Health   []byte
	HealthAt time.Time
}
