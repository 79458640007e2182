package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/auth/peerauth"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/server/transport"
)

// peers owns the peer transport and dispatches requests from other nodes to the local components.
type peers struct {
	transport *transport.Transport
	host      *cluster.Host
	health    healthSource // supplies this node's own health
	auth      *peerauth.Authenticator
	gateway   atomic.Pointer[gateway.Gateway]
	mux       *peer.Mux
	fault     func(method string) error // may be nil
}

func newPeers(mux *peer.Mux, c *Config, f *datadir.Dir, opts *options, m *metrics) (*peers, error) {
	p := &peers{mux: mux, fault: opts.peerFault}
	i := f.Identity()
	var err error
	p.transport, err = transport.New(transport.Options{
		Self:          transport.Self{Cluster: i.ClusterID, Node: i.NodeID, Incarnation: i.Incarnation, Feature: opts.feature, Version: opts.version},
		Resolver:      func(id uint64) (string, bool) { return p.host.Addr(id) },
		ConfirmedAddr: func(id uint64) (string, bool) { return p.host.ConfirmedAddr(id) },
		Handler:       p, Listener: m.peerListener(p.name), TLS: opts.certificates.peers(), AllowPlaintext: c.prefersTLS(), Limits: &c.Limits, Logger: opts.log.With("part", "peers"), Clock: opts.clock, Dial: opts.network.Dial,
		Level:         func() uint32 { return p.host.FeatureLevel() },
		OnHealth:      p.recordHealth,
		Admit:         func(from transport.Peer) error { return p.host.Admit(from.Node, from.Incarnation) },
		CompileFilter: p.where, Migrator: p.latest,
		Authenticate: func(ctx context.Context, state *tls.ConnectionState) error { return p.auth.Check(ctx, state) },
	})
	return p, err
}

// name returns the node ID of a replica, or "" if it is not known yet.
func (p *peers) name(replica uint64) string {
	if p.host == nil {
		return ""
	}
	return p.host.NameIfJoined(replica)
}

// healthSource holds the function that reports local health. It is set once the gateway exists.
type healthSource struct {
	fn atomic.Pointer[func() cluster.Health]
}

// Store sets the function that reports local health.
func (h *healthSource) Store(ask func() cluster.Health) { h.fn.Store(&ask) }

func (h *healthSource) load() cluster.Health {
	if ask := h.fn.Load(); ask != nil {
		return (*ask)()
	}
	return cluster.Health{}
}

// peerServer is the Server for the peer listener.
type peerServer struct{ *peers }

func (n *Node) newPeerServer() Server {
	n.engine.host.ServePeers(&n.engine.mux)
	transport.ServeShards(&n.engine.mux, n.engine.peers.shard)
	return peerServer{n.engine.peers}
}

// Serve serves peer connections on l until Close is called.
func (s peerServer) Serve(l net.Listener) error { return s.transport.Serve(l) }

// Open lets peers call the gateway. Calls to the cluster host are served before that.
func (s peerServer) Open(g *gateway.Gateway) {
	s.gateway.Store(g)
	g.ServePeers(s.mux)
	g.RefreshPeers()
	s.transport.BroadcastHealth() // the other nodes can now fetch the report on this one's handlers
}

// Close closes the transport, which ends the peers' pending calls.
func (s peerServer) Close(ctx context.Context) error { return s.transport.Close(ctx) }

// Deliver passes Raft messages to their group.
func (p *peers) Deliver(group uint32, ms []*raftpb.Message) { p.host.Deliver(group, ms) }

// Unreachable notifies a Raft group that messages to a replica may have been lost.
func (p *peers) Unreachable(group uint32, to uint64) { p.host.Unreachable(group, to) }

// Health returns the encoded health report that is sent to other nodes. It also refreshes the host's record of the link
// to each peer.
func (p *peers) Health() []byte {
	for _, s := range p.transport.Peers() {
		if s.Addr != "" { // only peers that this node dials
			p.host.RecordLink(s.Incarnation, cluster.Link{Connected: s.Connected, Addr: s.Addr, Reason: s.Reason, RoundTrip: s.RoundTrip, ClockOffset: s.ClockOffset})
		}
	}
	p.refreshHandlers() // a node may have become unresponsive
	return p.host.Health(p.health.load())
}

// recordHealth records another node's health report.
func (p *peers) recordHealth(from uint64, health []byte, at time.Time) {
	p.host.RecordReport(from, health, at)
	p.refreshHandlers()
}

// refreshHandlers updates what the gateway knows about the handlers of other nodes.
func (p *peers) refreshHandlers() {
	if gw := p.gateway.Load(); gw != nil {
		gw.RefreshPeers()
	}
}

// rejections describes the peer connections that this node has recently rejected. p may be nil.
func (p *peers) rejections() (reason []string) {
	if p == nil {
		return nil
	}
	for _, r := range p.transport.Rejections() {
		reason = append(reason, fmt.Sprintf("rejected node %s connecting from %s: %s", cmp.Or(r.Node, "(unknown ID)"), r.Addr, r.Reason))
	}
	return reason
}

// Call serves a peer's request.
func (p *peers) Call(ctx context.Context, _ transport.Peer, method string, body []byte) ([]byte, error) {
	if p.fault != nil {
		if err := p.fault(method); err != nil {
			return nil, err
		}
	}
	return p.mux.Serve(ctx, method, body)
}

// shard returns the local replica of a shard, to serve a node that has no replica.
func (p *peers) shard(number uint32) (event.Log, error) {
	if l := p.host.Local(number); l != nil {
		return l, nil
	}
	return nil, errs.New(errs.NoLeader, "shard %d has no replica on this node; retry, or use another node", number)
}

// Submit accepts forwarded commits for a shard that this node leads.
func (p *peers) Submit(_ transport.Peer, shard uint32, calls []*event.Call) {
	p.host.Submit(shard, calls)
}

// Execute runs a forwarded command on an entity that this node hosts.
func (p *peers) Execute(_ transport.Peer, body []byte, deadline time.Time, done func([]byte, error)) {
	if gw := p.gateway.Load(); gw != nil {
		gw.ExecuteForPeer(body, deadline, done)
		return
	}
	done(nil, errs.New(errs.Unavailable, "the node that hosts the entity is starting and did not execute the command; retry shortly"))
}

// Read serves a peer's read from the local replica.
func (p *peers) Read(ctx context.Context, _ transport.Peer, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	return p.host.Read(ctx, shard, spec)
}

var errStarting = errs.New(errs.Unavailable, "the node that hosts the shard is starting; retry shortly")

// latest returns the migrator that upcasts events for a peer's read.
func (p *peers) latest() (event.Migrator, error) {
	gw := p.gateway.Load()
	if gw == nil {
		return nil, errStarting
	}
	return gw.Latest(), nil
}

// where compiles the filter expression of a peer's read.
func (p *peers) where(text string) (event.Predicate, error) {
	gw := p.gateway.Load()
	if gw == nil {
		return nil, errStarting
	}
	var spec event.ReadSpec
	err := gw.ApplyFilter(&spec, gateway.Filter{Where: text})
	return spec.Where, err
}

// SnapshotLost notifies a Raft group that its snapshot, which is an offer of segments or the meta group's state, was
// not delivered.
func (p *peers) SnapshotLost(group uint32, to uint64) { p.host.SnapshotLost(group, to) }

// Open opens a sealed segment of a local shard so that a peer can fetch it.
func (p *peers) Open(_ context.Context, group uint32, name string) (transport.Source, error) {
	f, err := p.host.OpenFile(group, name)
	if err != nil {
		return nil, err
	}
	return segmentFile{f}, nil
}

// segmentFile adapts a segment file to transport.Source.
type segmentFile struct{ *cluster.File }

// Size returns the size of the file in bytes.
func (s segmentFile) Size() int64 { return s.Bytes }

// Identity returns a digest that distinguishes this file from others with the same name.
func (s segmentFile) Identity() []byte { return s.Digest[:] }

// hostTransport adapts the peer transport to the interface that the cluster host uses.
type hostTransport struct{ *transport.Transport }

// Fetch streams a file from a peer, starting at offset from, and calls consume for each chunk.
func (t hostTransport) Fetch(ctx context.Context, to uint64, group uint32, name string, from int64, consume func([]byte) error) error {
	f, err := t.Transport.Fetch(ctx, to, group, name, transport.Resume{Offset: from})
	if err != nil {
		return err
	}
	defer f.Close()
	stop := context.AfterFunc(ctx, f.Close)
	defer stop()
	for {
		chunk, err := f.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := consume(chunk); err != nil {
			return err
		}
	}
}

// peerRecheckInterval is how often established peer connections are authenticated again.
const peerRecheckInterval = time.Second

// recheckLoop periodically closes peer connections that no longer pass authentication, until ctx is done. Access
// control may have been enabled after they were established.
func (p *peers) recheckLoop(ctx context.Context) {
	tick := time.NewTicker(peerRecheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			p.transport.Reauthenticate(ctx)
		}
	}
}
