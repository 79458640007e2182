package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// forwardReceiver is the receiving side of a Forward stream. One goroutine receives frames and submits their calls,
// while the gRPC handler's goroutine sends the accumulated replies.
type forwardReceiver struct {
	t      *Transport
	stream grpc.ServerStream
	from   Peer

	mu          sync.Mutex
	replies     []*[]byte     // encoded frames waiting to be sent
	waiting     int           // calls that have no reply yet
	bytes       int64         // size of unanswered calls and unsent replies
	inputClosed bool          // no more calls will arrive
	abandoned   bool          // sendLoop has returned
	wake        chan struct{} // signals sendLoop that replies are queued
	freed       chan struct{} // signals waitForCapacity that bytes has decreased
}

// receivedCall is a commit that a peer forwarded. It is stored in event.Call.User, which marks the call so that it is
// not forwarded again.
type receivedCall struct {
	event.Call
	in    *forwardReceiver
	id    uint64
	size  int
	shard uint32
}

// isForwarded reports whether another node forwarded the commit to this one.
func isForwarded(c *event.Call) bool {
	_, ok := c.User.(*receivedCall)
	return ok
}

// Forward receives commits for shards that this node leads, or commands for its handler.
func (s server) Forward(stream grpc.BidiStreamingServer[peerv1.ForwardRequest, peerv1.ForwardResponse]) error {
	if err := s.t.accept(stream); err != nil {
		return err
	}
	in := &forwardReceiver{t: s.t, stream: stream, from: caller(stream.Context()), wake: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
	ended := make(chan error, 1)
	s.t.wg.Add(1)
	go func() {
		defer s.t.wg.Done()
		ended <- in.receiveLoop(stream.Context())
	}()
	return in.sendLoop(ended)
}

// receiveLoop submits the calls of each frame until the peer closes its side.
func (in *forwardReceiver) receiveLoop(ctx context.Context) error {
	var calls []forwardCall
	for {
		var f rpc.Received
		err := in.stream.RecvMsg(&f)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if calls, err = splitCalls(f.Bytes(), calls[:0]); err == nil {
			err = in.handleFrame(ctx, calls)
		}
		clear(calls)
		f.Free()
		if err != nil {
			return err
		}
	}
}

// handleFrame passes a frame's calls to the handler. Consecutive commits for the same shard are submitted as one batch.
func (in *forwardReceiver) handleFrame(ctx context.Context, calls []forwardCall) error {
	if err := in.waitForCapacity(ctx); err != nil {
		return err
	}
	var batch []*event.Call
	var at *receivedCall // first call of the batch
	for i := range calls {
		if calls[i].command != nil {
			in.execute(&calls[i])
			continue
		}
		a := in.newCall(&calls[i])
		if a.Err != nil {
			replyToCommit(&a.Call)
			continue
		}
		if len(batch) > 0 && a.shard != at.shard {
			in.submit(at, batch)
			batch = nil
		}
		if len(batch) == 0 {
			at = a
		}
		batch = append(batch, &a.Call)
	}
	in.submit(at, batch)
	return nil
}

// submit passes a batch of commits to the handler. at is the first of them and determines the shard.
func (in *forwardReceiver) submit(at *receivedCall, batch []*event.Call) {
	if len(batch) > 0 {
		in.t.opts.Handler.Submit(in.from, at.shard, batch)
	}
}

// newCall registers a forwarded commit and decodes it for the handler. The result does not alias the frame.
func (in *forwardReceiver) newCall(w *forwardCall) *receivedCall {
	a := &receivedCall{in: in, id: w.id, size: len(w.request) + len(w.transaction) + callOverhead, shard: w.shard}
	for i := range w.actions {
		for _, e := range w.actions[i].Events {
			a.size += len(e.Bytes)
		}
	}
	in.track(a.size)
	a.Done, a.User, a.Deadline = replyToCommit, a, in.deadline(w)
	if in.t.draining.Err() != nil {
		a.Err = errs.New(errs.NoLeader, "%w", in.t.errDraining()) // the caller can wait for the next leader
	} else {
		a.Commit, a.Err = w.decodeCommit(in.t.opts.Limits, rand.Text)
	}
	return a
}

// track counts a call as in flight.
func (in *forwardReceiver) track(size int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.waiting++
	in.bytes += int64(size)
}

// deadline returns a call's deadline, or the zero time if it has none.
func (in *forwardReceiver) deadline(w *forwardCall) (t time.Time) {
	if w.timeout > 0 {
		t = in.t.clock.Now().Add(w.timeout)
	}
	return t
}

// replyToCommit is the Done callback of every forwarded commit.
func replyToCommit(c *event.Call) {
	a := c.User.(*receivedCall)
	a.in.reply(a.size, func(dst []byte) []byte {
		return (&reply{id: a.id, err: a.Err, outcome: a.Outcome}).append(dst)
	})
}

// waitForCapacity blocks while unanswered calls and unsent replies exceed the in-flight limit. Senders normally enforce
// that limit themselves; this protects against a peer with a larger limit and against large replies.
func (in *forwardReceiver) waitForCapacity(ctx context.Context) error {
	for {
		in.mu.Lock()
		full := in.bytes > in.t.opts.Limits.InFlightBytes
		in.mu.Unlock()
		if !full {
			return nil
		}
		select {
		case <-in.freed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// reply queues the reply to a call of the given size. It does not block.
func (in *forwardReceiver) reply(size int, encode func(dst []byte) []byte) {
	in.mu.Lock()
	in.waiting--
	in.bytes -= int64(size)
	if !in.abandoned {
		frame := in.frame()
		before := len(*frame)
		*frame = encode(*frame)
		in.bytes += int64(len(*frame) - before)
	}
	in.mu.Unlock()
	signal(in.wake)
	signal(in.freed)
}

// signal sends on a wake-up channel of capacity 1, unless a signal is already pending.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// frame returns the frame that receives the next reply. The caller must hold in.mu.
func (in *forwardReceiver) frame() *[]byte {
	if n := len(in.replies); n > 0 && len(*in.replies[n-1]) < forwardFrameBytes {
		return in.replies[n-1]
	}
	frame := newFrame(1 << 10)
	in.replies = append(in.replies, frame)
	return frame
}

// sendLoop sends replies until the stream has ended and every received call has been answered.
func (in *forwardReceiver) sendLoop(ended <-chan error) (err error) {
	defer in.abandon()
	draining, gone := in.t.draining.Done(), in.stream.Context().Done()
	for {
		select {
		case <-in.wake:
		case err = <-ended:
			ended = nil
			in.finish()
		case <-draining:
			draining = nil
			in.requestClose()
		case <-gone:
			return context.Cause(in.stream.Context())
		}
		frames, done := in.takeQueued()
		for _, frame := range frames {
			if err := in.send(frame); err != nil {
				return err
			}
		}
		if done {
			return err
		}
	}
}

// send sends a frame of replies and releases its bytes from the in-flight limit.
func (in *forwardReceiver) send(frame *[]byte) error {
	size := len(*frame)
	if err := in.stream.SendMsg(encoded(frame)); err != nil {
		return err
	}
	in.mu.Lock()
	in.bytes -= int64(size)
	in.mu.Unlock()
	signal(in.freed)
	return nil
}

// finish records that no more calls will arrive.
func (in *forwardReceiver) finish() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.inputClosed = true
}

// requestClose adds a flag to the next frame that asks the peer to stop sending.
func (in *forwardReceiver) requestClose() {
	in.mu.Lock()
	defer in.mu.Unlock()
	frame := in.frame()
	before := len(*frame)
	*frame = appendClosing(*frame)
	in.bytes += int64(len(*frame) - before)
}

// takeQueued removes and returns the frames that wait to be sent. done is true if no more replies will follow them.
func (in *forwardReceiver) takeQueued() (frames []*[]byte, done bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	frames, in.replies = in.replies, nil
	return frames, in.inputClosed && in.waiting == 0
}

// abandon discards the replies that can no longer be sent.
func (in *forwardReceiver) abandon() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.abandoned, in.replies = true, nil
}
