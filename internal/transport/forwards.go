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
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// callOverhead is the estimated memory cost of a call, in addition to its request bytes.
	callOverhead = 512
	// forwardFrameBytes is the target size of a frame of calls or replies. It lets the peer process one frame while the
	// next is in transit.
	callsFrame = 256 * limits.KiB
)

// forwarder sends calls to one peer, in order, over one stream at a time. A call moves from queue to pending and is
// then done. The goroutine that removes it from either one, other than by sending it, must complete it.
type forwards struct {
	link   *link
	whom   string    // describes the peer in error messages
	unsent errs.Code // error code for calls that were never sent

	mu      sync.Mutex
	queue   []*parcel
	pending map[uint64]*parcel
	bytes   int64 // total size of queue and pending
	next    uint64
	running bool
	closed  bool
	idle    chan struct{} // closed once closed is set and no calls remain
	wake    chan struct{}
}

// outgoingCall is a call in flight to a peer. It is embedded in its payload, so that both need only one allocation.
type parcel struct {
	id       uint64
	size     int
	sent     bool // the call may have reached the peer
	deadline time.Time
	cargo
}

// callPayload is the content of an outgoing call: a commit or a command.
type cargo interface {
	// fill copies the payload into the wire message.
	say(w *forwarded)
	// complete is called once with the result. The reply's contents are valid only during the call.
	end(r *reply)
}

func newForwards(l *link, whom string, unsent errs.Code) *forwards {
	return &forwards{link: l, whom: whom, unsent: unsent, pending: map[uint64]*parcel{}, idle: make(chan struct{}), wake: make(chan struct{}, 1)}
}

// submit queues calls. It does not block.
func (f *forwards) submit(parcels ...*parcel) {
	var refused []*parcel
	var why []error
	f.mu.Lock()
	for _, p := range parcels {
		p.size += callOverhead
		if err := f.admit(p.size); err != nil {
			refused, why = append(refused, p), append(why, err)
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
	f.nudge()
	for i, p := range refused {
		p.end(&reply{err: why[i]})
	}
}

func (f *forwards) nudge() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// admit returns an error if the forwarder is closed or full. The caller must hold f.mu.
func (f *forwards) admit(size int) error {
	limit := f.link.t.o.Limits.InFlightBytes
	switch {
	case f.closed && f.link.t.draining.Err() != nil:
		return f.link.t.errDraining()
	case f.closed:
		return f.notSent(errClosed)
	case f.bytes > 0 && f.bytes+int64(size) > limit:
		return errs.New(errs.Busy, "%d bytes are in flight to %s (in_flight_bytes is %d); nothing was written, retry later", f.bytes, f.whom, limit).With("limit", "in_flight_bytes")
	}
	return nil
}

func (f *forwards) notSent(why error) error {
	return errs.New(f.unsent, "%s is unreachable; nothing was written, retry: %w", f.whom, why)
}

// run forwards calls until the stream breaks or the peer stops accepting them, and then fails the remaining calls.
func (f *forwards) run() {
	defer f.link.wg.Done()
	err := f.forward()
	f.mu.Lock()
	left := f.take(func(*parcel) bool { return true })
	f.running = false
	f.mu.Unlock()
	f.end(left, err)
}

// remove removes and returns the matching calls, which the caller must fail. The caller must hold f.mu.
func (f *forwards) take(which func(*parcel) bool) (taken []*parcel) {
	of := func(p *parcel) bool {
		if !which(p) {
			return false
		}
		taken = append(taken, p)
		f.bytes -= int64(p.size)
		return true
	}
	f.queue = slices.DeleteFunc(f.queue, of)
	maps.DeleteFunc(f.pending, func(_ uint64, p *parcel) bool { return of(p) })
	f.leave()
	return taken
}

// fail completes calls that got no reply. Those that were sent may have been written, so they fail with UnknownOutcome.
func (f *forwards) end(left []*parcel, why error) {
	for _, p := range left {
		err := f.notSent(why)
		if p.sent {
			err = errs.New(errs.UnknownOutcome, "%s did not respond; the write may have been committed, so retry with the same ID: %w", f.whom, why)
		}
		p.end(&reply{err: err})
	}
}

// failMatching removes and fails the matching calls.
func (f *forwards) giveUp(which func(*parcel) bool, why error) {
	f.mu.Lock()
	left := f.take(which)
	f.mu.Unlock()
	f.end(left, why)
}

// forward opens a stream and uses it until it ends. It never returns nil.
func (f *forwards) forward() error {
	conn, err := f.link.conn(Work)
	if err != nil {
		return err
	}
	ctx, cut := context.WithCancelCause(f.link.ctx)
	defer cut(errClosed)
	late := time.AfterFunc(handshakeWait, func() { cut(errNoAnswer) })
	stream, err := f.link.open(ctx, conn, peerv1.Peer_Forward_FullMethodName, nil)
	if !late.Stop() && err == nil {
		err = errNoAnswer
	}
	if err != nil {
		return because(ctx, plain(err))
	}
	closing, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- f.receive(stream, closing) }()
	err = f.send(ctx, stream, closing, ended)
	cut(err)
	return err
}

// send sends queued calls until the stream ends. If either side is closing, it waits for the outstanding replies.
func (f *forwards) send(ctx context.Context, stream grpc.ClientStream, closing <-chan struct{}, ended chan error) error {
	draining := f.link.t.draining.Done()
	last := false
	for {
		if last {
			f.giveUp(func(p *parcel) bool { return !p.sent }, errStopping)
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
			return because(ctx, ctx.Err())
		}
	}
}

func (f *forwards) sendAll(stream grpc.ClientStream) error {
	for {
		batch, size := f.frame()
		if len(batch) == 0 {
			return nil
		}
		if err := stream.SendMsg(frameOf(batch, size, f.link.t.clock.Now())); err != nil {
			return err
		}
	}
}

// nextBatch moves the calls of the next frame to pending. From then on, they count as possibly sent.
func (f *forwards) frame() (batch []*parcel, size int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := 0
	for k < len(f.queue) && k < mostCalls && (k == 0 || size+f.queue[k].size <= callsFrame) {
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
func (f *forwards) receive(stream grpc.ClientStream, closing chan struct{}) error {
	told := false
	for {
		var in rpc.Received
		if err := stream.RecvMsg(&in); errors.Is(err, io.EOF) {
			return errEnded
		} else if err != nil {
			return plain(err)
		}
		f.link.heard(time.Now())
		more, err := decodeReplies(in.Bytes(), f.replied)
		in.Free()
		if err != nil {
			return err
		}
		if more && !told {
			told = true
			close(closing)
		}
	}
}

// handleReply completes the call that a reply belongs to. It ignores late replies to calls that have already failed.
func (f *forwards) replied(r *reply) {
	f.mu.Lock()
	p, ok := f.pending[r.id]
	if ok {
		delete(f.pending, r.id)
		f.bytes -= int64(p.size)
	}
	f.leave()
	f.mu.Unlock()
	if ok {
		p.end(r)
	}
}

// errMalformedReply returns the error for a reply that does not match its call.
func errUnclear() error {
	return errs.New(errs.UnknownOutcome, "cannot decode the peer's response; the write may have been committed, so retry with the same ID, and check that all nodes run the same release")
}

// signalIfIdle closes f.idle if the forwarder is closed and no calls remain. The caller must hold f.mu.
func (f *forwards) leave() {
	if f.closed && len(f.queue) == 0 && len(f.pending) == 0 {
		select {
		case <-f.idle:
		default:
			close(f.idle)
		}
	}
}

func (f *forwards) isClosed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.closed
}

// expire fails calls whose deadline has passed. It allows a short grace period, because the peer's own reply is more
// informative.
func (f *forwards) expire(now time.Time) {
	before := now.Add(-pulseEvery)
	f.giveUp(func(p *parcel) bool { return !p.deadline.IsZero() && p.deadline.Before(before) }, errNoAnswer)
}

// close rejects new calls.
func (f *forwards) shut() {
	f.mu.Lock()
	f.closed = true
	f.leave()
	f.mu.Unlock()
	f.nudge()
}

// drain rejects new calls and waits until all calls have completed or ctx ends.
func (f *forwards) land(ctx context.Context) {
	f.shut()
	select {
	case <-f.idle:
	case <-ctx.Done():
	}
}
