package client

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// frameTarget is the size, in bytes, at which a frame is sent even if more calls are queued. It fits about 3,000
	// small commits.
	frameTarget = 1 << 20
	// sweepInterval is how often expired calls are abandoned. It is 1% of the default timeout.
	sweepInterval = 100 * time.Millisecond
)

// lane multiplexes the appends, commands or lookups of all callers over one gRPC stream at a time, called a session.
// Callers add calls to the queue, a sender goroutine batches them into frames, and one receiver goroutine per session
// completes them. Only the sender opens and closes sessions. A retired session takes no more calls, and is closed
// when it has received its last reply.
type lane struct {
	client    *Client
	rpc       *streamRPC
	preferred atomic.Pointer[node] // the target while it leads a shard; nil selects the node that leads the most shards
	// queueCount mirrors len(queues), so that it can be read without the lock.
	queueCount atomic.Int32

	mu                sync.Mutex
	queue             []*call
	sessions          []*session            // the current session and the retired ones, whose slots hold the sent calls
	window                                  // admits appends and lookups
	kinds             map[windowKey]*window // admits the leading commands of each entity
	entities          entityQueues          // admits all commands first
	live              int                   // number of incomplete calls
	authFailures      authFailures
	queues            map[streamKey]*streamQueue // streams that have calls made with Start in flight
	pendings          map[*Pending]struct{}
	started           bool
	closed            bool
	sweeping          bool
	used              bool // a call was queued since the last call of busy
	unresponsiveCount int  // sessions abandoned as unresponsive since the last reply
	sweeper           *time.Timer

	wake        chan struct{} // signals the sender
	stopped     chan struct{} // closed when the sender has returned
	sending     []*call       // owned by the sender
	outageState outage        // owned by the sender
}

func newLane(c *Client, rpc *streamRPC) *lane {
	return &lane{
		client: c, rpc: rpc, wake: make(chan struct{}, 1), stopped: make(chan struct{}),
		queues: map[streamKey]*streamQueue{}, pendings: map[*Pending]struct{}{},
		window: window{limit: maxInFlightBytes}, kinds: map[windowKey]*window{}, entities: newEntityQueues(),
	}
}

// do sends a call and retries it until it succeeds, fails permanently, or ctx is done.
func (l *lane) do(ctx context.Context, k *call) (Result, error) {
	k.deadline = k.expires
	if d, ok := ctx.Deadline(); ok {
		k.deadline = d
	}
	last := deadlineMargin(time.Until(k.deadline))
	k.cutoff = retryCutoff(k.deadline, last)
	var tried attempts
	for {
		if err := l.submit(ctx, k); err != nil {
			return Result{}, l.failure(k, tried.finalError(err))
		}
		l.wait(ctx, k)
		res, err := k.res, k.err
		if err == nil {
			k.recycle()
			return res, nil
		}
		k.retrying = true
		if isUnknownField(err) && l.client.adaptToOlderNode(k) {
			k.state = callNew
			k.err = nil
			continue
		}
		tried.failed(err)
		if !err.retryable() || l.client.refusedByAll(err, tried.n) {
			return Result{}, l.failure(k, tried.finalError(err))
		}
		if time.Until(k.deadline) < last {
			return Result{}, l.failure(k, tried.finalError(err.withDeadlineExceeded()))
		}
		if !k.resumeSearch(err) {
			if err := l.backOff(ctx, k, tried.n); err != nil {
				return Result{}, l.failure(k, tried.finalError(err))
			}
		}
		k.state, k.err = callNew, nil
	}
}

// backOff sleeps after attempt n.
func (l *lane) backOff(ctx context.Context, k *call, n int) *Error {
	if !k.expires.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, k.expires)
		defer cancel()
	}
	if err := sleepBeforeRetry(ctx, retryDelay(n)); err != nil {
		return abandonedError(false, err)
	}
	return nil
}

// submit queues a call, waiting first if too many bytes are in flight.
func (l *lane) submit(ctx context.Context, k *call) *Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.admit(ctx, k); err != nil {
		return err
	}
	l.live++
	l.enqueue(k)
	return nil
}

// enqueue adds a call to the end of the queue. l.mu must be held.
func (l *lane) enqueue(k *call) {
	k.state, l.used = callQueued, true
	l.queue = append(l.queue, k)
	if len(l.queue) > 1 {
		return // the sender has already been woken
	}
	if !l.started {
		l.started = true
		go l.run()
	}
	if !l.sweeping {
		l.sweeping = true
		l.sweeper = time.AfterFunc(sweepInterval, l.sweep)
	}
	l.wakeSender()
}

// wait blocks until the call completes or ctx is done. The outcome is in k.res and k.err.
func (l *lane) wait(ctx context.Context, k *call) {
	if ctx.Done() == nil {
		<-k.done
		return
	}
	select {
	case <-k.done:
		return
	case <-ctx.Done():
	}
	l.mu.Lock()
	if k.state == callDone {
		l.mu.Unlock()
		<-k.done // another goroutine is completing it
		return
	}
	sent := k.state == callSent
	if sent && ctx.Err() == context.Canceled { // the server enforces a deadline itself
		l.requestCancel(k)
	}
	l.detach(k)
	l.mu.Unlock()
	k.err = abandonedError(sent, ctx.Err())
}

// detach removes a call from its session slot and from the in-flight accounting, so that no other goroutine completes
// it. l.mu must be held. The caller must then complete the call.
func (l *lane) detach(k *call) {
	if s := k.session; k.state == callSent && s.slots[k.slot] == k {
		s.slots[k.slot] = abandonedCall
	}
	k.state = callDone
	if k.pending == nil {
		l.live--
		l.release(k)
	}
}

// complete delivers the outcome of a detached call.
func (l *lane) complete(k *call, res Result, err *Error) {
	if k.pending != nil {
		l.handleAttempt(k.pending, res, err)
		return
	}
	k.res, k.err = res, err
	k.done <- struct{}{}
}

// wakeSender makes the sender check the queue and its target node.
func (l *lane) wakeSender() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// busy reports whether calls are in flight, or have been since the previous call of busy.
func (l *lane) busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	used := l.used || l.live > 0
	l.used = false
	return used
}

// sweep abandons expired calls and checks for an unresponsive node. It reschedules itself while calls are in flight.
func (l *lane) sweep() {
	now := time.Now()
	var calls []*call
	late := func(k *call) {
		if k != nil && k.pending == nil && k.state != callDone && !k.expires.IsZero() && now.After(k.expires) {
			k.err = abandonedError(k.state == callSent, context.DeadlineExceeded)
			l.detach(k)
			calls = append(calls, k)
		}
	}
	l.mu.Lock()
	for _, k := range l.queue {
		late(k)
	}
	for _, s := range l.sessions {
		if !l.closed {
			l.checkUnresponsive(s, now)
		}
		for _, k := range s.slots {
			late(k)
		}
	}
	var ended []*Pending
	for p := range l.pendings {
		if now.After(p.call.deadline) {
			ended = append(ended, p)
		}
	}
	if l.sweeping = l.live > 0 && !l.closed; l.sweeping {
		l.sweeper.Reset(sweepInterval)
	}
	l.mu.Unlock()
	for _, k := range calls {
		l.complete(k, Result{}, k.err)
	}
	for _, p := range ended {
		l.abandon(p, context.DeadlineExceeded)
	}
}

// close fails all calls and waits for the sender to exit. The client's context must already be canceled.
func (l *lane) close() {
	l.mu.Lock()
	l.closed = true
	started := l.started
	if l.sweeper != nil {
		l.sweeper.Stop()
	}
	l.mu.Unlock()
	if started {
		<-l.stopped
	}
	l.failQueued(closedError(notWrittenSuffix))
	l.mu.Lock()
	pendings := make([]*Pending, 0, len(l.pendings))
	for p := range l.pendings {
		pendings = append(pendings, p)
	}
	l.mu.Unlock()
	for _, p := range pendings {
		l.abandon(p, errClosed)
	}
}

var errClosed = fmt.Errorf("client is closed: %w", net.ErrClosed)

// closedError returns the error for a call on a closed client, with suffix appended to its message.
func closedError(suffix string) *Error {
	return &Error{Code: CodeUnavailable, Message: "client is closed" + suffix, cause: errClosed, final: true}
}

// notWrittenSuffix is the message suffix for a write that was certainly not sent.
const notWrittenSuffix = "; nothing was written"
