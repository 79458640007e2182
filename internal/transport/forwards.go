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
	// callOverhead is what a call is taken to cost beside its bytes.
	callOverhead = 512
	// callsFrame is what a frame of calls gathers: while the peer looks at one, the next is on its way.
	callsFrame = 256 * limits.KiB
)

// forwards carries calls to one peer, in their order, over one stream at a time. A call is first in queue, then in pending, then done;
// whoever takes it out of either ends it.
type forwards struct {
	link   *link
	whom   string    // the calls are for, as their callers are told
	unsent errs.Code // of calls that were not sent: nothing was written

	mu      sync.Mutex
	queue   []*parcel
	pending map[uint64]*parcel
	bytes   int64 // of both
	next    uint64
	running bool
	closed  bool
	idle    chan struct{} // closed when nothing is left after closed
	wake    chan struct{}
}

// parcel is a call on its way. It is a part of its cargo, so that both are made at once.
type parcel struct {
	id       uint64
	size     int
	sent     bool // perhaps
	deadline time.Time
	cargo
}

// cargo is what a call is about.
type cargo interface {
	// say puts it into the call that is sent.
	say(w *forwarded)
	// end tells it, once, what came of it. What the reply holds may be gone afterwards.
	end(r *reply)
}

func newForwards(l *link, whom string, unsent errs.Code) *forwards {
	return &forwards{link: l, whom: whom, unsent: unsent, pending: map[uint64]*parcel{}, idle: make(chan struct{}), wake: make(chan struct{}, 1)}
}

// submit takes calls on. It does not block.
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

// admit refuses what may not be sent. f.mu is held.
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

// run forwards until the stream breaks or the peer takes no more, and ends what is then left.
func (f *forwards) run() {
	defer f.link.wg.Done()
	err := f.forward()
	f.mu.Lock()
	left := f.take(func(*parcel) bool { return true })
	f.running = false
	f.mu.Unlock()
	f.end(left, err)
}

// take takes calls out that are to be ended without an answer. f.mu is held.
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

// end ends calls without an answer. Those that were sent may have been written.
func (f *forwards) end(left []*parcel, why error) {
	for _, p := range left {
		err := f.notSent(why)
		if p.sent {
			err = errs.New(errs.UnknownOutcome, "%s did not respond; the write may have been committed, so retry with the same ID: %w", f.whom, why)
		}
		p.end(&reply{err: err})
	}
}

// giveUp ends calls that are not to be waited for any more.
func (f *forwards) giveUp(which func(*parcel) bool, why error) {
	f.mu.Lock()
	left := f.take(which)
	f.mu.Unlock()
	f.end(left, why)
}

// forward opens a stream and uses it until it ends. The error is never nil.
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

// send sends what waits until the stream ends. When the leader is closing, or this side is, the rest of the replies is waited for.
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

// frame moves the next frame's calls to pending: from here on they may have been sent.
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

// receive takes replies until the stream ends; the error says why, and is never nil.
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

// replied ends the call that a reply is for. A late one, for a call that was given up, is nobody's.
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

// errUnclear is for an answer that is none.
func errUnclear() error {
	return errs.New(errs.UnknownOutcome, "cannot decode the peer's response; the write may have been committed, so retry with the same ID, and check that all nodes run the same release")
}

// leave tells when nothing is left after the end. f.mu is held.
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

// expire ends calls whose callers no longer wait, a little after their deadline: the peer's own answer is better.
func (f *forwards) expire(now time.Time) {
	before := now.Add(-pulseEvery)
	f.giveUp(func(p *parcel) bool { return !p.deadline.IsZero() && p.deadline.Before(before) }, errNoAnswer)
}

// shut takes nothing more on.
func (f *forwards) shut() {
	f.mu.Lock()
	f.closed = true
	f.leave()
	f.mu.Unlock()
	f.nudge()
}

// land takes nothing more on, and waits until all has its outcome.
func (f *forwards) land(ctx context.Context) {
	f.shut()
	select {
	case <-f.idle:
	case <-ctx.Done():
	}
}
