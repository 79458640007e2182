package client

import (
	"context"
	"slices"
	"time"
)

// streamKey identifies a stream.
type streamKey struct{ topic, key string }

// streamQueue holds the started calls of one stream, in the order in which they were started. As long as nothing fails,
// all of them are in flight together. A call that fails with a transient error is held, and the calls behind it wait
// until it has been resent alone and has completed.
//
// This preserves order because the server evaluates the calls of one stream in their order of arrival on one
// AppendStream. A call is sent only if it is first in its queues, or if all calls ahead of it are in flight for the
// first time. In the second case they arrive before it on the same gRPC stream, or that stream breaks and all of them
// fail. A failed call is resent only if it is first in its queues and no call behind it is in flight. By then, each
// call that was in flight behind it has either failed and is held, or was (or may have been) accepted. In the latter
// case, the failed call has been overtaken and is never resent. Order can be lost undetected in only one case: the
// server rejects a call, accepts a later one, and the connection breaks before either response arrives.
//
// A stream stays on its lane while it has calls in flight there, even if the shard's leader changes. The lane's node
// forwards them.
type streamQueue struct {
	key   streamKey
	calls []*Pending
	front int // index of the first call that is not in flight for the first time
	sent  int // number of calls in flight
}

// ordered reports whether any of the streams has calls from Client.Start in flight, which a new call must queue behind.
func (l *lane) ordered(streams []Append) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queues) == 0 {
		return false
	}
	for i := range streams {
		if l.queues[streamKey{streams[i].Topic, streams[i].Key}] != nil {
			return true
		}
	}
	return false
}

// waitForStreams waits until the started calls of the streams have completed, or ctx is done.
func (l *lane) waitForStreams(ctx context.Context, streams []Append) {
	var last []*Pending
	l.mu.Lock()
	for i := range streams {
		if sq := l.queues[streamKey{streams[i].Topic, streams[i].Key}]; sq != nil {
			last = append(last, sq.calls...)
		}
	}
	l.mu.Unlock()
	for _, p := range last {
		select {
		case <-p.done:
		case <-ctx.Done():
		}
	}
}

// start implements Client.Start.
func (l *lane) start(ctx context.Context, streams []Append, opts []AppendOption) *Pending {
	p := &Pending{done: make(chan struct{})}
	k := &p.call
	p.lender = l.client.calls.get()
	k.pending, k.request = p, p.lender.request
	if err := k.encode(ctx, streams, opts); err != nil {
		return failedPending(err)
	}
	if d, ok := ctx.Deadline(); ok {
		k.deadline = d
	} else {
		k.deadline = time.Now().Add(l.client.opts.Timeout)
	}
	k.cutoff = retryCutoff(k.deadline, deadlineMargin(time.Until(k.deadline)))
	if err := l.enter(ctx, p, streams); err != nil {
		return failedPending(err)
	}
	if ctx.Done() != nil {
		stop := context.AfterFunc(ctx, func() { l.abandon(p, ctx.Err()) })
		l.mu.Lock()
		p.stop = stop
		if p.state == pendingDone {
			stop()
		}
		l.mu.Unlock()
	}
	return p
}

// enter adds a call to the queues of its streams, waiting first if too many bytes are in flight.
func (l *lane) enter(ctx context.Context, p *Pending, streams []Append) *Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.call.expires = p.call.deadline
	if err := l.admit(ctx, &p.call); err != nil {
		return err
	}
	l.live++
	l.pendings[p] = struct{}{}
	l.join(p, streams)
	l.advance(p)
	return nil
}

// join appends a call to the queues of its streams. Like the methods below, it requires l.mu unless noted otherwise.
func (l *lane) join(p *Pending, streams []Append) {
	for i := range streams {
		key := streamKey{streams[i].Topic, streams[i].Key}
		sq := l.queues[key]
		if sq == nil {
			sq = &streamQueue{key: key}
			l.queues[key] = sq
			l.queueCount.Add(1)
		}
		if slices.Contains(p.queues, sq) {
			continue // duplicate stream, which the server will reject
		}
		sq.calls = append(sq.calls, p)
		p.queues = append(p.queues, sq)
		if r := streams[i].Expect.rule; r != ruleRevision && r != ruleNone {
			p.unguarded = append(p.unguarded, sq)
		}
	}
}

// advance sends the call if the ordering rules of streamQueue allow it now, and reports whether it did.
func (l *lane) advance(p *Pending) bool {
	switch p.state {
	case pendingQueued:
		for _, sq := range p.queues {
			if sq.calls[sq.front] != p {
				return false
			}
		}
	case pendingHeld:
		for _, sq := range p.queues {
			if !p.backoffDone || sq.calls[0] != p || sq.sent > 0 {
				return false
			}
		}
		p.resent = true
	default:
		return false
	}
	p.state = pendingSent
	for _, sq := range p.queues {
		sq.sent++
		sq.advanceFront()
	}
	l.enqueue(&p.call)
	return true
}

// advanceFront moves front past the calls that are in flight for the first time. It stops at a resent call, so that
// later calls wait for its outcome.
func (sq *streamQueue) advanceFront() {
	for sq.front < len(sq.calls) {
		if p := sq.calls[sq.front]; p.state != pendingSent || p.resent || p.lost {
			return
		}
		sq.front++
	}
}

// sendReady sends every call in the queues whose turn has come.
func (l *lane) sendReady(queues []*streamQueue) {
	for i := 0; i < len(queues); i++ {
		sq := queues[i]
		for sq.front < len(sq.calls) {
			p := sq.calls[sq.front]
			if !l.advance(p) {
				break
			}
			if len(p.queues) > 1 {
				queues = append(slices.Clip(queues), p.queues...) // this may unblock calls in its other queues
			}
		}
	}
}

// handleAttempt processes the outcome of one attempt. l.mu must not be held.
func (l *lane) handleAttempt(p *Pending, res Result, err *Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.state == pendingDone {
		return
	}
	for _, sq := range p.queues {
		sq.sent--
	}
	queues := p.queues
	if err == nil || err.Code == CodeUnknownOutcome {
		l.overtake(p, err == nil)
	} else if err.retryable() && !p.resent && p.maybeOvertaken() {
		p.overtaken = true
	}
	switch {
	case err == nil:
		l.finish(p, res, nil)
		p.recycleRequest()
	case p.ended != nil:
		p.tried.failed(err)
		l.finish(p, Result{}, p.tried.finalError(abandonedError(false, p.ended)))
	case p.shouldRetry(err) && !l.client.refusedByAll(err, p.tried.n+1):
		p.tried.failed(err)
		l.hold(p, err)
	default:
		p.tried.failed(err)
		l.finish(p, Result{}, p.terminalError(err))
	}
	l.sendReady(queues)
}

// shouldRetry reports whether a failed call should be resent.
func (p *Pending) shouldRetry(err *Error) bool {
	if err.retryable() {
		return !p.overtaken
	}
	switch err.Code {
	case CodeConflict, CodeNotFound, CodeExists:
		// The server evaluated the call without the calls ahead of it, which may still succeed. Retry it after them.
		return slices.ContainsFunc(p.queues, func(sq *streamQueue) bool { return sq.calls[0] != p })
	}
	return false
}

// terminalError returns the error for a call that will not be resent.
func (p *Pending) terminalError(err *Error) *Error {
	e := p.tried.finalError(err)
	if p.overtaken && err.retryable() {
		e = e.with("overtaken", "true")
		e.Message += "; not retried, because a later append to the same stream may already have been committed"
	}
	return e
}

// overtake handles the calls ahead of p in its streams, after the server accepted p (certain is true) or may have.
// Earlier calls that were rejected fail now, because resending them would change the order. Earlier calls without a
// response are marked as overtaken only if certain is true. Otherwise both calls were in flight when the connection
// broke, and they are resent in order.
func (l *lane) overtake(p *Pending, certain bool) {
	var refused []*Pending
	for _, sq := range p.queues {
		for _, q := range sq.calls {
			if q == p {
				break
			}
			if !slices.Contains(q.unguarded, sq) {
				continue // its expected revision prevents reordering
			}
			held := q.state == pendingHeld
			if held && (certain || q.tried.last.Code != CodeUnknownOutcome) {
				refused = append(refused, q)
			}
			q.overtaken = q.overtaken || certain
		}
	}
	for _, q := range refused {
		if q.state == pendingHeld {
			q.overtaken = true
			queues := q.queues
			l.finish(q, Result{}, q.terminalError(q.tried.last))
			l.sendReady(queues)
		}
	}
}

// maybeOvertaken reports whether a later call that was in flight together with p may have been accepted.
func (p *Pending) maybeOvertaken() bool {
	for _, sq := range p.unguarded {
		for _, q := range sq.calls[slices.Index(sq.calls, p)+1:] {
			if q.state == pendingHeld && q.tried.last.Code == CodeUnknownOutcome {
				return true
			}
		}
	}
	return false
}

// recall takes started calls back out of the send queue after the connection broke, so that they cannot overtake the
// lost calls. It returns the affected stream queues, which the caller passes to sendReady after completing the lost
// calls.
func (l *lane) recall(lost []*call) (queues []*streamQueue) {
	touched := map[*streamQueue]bool{}
	for _, k := range lost {
		if k.pending != nil {
			k.pending.lost = true
			touch(touched, k.pending)
		}
	}
	if len(touched) == 0 {
		return nil
	}
	l.queue = slices.DeleteFunc(l.queue, func(k *call) bool {
		p := k.pending
		if p == nil || p.resent || k.state != callQueued {
			return false
		}
		k.state, p.state = callNew, pendingQueued
		for _, sq := range p.queues {
			sq.sent--
		}
		touch(touched, p)
		return true
	})
	for sq := range touched {
		sq.front = 0
		sq.advanceFront()
		queues = append(queues, sq)
	}
	return queues
}

// touch adds the stream queues of p to the set queues.
func touch(queues map[*streamQueue]bool, p *Pending) {
	for _, sq := range p.queues {
		queues[sq] = true
	}
}

// hold sets a failed call aside until it is first in its queues and its backoff has elapsed. It is then resent.
func (l *lane) hold(p *Pending, err *Error) {
	p.call.retrying = true
	weight := p.call.weight()
	resumed := p.call.resumeSearch(err)
	l.inFlightBytes += p.call.weight() - weight
	p.state, p.resent, p.lost, p.backoffDone = pendingHeld, false, false, resumed || !err.retryable()
	for _, sq := range p.queues {
		sq.front = min(sq.front, slices.Index(sq.calls, p))
	}
	if p.backoffDone {
		return
	}
	p.timer = time.AfterFunc(retryDelay(p.tried.n), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		p.backoffDone = true
		l.sendReady(p.queues)
	})
}

// abandon fails a call whose context is done or whose deadline has passed. l.mu must not be held.
func (l *lane) abandon(p *Pending, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.state == pendingDone {
		return
	}
	if p.state == pendingSent && p.call.state == callDone {
		p.ended = cause // another goroutine is completing it
		return
	}
	sent := p.state == pendingSent && p.call.state == callSent
	if p.state == pendingSent {
		for _, sq := range p.queues {
			sq.sent--
		}
		l.detach(&p.call)
	}
	queues := p.queues
	l.finish(p, Result{}, p.tried.finalError(abandonedError(sent, cause)))
	l.sendReady(queues)
}

// finish completes a call and removes it from its queues.
func (l *lane) finish(p *Pending, res Result, err *Error) {
	for _, sq := range p.queues {
		sq.remove(p)
		if len(sq.calls) == 0 {
			delete(l.queues, sq.key)
			l.queueCount.Add(-1)
		}
	}
	p.state = pendingDone
	delete(l.pendings, p)
	l.live--
	l.release(&p.call)
	if p.timer != nil {
		p.timer.Stop()
	}
	if p.stop != nil {
		p.stop()
	}
	p.result = res
	if err != nil {
		p.err = l.failure(&p.call, err)
	}
	close(p.done)
}

func (sq *streamQueue) remove(p *Pending) {
	i := slices.Index(sq.calls, p)
	if i == 0 {
		sq.calls[0] = nil
		sq.calls = sq.calls[1:]
	} else {
		sq.calls = slices.Delete(sq.calls, i, i+1)
	}
	if i < sq.front {
		sq.front--
	}
	sq.advanceFront()
}
