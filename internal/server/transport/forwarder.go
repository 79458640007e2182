package transport

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// callOverhead is the estimated memory cost of a call, in addition to its request bytes.
	callOverhead = 512
	// forwardFrameBytes is the target size of a frame of calls or replies. It lets the peer process one frame while the
	// next is in transit.
	forwardFrameBytes = 256 * limits.KiB
)

// forwarder sends calls to one peer, in order, over one stream at a time. A call moves from queue to pending and is
// then done. The goroutine that removes it from either one, other than by sending it, must complete it.
type forwarder struct {
	link       *link
	peerDesc   string    // describes the peer in error messages
	unsentCode errs.Code // error code for calls that were never sent

	mu      sync.Mutex
	queue   []*outgoingCall
	pending map[uint64]*outgoingCall // sent and unanswered, by ID
	bytes   int64                    // total size of queue and pending
	next    uint64                   // ID of the latest call
	running bool                     // the sending goroutine exists
	closed  bool
	idle    chan struct{} // closed once closed is set and no calls remain
	wake    chan struct{}
}

// outgoingCall is a call in flight to a peer. It is embedded in its payload, so that both need only one allocation.
type outgoingCall struct {
	id       uint64
	size     int
	sent     bool // the call may have reached the peer
	deadline time.Time
	callPayload
}

// callPayload is the content of an outgoing call: a commit or a command.
type callPayload interface {
	// fill copies the payload into the wire message.
	fill(w *forwardCall)
	// complete is called once with the result. The reply's contents are valid only during the call.
	complete(r *reply)
}

// newForwarder returns a forwarder without a stream; the first call opens one. Calls that it could not send fail with
// unsentCode, and their errors refer to the peer as peerDesc.
func newForwarder(l *link, peerDesc string, unsentCode errs.Code) *forwarder {
	return &forwarder{link: l, peerDesc: peerDesc, unsentCode: unsentCode, pending: map[uint64]*outgoingCall{}, idle: make(chan struct{}), wake: make(chan struct{}, 1)}
}

// submit queues calls. It does not block.
func (f *forwarder) submit(outgoing ...*outgoingCall) {
	var refused []*outgoingCall
	var reason []error
	f.mu.Lock()
	for _, p := range outgoing {
		p.size += callOverhead
		if err := f.admit(p.size); err != nil {
			refused, reason = append(refused, p), append(reason, err)
			continue
		}
		f.next++
		p.id = f.next
		f.queue = append(f.queue, p)
		f.bytes += int64(p.size)
	}
	if len(f.queue) > 0 && !f.running {
		f.running = true
		f.link.wg.Add(1)
		go f.run()
	}
	f.mu.Unlock()
	f.wakeUp()
	for i, p := range refused {
		p.complete(&reply{err: reason[i]})
	}
}

// wakeUp wakes the sending goroutine without blocking.
func (f *forwarder) wakeUp() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// admit returns an error if the forwarder is closed or full. The caller must hold f.mu.
func (f *forwarder) admit(size int) error {
	limit := f.link.t.opts.Limits.InFlightBytes
	switch {
	case f.closed && f.link.t.draining.Err() != nil:
		return f.link.t.errDraining()
	case f.closed:
		return f.notSent(errClosed)
	case f.bytes > 0 && f.bytes+int64(size) > limit:
		return errs.New(errs.Busy, "%d bytes are in flight to %s (limits.in_flight_bytes is %d); nothing was written, retry later", f.bytes, f.peerDesc, limit).With("limit", "in_flight_bytes")
	}
	return nil
}

// notSent returns the error for a call that certainly did not reach the peer.
func (f *forwarder) notSent(reason error) error {
	return errs.New(f.unsentCode, "%s is unreachable; nothing was written, retry: %w", f.peerDesc, reason)
}

// run forwards calls until the stream breaks or the peer stops accepting them, and then fails the remaining calls.
func (f *forwarder) run() {
	defer f.link.wg.Done()
	err := f.forward()
	f.mu.Lock()
	left := f.remove(func(*outgoingCall) bool { return true })
	f.running = false
	f.mu.Unlock()
	f.fail(left, err)
}

// remove removes and returns the matching calls, which the caller must fail. The caller must hold f.mu.
func (f *forwarder) remove(match func(*outgoingCall) bool) (taken []*outgoingCall) {
	of := func(p *outgoingCall) bool {
		if !match(p) {
			return false
		}
		taken = append(taken, p)
		f.bytes -= int64(p.size)
		return true
	}
	f.queue = slices.DeleteFunc(f.queue, of)
	maps.DeleteFunc(f.pending, func(_ uint64, p *outgoingCall) bool { return of(p) })
	f.signalIfIdle()
	return taken
}

// fail completes calls that got no reply. Those that were sent may have been written, so they fail with UnknownOutcome.
func (f *forwarder) fail(calls []*outgoingCall, reason error) {
	for _, p := range calls {
		err := f.notSent(reason)
		if p.sent {
			err = errs.New(errs.UnknownOutcome, "%s did not respond; the write may have been committed, so retry with the same ID: %w", f.peerDesc, reason)
		}
		p.complete(&reply{err: err})
	}
}

// failMatching removes and fails the matching calls.
func (f *forwarder) failMatching(match func(*outgoingCall) bool, reason error) {
	f.mu.Lock()
	left := f.remove(match)
	f.mu.Unlock()
	f.fail(left, reason)
}

// forward opens a stream and uses it until it ends. It never returns nil.
func (f *forwarder) forward() error {
	conn, err := f.link.conn(Work)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(f.link.ctx)
	defer cancel(errClosed)
	late := time.AfterFunc(handshakeTimeout+f.link.t.opts.extraTimeout, func() { cancel(errNoResponse) })
	stream, err := f.link.open(ctx, conn, peerv1.Peer_Forward_FullMethodName, nil)
	if !late.Stop() && err == nil {
		err = errNoResponse
	}
	if err != nil {
		return causeOr(ctx, unwrapStatus(err))
	}
	closing, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- f.receive(stream, closing) }()
	err = f.send(ctx, stream, closing, ended)
	cancel(err)
	return err
}

// send sends queued calls until the stream ends. If either side is closing, it waits for the outstanding replies.
func (f *forwarder) send(ctx context.Context, stream grpc.ClientStream, closing <-chan struct{}, ended chan error) error {
	draining := f.link.t.draining.Done()
	last := false
	for {
		if last {
			f.failMatching(func(p *outgoingCall) bool { return !p.sent }, errStopping)
		} else {
			if err := f.sendAll(stream); err != nil {
				return <-ended
			}
			if last = f.isClosed(); last {
				_ = stream.CloseSend()
			}
		}
		select {
		case <-f.wake:
		case <-draining:
			draining = nil
		case <-closing:
			closing, last = nil, true
			_ = stream.CloseSend()
		case err := <-ended:
			return err
		case <-ctx.Done():
			<-ended
			return causeOr(ctx, ctx.Err())
		}
	}
}

// sendAll sends frames until the queue is empty.
func (f *forwarder) sendAll(stream grpc.ClientStream) error {
	for {
		batch, size := f.nextBatch()
		if len(batch) == 0 {
			return nil
		}
		if err := stream.SendMsg(encodeForwardRequest(batch, size, f.link.t.clock.Now())); err != nil {
			return err
		}
	}
}

// nextBatch moves the calls of the next frame to pending. From then on, they count as possibly sent.
func (f *forwarder) nextBatch() (batch []*outgoingCall, size int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := 0
	for k < len(f.queue) && k < maxCallsPerFrame && (k == 0 || size+f.queue[k].size <= forwardFrameBytes) {
		p := f.queue[k]
		size += p.size
		p.sent = true
		f.pending[p.id] = p
		k++
	}
	batch, f.queue = f.queue[:k:k], f.queue[k:]
	return batch, size
}

// receive processes replies until the stream ends, and returns the reason. It never returns nil.
func (f *forwarder) receive(stream grpc.ClientStream, closing chan struct{}) error {
	closingSeen := false
	for {
		var in rpc.Received
		if err := stream.RecvMsg(&in); errors.Is(err, io.EOF) {
			return errEnded
		} else if err != nil {
			return unwrapStatus(err)
		}
		f.link.recordReceived(time.Now())
		more, err := decodeReplies(in.Bytes(), f.handleReply)
		in.Free()
		if err != nil {
			return err
		}
		if more && !closingSeen {
			closingSeen = true
			close(closing)
		}
	}
}

// handleReply completes the call that a reply belongs to. It ignores late replies to calls that have already failed.
func (f *forwarder) handleReply(r *reply) {
	f.mu.Lock()
	p, ok := f.pending[r.id]
	if ok {
		delete(f.pending, r.id)
		f.bytes -= int64(p.size)
	}
	f.signalIfIdle()
	f.mu.Unlock()
	if ok {
		p.complete(r)
	}
}

// errMalformedReply returns the error for a reply that does not match its call.
func errMalformedReply() error {
	return errs.New(errs.UnknownOutcome, "cannot decode the peer's response; the write may have been committed, so retry with the same ID, and check that all nodes run the same release")
}

// signalIfIdle closes f.idle if the forwarder is closed and no calls remain. The caller must hold f.mu.
func (f *forwarder) signalIfIdle() {
	if f.closed && len(f.queue) == 0 && len(f.pending) == 0 {
		select {
		case <-f.idle:
		default:
			close(f.idle)
		}
	}
}

// isClosed reports whether the forwarder rejects new calls.
func (f *forwarder) isClosed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.closed
}

// expire fails calls whose deadline has passed. It allows a short grace period, because the peer's own reply is more
// informative.
func (f *forwarder) expire(now time.Time) {
	before := now.Add(-heartbeatInterval)
	f.failMatching(func(p *outgoingCall) bool { return !p.deadline.IsZero() && p.deadline.Before(before) }, errNoResponse)
}

// close rejects new calls.
func (f *forwarder) close() {
	f.mu.Lock()
	f.closed = true
	f.signalIfIdle()
	f.mu.Unlock()
	f.wakeUp()
}

// drain rejects new calls and waits until all calls have completed or ctx ends.
func (f *forwarder) drain(ctx context.Context) {
	f.close()
	select {
	case <-f.idle:
	case <-ctx.Done():
	}
}
