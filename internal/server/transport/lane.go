package transport

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// Queue limits per peer. Control messages are small. Queued entries share memory with the log's cache, and Raft's
	// own flow control stops slightly below the limit.
	controlQueueBytes = 4 * limits.MiB
	logQueueBytes     = 64 * limits.MiB
	// frameBytes is the target frame size, beyond which batching brings no benefit. A single message may be larger.
	frameBytes = 1 * limits.MiB
	// frameMessages limits the number of messages in a frame.
	frameMessages = 4096
	// handshakeTimeout is how long a peer may take to connect and respond.
	handshakeTimeout = 2 * time.Second
	minBackoff       = 50 * time.Millisecond
	maxBackoff       = time.Second
	// maxHealthBytes limits the health report, which is sent every second.
	maxHealthBytes = 64 * limits.KiB
)

// lane sends the Raft messages of one class to one peer.
type lane struct {
	link  *link
	class Class
	limit int64 // maximum size of queue in bytes

	mu      sync.Mutex
	queue   []envelope
	bytes   int64
	dropped uint64
	// Items to send with the next frame, in addition to messages.
	ping   uint64 // 0 if none
	health []byte // nil if none
	// Groups that were sent entries or a snapshot on the current stream.
	entries, snapshots map[uint32]bool
	// cancel ends the current stream. It is nil while disconnected.
	cancel context.CancelCauseFunc
	// addr is the address of the last connection attempt.
	addr string
	// pingPendingSince is the time of the oldest unanswered ping, or zero if there is none.
	pingPendingSince time.Time
	// Number and send time of the latest ping.
	number uint64
	sent   time.Time
	wake   chan struct{}
}

// newLane returns a disconnected lane whose queue holds up to limit bytes.
func newLane(l *link, class Class, limit int64) *lane {
	return &lane{link: l, class: class, limit: limit, wake: make(chan struct{}, 1)}
}

// wakeUp wakes the sending goroutine without blocking.
func (n *lane) wakeUp() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// put queues a message, or drops it if the queue is full or the message is too large.
func (n *lane) put(group uint32, m *raftpb.Message) {
	e := envelope{group, m, sizeOf(m)}
	n.mu.Lock()
	full := e.size > n.link.t.maxMessageSize(group) || n.bytes > 0 && n.bytes+int64(e.size) > n.limit
	if full {
		n.dropped++
	} else {
		n.queue = append(n.queue, e)
		n.bytes += int64(e.size)
	}
	n.mu.Unlock()
	if full {
		n.link.t.recordDropped(n.link.to, n.class, e)
		return
	}
	n.wakeUp()
}

// run maintains a stream to the peer, reconnecting with backoff, until the link is closed.
func (n *lane) run() {
	defer n.link.wg.Done()
	backoff := retry.Backoff{Min: minBackoff, Max: maxBackoff}
	for n.link.ctx.Err() == nil {
		accepted, err := n.connectAndSend()
		n.onDisconnected(accepted, err)
		if errors.Is(err, errUnknownPeer) {
			n.link.t.retire(n.link)
		}
		if accepted {
			backoff.Reset()
		}
		if wait := backoff.Next(); retry.Sleep(n.link.ctx, wait/2+rand.N(wait/2)) != nil {
			break
		}
	}
	n.clear()
}

// Reasons why a connection attempt or a stream ended.
var (
	errNoResponse       = errors.New("peer did not respond in time")
	errHeartbeatTimeout = errors.New("peer stopped sending heartbeats")
	errUnknownPeer      = errors.New("node is not a member, or its address is unknown")
	errClosed           = errors.New("connection closed locally")
	errEnded            = errors.New("peer closed the connection")
	errStopping         = errors.New("node is shutting down")
	errMoved            = errors.New("peer advertised a new address")
)

// connectAndSend connects and sends until the stream breaks. It reports whether the peer accepted the stream.
func (n *lane) connectAndSend() (accepted bool, err error) {
	addr, ok := n.link.address()
	if !ok {
		return false, errUnknownPeer
	}
	n.mu.Lock()
	n.addr = addr
	n.mu.Unlock()
	conn, err := n.link.t.dial(addr, n.class)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithCancelCause(n.link.ctx)
	defer cancel(errClosed)
	handshakeTimer := time.AfterFunc(handshakeTimeout+n.link.t.opts.extraTimeout, func() { cancel(errNoResponse) })
	defer handshakeTimer.Stop()
	stream, err := n.link.open(ctx, conn, peerv1.Peer_Exchange_FullMethodName, nil)
	if err != nil {
		return false, causeOr(ctx, err)
	}
	if !handshakeTimer.Stop() {
		return false, causeOr(ctx, errNoResponse)
	}
	n.onConnected(cancel)
	received := make(chan struct{})
	go func() {
		defer close(received)
		n.receive(stream, cancel)
	}()
	err = n.send(ctx, stream)
	cancel(err)
	<-received
	return true, causeOr(ctx, err)
}

// causeOr returns the cause of ctx if it was canceled with one, and err otherwise.
func causeOr(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		return cause
	}
	return err
}

// onConnected records that the peer has accepted a stream, which cancel ends. On the control lane, it also queues a
// health report.
func (n *lane) onConnected(cancel context.CancelCauseFunc) {
	var health []byte
	if n.class == Control {
		health = n.link.t.health()
	}
	n.mu.Lock()
	n.health = health
	n.cancel, n.pingPendingSince, n.number = cancel, time.Time{}, 0
	n.entries, n.snapshots = map[uint32]bool{}, map[uint32]bool{}
	n.mu.Unlock()
	n.link.onConnected(n.class)
}

// onDisconnected handles the end of a stream or a failed attempt, and reports the messages that may have been lost.
// accepted is true if the peer had accepted the stream.
func (n *lane) onDisconnected(accepted bool, err error) {
	n.mu.Lock()
	n.cancel, n.ping, n.health = nil, 0, nil
	entries, snapshots := n.entries, n.snapshots
	n.entries, n.snapshots = nil, nil
	n.mu.Unlock()
	t := n.link.t
	for group := range entries {
		t.losses.add(group, n.link.to, false)
	}
	for group := range snapshots {
		t.losses.add(group, n.link.to, true)
	}
	n.clear()
	n.link.onDisconnected(n.class, accepted, err)
}

// clear drops all queued messages.
func (n *lane) clear() {
	n.mu.Lock()
	queue := n.queue
	n.queue, n.bytes = nil, 0
	n.dropped += uint64(len(queue))
	n.mu.Unlock()
	if len(queue) > 0 {
		n.link.t.recordDropped(n.link.to, n.class, queue...)
	}
}

// send sends queued messages in frames until the stream breaks.
func (n *lane) send(ctx context.Context, stream grpc.ClientStream) error {
	first := true
	for {
		frame, messages, err := n.nextFrame(first)
		if err != nil {
			return err
		}
		if frame == nil {
			select {
			case <-n.wake:
				continue
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		first = false
		size := len(*frame)
		if err := stream.SendMsg(encoded(frame)); err != nil && !errors.Is(err, io.EOF) {
			return err
		} else if err != nil {
			<-ctx.Done() // receive cancels ctx with the actual error
			return ctx.Err()
		}
		if notify := n.link.t.opts.Listener.Sent; notify != nil && messages > 0 {
			notify(n.link.to, n.class, messages, size)
		}
	}
}

// nextFrame encodes the pending ping and health report, and queued messages up to the frame size. It returns nil if
// there is nothing to send. The first frame of a stream is always sent, because it names the class.
func (n *lane) nextFrame(first bool) (frame *[]byte, messages int, err error) {
	batch, size, ping, health := n.dequeue()
	if len(batch) == 0 && ping == 0 && health == nil && !first {
		return nil, 0, nil
	}
	frame = newFrame(size + len(health) + 64)
	b := *frame
	if first {
		b = appendClass(b, n.class)
	}
	if ping != 0 {
		b = appendPing(b, ping)
	}
	if health != nil {
		b = appendHealth(b, health)
	}
	for _, e := range batch {
		if b, err = appendEnvelope(b, e); err != nil {
			return nil, 0, errs.New(errs.Internal, "internal error: cannot encode a message for Raft group %d: %w", e.group, err)
		}
	}
	*frame = b
	clear(batch) // the queue may still reference the array
	return frame, len(batch), nil
}

// dequeue takes the contents of the next frame: messages with their total size, the number of the pending ping (0 if
// none) and the pending health report (nil if none).
func (n *lane) dequeue() (batch []envelope, size int, ping uint64, health []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	k := 0
	for k < len(n.queue) && k < frameMessages && (k == 0 || size+n.queue[k].size <= frameBytes) {
		size += n.queue[k].size
		n.trackSent(n.queue[k])
		k++
	}
	batch, n.queue = n.queue[:k:k], n.queue[k:]
	if len(n.queue) == 0 {
		n.queue = nil // leave the array to the batch
	}
	n.bytes -= int64(size)
	ping, health = n.ping, n.health
	n.ping, n.health = 0, nil
	if ping != 0 {
		n.number, n.sent = ping, time.Now()
	}
	return batch, size, ping, health
}

// trackSent records that a group's entries or snapshot were sent on the current stream, so that down can report them as
// possibly lost. The caller must hold n.mu.
func (n *lane) trackSent(e envelope) {
	if n.entries == nil {
		return
	}
	switch e.m.GetType() {
	case raftpb.MsgSnap:
		n.snapshots[e.group] = true
	case raftpb.MsgApp:
		n.entries[e.group] = true
	}
}

// receive processes pongs until the stream ends, and then cancels the sender.
func (n *lane) receive(stream grpc.ClientStream, cancel context.CancelCauseFunc) {
	for {
		var in rpc.Received
		if err := stream.RecvMsg(&in); err != nil {
			cancel(n.streamError(err))
			return
		}
		number, unixNanos, ok, err := decodePong(in.Bytes())
		in.Free()
		if err != nil {
			cancel(err)
			return
		}
		if ok {
			n.onPong(number, unixNanos)
		}
	}
}

// streamError converts the error that ended a stream to errEnded, the peer's own error or a plain network error.
func (n *lane) streamError(err error) error {
	if errors.Is(err, io.EOF) {
		return errEnded
	}
	if e, ok := rpc.FromStatus(err); ok {
		return e
	}
	return unwrapStatus(err)
}

// abort ends the current stream, if there is one. The lane then reconnects.
func (n *lane) abort(reason error) {
	n.mu.Lock()
	cancel := n.cancel
	n.mu.Unlock()
	if cancel != nil {
		cancel(reason)
	}
}

// queueStats returns the size of the queued messages and the number of messages dropped so far.
func (n *lane) queueStats() (bytes int64, dropped uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.bytes, n.dropped
}

// bidiStreamDesc is the descriptor with which all client streams are opened.
var bidiStreamDesc = grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
