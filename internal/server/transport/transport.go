package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// heartbeatInterval is how often peers are pinged. Every second ping carries this node's health report.
const heartbeatInterval = 500 * time.Millisecond

// Transport connects a node with its peers. It owns the gRPC server, one link for each peer, and the inbound message
// streams. Its methods are safe for concurrent use.
type Transport struct {
	handshaker
	authenticator
	dialer
	frameLimits
	losses     *lossReporter
	rejections rejections

	opts    Options
	log     *slog.Logger
	clock   clock.Clock
	logOnce dedupLogger
	server  *grpc.Server

	ctx    context.Context // canceled when all sending must stop
	cancel context.CancelFunc
	// draining is canceled when the transport stops accepting new work.
	draining context.Context
	drain    context.CancelFunc
	wg       sync.WaitGroup

	healthChanged chan struct{} // requests an immediate health report

	mu      sync.RWMutex     // guards the fields below
	links   map[uint64]*link // by incarnation, like peers
	peers   map[uint64]*peerState
	inbound map[inboundKey]*inboundStream
	closed  bool
}

// peerState holds the information received from a peer.
type peerState struct {
	hello       *peerv1.Hello
	lastContact time.Time
	health      []byte
	healthAt    time.Time
	streams     int // number of message streams that the peer has open to this node
}

// New returns a Transport with no connections. It returns an Invalid error if a required option is missing.
func New(o Options) (*Transport, error) {
	if o.Self.Incarnation == 0 || o.Resolver == nil || o.Handler == nil || o.Limits == nil {
		return nil, errs.New(errs.Invalid, "internal error: cannot create the peer transport: the options Self.Incarnation, Resolver, Handler and Limits are required")
	}
	if o.Listener == nil {
		o.Listener = &Listener{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	t := &Transport{
		handshaker:  handshaker{process: newProcess(), activeLevel: o.Level},
		frameLimits: frameLimits{maxShardMessage: int(2*o.Limits.MaxEntryBytes()) + frameBytes},
		losses:      newLossReporter(o.Handler),

		opts: o, log: o.Logger, clock: o.Clock, healthChanged: make(chan struct{}, 1),
		links: map[uint64]*link{}, peers: map[uint64]*peerState{}, inbound: map[inboundKey]*inboundStream{},
	}
	t.authenticator.opts = &t.opts
	t.dialer = dialer{opts: &t.opts, maxFrame: t.maxFrameSize()}
	t.logOnce.log = o.Logger
	t.self.Store(&o.Self)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.draining, t.drain = context.WithCancel(context.Background())
	t.server = t.newServer()
	t.wg.Go(t.heartbeatLoop)
	t.wg.Go(func() { t.losses.run(t.ctx) })
	return t, nil
}

// Serve accepts peer connections on l until Close is called, and then closes l and returns nil.
func (t *Transport) Serve(l net.Listener) error {
	err := t.server.Serve(l)
	if errors.Is(err, grpc.ErrServerStopped) {
		return nil
	}
	return err
}

// SetPeers connects to the given incarnations, so that they receive this node's health reports, and disconnects from
// all others. Sending to another incarnation that the resolver knows reconnects to it.
func (t *Transport) SetPeers(incarnations []uint64) {
	for _, to := range incarnations {
		if to != t.opts.Self.Incarnation {
			t.link(to)
		}
	}
	for _, l := range t.dropLinksExcept(incarnations) {
		l.close()
	}
}

// retire closes, asynchronously, the link to an incarnation that the resolver no longer knows.
func (t *Transport) retire(l *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || t.links[l.to] != l {
		return
	}
	t.drop(l)
	t.wg.Add(1) // must precede the exit of l's goroutines, which Close waits for
	go func() {
		defer t.wg.Done()
		l.close()
	}()
}

// drop removes a link from t.links. The caller must hold t.mu.
func (t *Transport) drop(l *link) {
	delete(t.links, l.to)
	if k := t.peers[l.to]; k != nil && k.streams == 0 {
		delete(t.peers, l.to)
	}
}

// dropLinksExcept removes the links to all incarnations that are not in keep, and returns them for the caller to close.
func (t *Transport) dropLinksExcept(keep []uint64) (gone []*link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for to, l := range t.links {
		if !slices.Contains(keep, to) {
			t.drop(l)
			gone = append(gone, l)
		}
	}
	return gone
}

// link returns the link to an incarnation, creating it if necessary. It returns nil if the incarnation is unknown.
func (t *Transport) link(to uint64) *link {
	t.mu.RLock()
	l, closed := t.links[to], t.closed
	t.mu.RUnlock()
	if l != nil || closed || to == t.opts.Self.Incarnation {
		return l
	}
	if _, ok := t.opts.Resolver(to); !ok {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if l = t.links[to]; l == nil && !t.closed {
		l = newLink(t, to)
		t.links[to] = l
		l.start()
	}
	return l
}

// requireLink is like link, but returns an error instead of nil.
func (t *Transport) requireLink(to uint64) (*link, error) {
	if l := t.link(to); l != nil {
		return l, nil
	}
	return nil, errs.New(errs.Unavailable, "cannot connect to the node with data directory ID %s: %w", hex(to), errUnknownPeer)
}

// Send sends Raft messages to their addressees and never blocks. Like a network, it drops messages if a queue is full
// or the addressee is unknown; Raft retransmits them. The caller must not modify the messages afterward.
func (t *Transport) Send(group uint32, ms []*raftpb.Message) {
	for _, m := range ms {
		l := t.link(m.GetTo())
		if l == nil {
			t.recordDropped(m.GetTo(), classOf(m), envelope{group: group, m: m})
			continue
		}
		if classOf(m) == Log {
			l.log.put(group, m)
		} else {
			l.control.put(group, m)
		}
	}
}

// recordDropped counts messages that were not sent, and reports lost entries among them.
func (t *Transport) recordDropped(to uint64, class Class, es ...envelope) {
	if notify := t.opts.Listener.Dropped; notify != nil {
		notify(to, class, len(es))
	}
	for _, e := range es {
		if limit := t.maxMessageSize(e.group); e.size > limit {
			t.logOnce.warn("large "+hex(to), "dropped a peer message that exceeds the size limit", "incarnation", hex(to), "group", e.group, "bytes", e.size, "limit", limit)
		}
		if class == Log {
			t.losses.add(e.group, to, e.m.GetType() == raftpb.MsgSnap)
		}
	}
}

// heartbeatLoop pings all peers and detects unresponsive ones.
func (t *Transport) heartbeatLoop() {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	last, number := time.Now(), uint64(0)
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-t.healthChanged:
			t.sendHealth()
			continue
		case <-tick.C:
		}
		now := time.Now()
		number++
		paused := max(0, now.Sub(last)-2*heartbeatInterval)
		last = now
		links := t.allLinks()
		var health []byte
		if number%2 == 1 && len(links) > 0 {
			health = t.health()
		}
		for _, l := range links {
			l.heartbeat(now, paused, number, health)
		}
	}
}

// BroadcastHealth sends this node's health report to all peers immediately. Use it when the report has a change that
// they are waiting for.
func (t *Transport) BroadcastHealth() {
	select {
	case t.healthChanged <- struct{}{}:
	default: // a broadcast is already pending
	}
}

// sendHealth queues this node's current health report on the control lane of every link.
func (t *Transport) sendHealth() {
	links := t.allLinks()
	if len(links) == 0 {
		return
	}
	if health := t.health(); health != nil {
		for _, l := range links {
			l.control.queueHealth(health)
		}
	}
}

// health returns the handler's health report, or nil if it is too large to send.
func (t *Transport) health() []byte {
	h := t.opts.Handler.Health()
	if len(h) > maxHealthBytes {
		t.logOnce.warn("health", "health report exceeds the size limit and was not sent", "bytes", len(h), "limit", maxHealthBytes)
		return nil
	}
	return h
}

// allLinks returns a copy of the current links, in no particular order.
func (t *Transport) allLinks() []*link {
	t.mu.RLock()
	defer t.mu.RUnlock()
	list := make([]*link, 0, len(t.links))
	for _, l := range t.links {
		list = append(list, l)
	}
	return list
}

// Close shuts the transport down. It rejects new work, answers the peers' outstanding requests, and waits for the
// outcomes of forwarded commits. If ctx ends first, Close aborts the remaining work and returns ctx's error. It must be
// called at most once.
func (t *Transport) Close(ctx context.Context) error {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.drain()
	for _, l := range t.allLinks() {
		l.commits.drain(ctx)
		l.commands.drain(ctx)
	}
	err := rpc.Stop(ctx, t.server.GracefulStop, t.server.Stop)
	t.cancel()
	for _, l := range t.allLinks() {
		l.close()
	}
	t.wg.Wait()
	return err
}
