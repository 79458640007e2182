package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// heartbeatInterval is how often peers are pinged. Every second ping carries this node's health report.
	pulseEvery = 500 * time.Millisecond
	// lossReportInterval is the minimum time between reports of lost messages to the handler.
	tellEvery = 50 * time.Millisecond
)

// Transport connects a node with its peers.
type Transport struct {
	o Options
	// process distinguishes this process from others that run on a copy of its data directory.
	process string
	log     *slog.Logger
	clock   clock.Clock
	once    once
	server  *grpc.Server
	self    atomic.Pointer[Self]
	// maxShardMessage is the size limit of one Raft message of a shard's group.
	largestMessage int

	ctx context.Context // canceled when all sending must stop
	end context.CancelFunc
	// draining is canceled when the transport stops accepting new work.
	draining context.Context
	drain    context.CancelFunc
	wg       sync.WaitGroup

	visitors sync.Map // set of *inboundConn
	refused  refusals

	news chan struct{} // requests an immediate health report

	mu      sync.RWMutex
	links   map[uint64]*link
	known   map[uint64]*known
	inbound map[lineKey]*line
	closed  bool

	tell struct {
		sync.Mutex
		lost map[lostKey]struct{}
		wake chan struct{}
	}
}

// peerState holds the information received from a peer.
type known struct {
	hello     *peerv1.Hello
	lastHeard time.Time
	health    []byte
	healthAt  time.Time
	lines     int // number of message streams that the peer has open to this node
}

type lostKey struct {
	group    uint32
	to       uint64
	snapshot bool
}

// New returns a Transport with no connections. It returns an Invalid error if a required option is missing.
func New(o Options) (*Transport, error) {
	if o.Self.Incarnation == 0 || o.Resolver == nil || o.Handler == nil || o.Limits == nil {
		return nil, errs.New(errs.Invalid, "transport requires an incarnation, a resolver, a handler and limits")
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
		process: newProcess(), o: o, log: o.Logger, clock: o.Clock, links: map[uint64]*link{}, known: map[uint64]*known{}, inbound: map[lineKey]*line{}, news: make(chan struct{}, 1),
		largestMessage: int(2*o.Limits.LargestEntry()) + frameBytes,
	}
	t.once.log = o.Logger
	t.self.Store(&o.Self)
	t.tell.lost, t.tell.wake = map[lostKey]struct{}{}, make(chan struct{}, 1)
	t.ctx, t.end = context.WithCancel(context.Background())
	t.draining, t.drain = context.WithCancel(context.Background())
	t.server = t.newServer()
	t.wg.Add(2)
	go t.pulse()
	go t.teller()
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

// SetCluster sets the node's cluster ID once it is known.
func (t *Transport) SetCluster(id string) {
	self := *t.self.Load()
	self.Cluster = id
	t.self.Store(&self)
}

// SetPeers connects to the given incarnations, so that they receive this node's health reports, and disconnects from
// all others. Sending to another incarnation that the resolver knows reconnects to it.
func (t *Transport) SetPeers(incarnations []uint64) {
	for _, to := range incarnations {
		if to != t.o.Self.Incarnation {
			t.link(to)
		}
	}
	for _, l := range t.forget(incarnations) {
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
	if k := t.known[l.to]; k != nil && k.lines == 0 {
		delete(t.known, l.to)
	}
}

func (t *Transport) forget(but []uint64) (gone []*link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for to, l := range t.links {
		if !slices.Contains(but, to) {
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
	if l != nil || closed || to == t.o.Self.Incarnation {
		return l
	}
	if _, ok := t.o.Resolver(to); !ok {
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
func (t *Transport) way(to uint64) (*link, error) {
	if l := t.link(to); l != nil {
		return l, nil
	}
	return nil, errs.New(errs.Unavailable, "incarnation %s: %w", hex(to), errUnknown)
}

// Send sends Raft messages to their addressees and never blocks. Like a network, it drops messages if a queue is full
// or the addressee is unknown; Raft retransmits them. The caller must not modify the messages afterward.
func (t *Transport) Send(group uint32, ms []*raftpb.Message) {
	for _, m := range ms {
		l := t.link(m.GetTo())
		if l == nil {
			t.dropped(m.GetTo(), classOf(m), envelope{group: group, m: m})
			continue
		}
		if classOf(m) == Log {
			l.log.put(group, m)
		} else {
			l.control.put(group, m)
		}
	}
}

// dropped counts messages that were not sent, and reports lost entries among them.
func (t *Transport) dropped(to uint64, class Class, es ...envelope) {
	if told := t.o.Listener.Dropped; told != nil {
		told(to, class, len(es))
	}
	for _, e := range es {
		if most := t.largest(e.group); e.size > most {
			t.once.warn("large "+hex(to), "dropped a peer message that exceeds the size limit", "incarnation", hex(to), "group", e.group, "bytes", e.size, "limit", most)
		}
		if class == Log {
			t.lost(e.group, to, e.m.GetType() == raftpb.MsgSnap)
		}
	}
}

// markLost schedules a report to the handler that entries or a snapshot may have been lost.
func (t *Transport) lost(group uint32, to uint64, snapshot bool) {
	t.tell.Lock()
	t.tell.lost[lostKey{group, to, snapshot}] = struct{}{}
	t.tell.Unlock()
	select {
	case t.tell.wake <- struct{}{}:
	default:
	}
}

// reportLossesLoop reports lost messages to the handler, at most once per lossReportInterval.
func (t *Transport) teller() {
	defer t.wg.Done()
	rest := time.NewTimer(0)
	defer rest.Stop()
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-rest.C:
		}
		select {
		case <-t.ctx.Done():
			return
		case <-t.tell.wake:
		}
		t.tellLost()
		rest.Reset(tellEvery)
	}
}

func (t *Transport) tellLost() {
	t.tell.Lock()
	lost := t.tell.lost
	t.tell.lost = map[lostKey]struct{}{}
	t.tell.Unlock()
	for k := range lost {
		if k.snapshot {
			t.o.Handler.SnapshotLost(k.group, k.to)
		} else {
			t.o.Handler.Unreachable(k.group, k.to)
		}
	}
}

// heartbeatLoop pings all peers and detects unresponsive ones.
func (t *Transport) pulse() {
	defer t.wg.Done()
	tick := time.NewTicker(pulseEvery)
	defer tick.Stop()
	last, number := time.Now(), uint64(0)
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-t.news:
			t.tellNews()
			continue
		case <-tick.C:
		}
		now := time.Now()
		number++
		paused := max(0, now.Sub(last)-2*pulseEvery)
		last = now
		links := t.all()
		var health []byte
		if number%2 == 1 && len(links) > 0 {
			health = t.health()
		}
		for _, l := range links {
			l.pulse(now, paused, number, health)
		}
	}
}

// BroadcastHealth sends this node's health report to all peers immediately. Use it when the report has a change that
// they are waiting for.
func (t *Transport) Tell() {
	select {
	case t.news <- struct{}{}:
	default: // a broadcast is already pending
	}
}

func (t *Transport) tellNews() {
	links := t.all()
	if len(links) == 0 {
		return
	}
	if health := t.health(); health != nil {
		for _, l := range links {
			l.control.tell(health)
		}
	}
}

func (t *Transport) health() []byte {
	h := t.o.Handler.Health()
	if len(h) > largestHealth {
		t.once.warn("health", "health report exceeds the size limit and was not sent", "bytes", len(h), "limit", largestHealth)
		return nil
	}
	return h
}

func (t *Transport) all() []*link {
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
	for _, l := range t.all() {
		l.commits.land(ctx)
		l.commands.land(ctx)
	}
	err := rpc.Stop(ctx, t.server.GracefulStop, t.server.Stop)
	t.end()
	for _, l := range t.all() {
		l.close()
	}
	t.wg.Wait()
	return err
}
