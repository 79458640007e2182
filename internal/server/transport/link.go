package transport

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// link holds this node's outbound state for one peer incarnation: the lanes for Raft messages, the connections for all
// other traffic, and the connection status.
type link struct {
	t       *Transport
	to      uint64 // the peer's incarnation
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	control *lane
	log     *lane
	// Separate forwarders, so that commands cannot use up the in-flight limit of commits.
	commits, commands *forwarder

	mu sync.Mutex
	// conns holds the Work and Bulk connections, which are created on first use.
	conns map[Class]connection
	addr  string // address of conns
	// Fields reported in Status.
	connected      bool
	lastDown       time.Time // time of the last disconnect or failed attempt
	since          time.Time // when connected last changed
	reason         string    // why the control lane is down
	clock          clockEstimate
	leftByRecovery bool   // gesta recover has made the peer a separate cluster; see Transport.LeftByRecovery
	process        string // the peer's process ID from its latest handshake; see processHeader
	// Evidence for Transport.PeerStopped.
	refused           bool // the last attempt was refused
	announcedShutdown bool // the peer's last answer was that it is shutting down
}

// connection is a Work or Bulk connection.
type connection struct {
	*grpc.ClientConn
	created time.Time
	process string // the peer's process ID from the latest handshake on this connection
}

// newLink returns the link to an incarnation. It does not connect until start is called.
func newLink(t *Transport, to uint64) *link {
	l := &link{t: t, to: to, conns: map[Class]connection{}, since: time.Now(), reason: "connecting"}
	l.ctx, l.cancel = context.WithCancel(t.ctx)
	l.control, l.log = newLane(l, Control, controlQueueBytes), newLane(l, Log, logQueueBytes)
	l.commits = newForwarder(l, "the shard leader", errs.NoLeader)
	l.commands = newForwarder(l, "the node that owns the entity", errs.Unavailable)
	return l
}

// start starts the goroutines of the two lanes.
func (l *link) start() {
	l.wg.Add(2)
	go l.control.run()
	go l.log.run()
}

// close ends all traffic to the peer and waits for the link's goroutines.
func (l *link) close() {
	l.commits.close()
	l.commands.close()
	l.cancel()
	l.closeConns()
	l.wg.Wait()
	l.closeConns() // close connections opened in the meantime
}

// address resolves the peer's current address. If it has changed, address closes the connections to the old one.
func (l *link) address() (addr string, ok bool) {
	addr, ok = l.t.opts.Resolver(l.to)
	l.mu.Lock()
	moved := l.addr != "" && addr != l.addr
	l.addr = addr
	l.mu.Unlock()
	if moved {
		l.closeConns()
	}
	return addr, ok
}

// conn returns the connection for a class.
func (l *link) conn(class Class) (*grpc.ClientConn, error) {
	addr, ok := l.address()
	if !ok {
		return nil, errs.New(errs.Unavailable, "cannot connect to the node with data directory ID %s: %w", hex(l.to), errUnknownPeer)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return nil, errs.New(errs.Unavailable, "cannot connect to the node with data directory ID %s: %w", hex(l.to), errClosed)
	}
	if c, ok := l.conns[class]; ok {
		return c.ClientConn, nil
	}
	c, err := l.t.dial(addr, class)
	if err != nil {
		return nil, err
	}
	l.conns[class] = connection{ClientConn: c, created: time.Now()}
	return c, nil
}

// closeConns closes the Work and Bulk connections. Calls on them fail, and later calls reconnect.
func (l *link) closeConns() { l.closeConnsIf(func(connection) bool { return true }) }

// closeConnsIf closes the matching Work and Bulk connections.
func (l *link) closeConnsIf(match func(connection) bool) {
	var old []connection
	l.mu.Lock()
	for class, c := range l.conns {
		if match(c) {
			old = append(old, c)
			delete(l.conns, class)
		}
	}
	l.mu.Unlock()
	for _, c := range old {
		_ = c.Close()
	}
}

// open opens a stream and waits until the peer accepts it. For a server-streaming call, request is its only message;
// otherwise it is nil.
func (l *link) open(ctx context.Context, conn *grpc.ClientConn, method string, request any) (grpc.ClientStream, error) {
	stream, err := conn.NewStream(l.t.withHello(ctx, l.to), &bidiStreamDesc, method)
	if err != nil {
		return nil, err
	}
	if request != nil { // Header reports any error
		_ = stream.SendMsg(request)
		_ = stream.CloseSend()
	}
	md, err := stream.Header()
	if err != nil {
		return nil, err
	}
	if md == nil { // the stream ended without a header
		return nil, stream.RecvMsg(&peerv1.Pong{})
	}
	h, err := l.t.checkResponder(md, l.to)
	if err != nil {
		return nil, err
	}
	l.t.recordHello(h)
	l.mu.Lock()
	l.process = processOf(md)
	for class, c := range l.conns {
		if c.ClientConn == conn {
			c.process = l.process
			l.conns[class] = c
		}
	}
	l.mu.Unlock()
	return stream, nil
}

// onConnected records that the peer accepted a lane's stream.
func (l *link) onConnected(class Class) {
	if class == Control {
		l.mu.Lock()
		lastDown, process := l.lastDown, l.process
		l.connected, l.since, l.reason, l.leftByRecovery = true, time.Now(), "", false
		l.refused, l.announcedShutdown = false, false
		l.mu.Unlock()
		// An older connection may lead to a process that has exited, unless it has reached the current one first.
		l.closeConnsIf(func(c connection) bool { return !c.created.After(lastDown) && (process == "" || c.process != process) })
		l.t.logOnce.forget("link " + hex(l.to))
		l.t.logOnce.forget("seceded " + hex(l.to))
		l.t.log.Info("connected to peer", "node", l.t.nodeOf(l.to), "incarnation", hex(l.to))
	}
	if notify := l.t.opts.Listener.Connected; notify != nil {
		notify(l.to, class)
	}
}

// onDisconnected records that a lane's stream ended or, if accepted is false, that the peer never accepted it. err is
// the reason.
func (l *link) onDisconnected(class Class, accepted bool, err error) {
	if notify := l.t.opts.Listener.Disconnected; notify != nil && accepted {
		notify(l.to, class, err)
	}
	if class != Control || l.ctx.Err() != nil {
		return
	}
	l.mu.Lock()
	if l.connected {
		l.connected, l.since = false, time.Now()
	}
	l.lastDown, l.reason = time.Now(), describeError(err)
	l.refused = isRefusal(err)
	if kind := errorKind(err); kind != kindAway || reasonOf(err) == reasonDraining { // the peer has answered
		l.announcedShutdown = kind == kindAway
	}
	next := detailOf(err, successorKey)
	leftByRecovery := next != "" && next != l.t.self.Load().Cluster
	l.leftByRecovery = l.leftByRecovery || leftByRecovery // stays set while the peer is down
	addr := l.addr
	l.mu.Unlock()
	fields := append(peerLogFields(l.t.nodeOf(l.to), l.to), "addr", addr, "error", describeError(err))
	switch {
	case reasonOf(err) == reasonBootstrapping, errors.Is(err, errMoved): // the new address is tried immediately
		return
	case leftByRecovery:
		l.t.logOnce.logAt(slog.LevelError, "seceded "+hex(l.to), "gesta recover split a member of this cluster into a new cluster", append(fields, "cluster", next)...)
	default:
		l.t.logOnce.warn("link "+hex(l.to)+" "+errorKind(err), "peer is unreachable; retrying", fields...)
	}
	if accepted && !endedByPeer(err) {
		l.closeConns()
	}
}

// peerStopped reports whether the results of the connection attempts show that the peer does not run.
func (l *link) peerStopped() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused || l.announcedShutdown
}

// endedByPeer reports whether the peer itself ended a stream. Otherwise the network path is broken, possibly for all
// connections, and a connection that is only waiting for replies would not detect that.
func endedByPeer(err error) bool {
	var coded *errs.Error
	return errors.Is(err, errEnded) || errors.As(err, &coded)
}

// recordReceived records that something was received from the peer.
func (l *link) recordReceived(now time.Time) { l.t.recordContact(l.to, now) }

// heartbeat pings the lanes and expires calls; see lane.heartbeat for the arguments. If the control lane times out, all
// connections to the peer are closed.
func (l *link) heartbeat(now time.Time, paused time.Duration, number uint64, health []byte) {
	if agreed := l.t.opts.ConfirmedAddr; agreed != nil {
		if addr, known := agreed(l.to); known {
			l.control.reconnectIfMoved(addr)
			l.log.reconnectIfMoved(addr)
		}
	}
	if l.control.heartbeat(now, paused, number, health) {
		l.log.abort(errHeartbeatTimeout)
		l.closeConns()
	}
	l.log.heartbeat(now, paused, number, nil)
	l.commits.expire(l.t.clock.Now())
	l.commands.expire(l.t.clock.Now())
}

// roundTrip records a ping that was answered after elapsed. unixNanos is the peer's clock when it answered.
func (l *link) roundTrip(elapsed time.Duration, unixNanos int64) {
	ahead := time.Unix(0, unixNanos).Sub(l.t.clock.Now().Add(-elapsed / 2).Round(0))
	l.mu.Lock()
	l.clock.add(elapsed, ahead)
	l.mu.Unlock()
	if notify := l.t.opts.Listener.RoundTrip; notify != nil {
		notify(l.to, elapsed)
	}
}

// status returns the outbound part of the peer's Status. peerState.fillStatus adds the rest.
func (l *link) status() Status {
	controlBytes, controlDropped := l.control.queueStats()
	logBytes, logDropped := l.log.queueStats()
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Status{Incarnation: l.to, Addr: l.addr, Connected: l.connected, Since: l.since, Reason: l.reason, QueuedBytes: controlBytes + logBytes, Dropped: controlDropped + logDropped}
	s.RoundTrip, s.ClockOffset = l.clock.best()
	return s
}

// clockEstimate estimates a peer's clock offset from recent round trips.
type clockEstimate struct {
	roundTrips, offsets [8]time.Duration // ring buffers of round-trip times and of how far the peer's clock was ahead
	n                   int              // number of samples added
}

// add records a round trip in which the peer's clock was ahead by the given amount, plus or minus half of elapsed. A
// sample that contradicts the best earlier one means that a clock has jumped, and resets the estimate.
func (e *clockEstimate) add(elapsed, ahead time.Duration) {
	if t, a := e.best(); e.n > 0 && (ahead-a).Abs() > (elapsed+t)/2+time.Millisecond {
		e.n = 0
	}
	i := e.n % len(e.roundTrips)
	e.roundTrips[i], e.offsets[i] = elapsed, ahead
	e.n++
}

// best returns the sample with the shortest round trip.
func (e *clockEstimate) best() (elapsed, ahead time.Duration) {
	for i := range min(e.n, len(e.roundTrips)) {
		if i == 0 || e.roundTrips[i] < elapsed {
			elapsed, ahead = e.roundTrips[i], e.offsets[i]
		}
	}
	return elapsed, ahead
}
