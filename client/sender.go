package client

import (
	"context"
	"io"
	"runtime"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/wire"
)

// run is the sender goroutine.
func (l *lane) run() {
	defer close(l.stopped)
	var s *session
	for {
		var ended chan struct{}
		if s != nil {
			ended = s.ended
		}
		select {
		case <-l.wake:
			runtime.Gosched() // let callers that completed together enqueue again, so that they share a frame
			s = l.flush(s)
		case <-ended:
			l.closeSession(s)
			s = l.flush(nil) // nothing else wakes the sender for calls queued during a migration
		case <-l.client.ctx.Done():
			for len(l.sessions) > 0 {
				l.closeSession(l.sessions[0])
			}
			return
		}
	}
}

// flush sends all queued calls, opening sessions as needed. It returns the current session, or nil.
func (l *lane) flush(s *session) *session {
	for l.client.ctx.Err() == nil {
		l.serveRetired(s)
		next := l.next()
		if s == nil && next == nil {
			return nil
		}
		if s == nil {
			var err *Error
			if s, err = l.connect(next); err != nil {
				l.failQueued(err)
				return nil
			}
			l.mu.Lock()
			l.sessions = append(l.sessions, s)
			l.mu.Unlock()
		}
		if wait, left := l.migrate(s, next); wait {
			return s
		} else if left {
			s = nil
			continue
		}
		cancels, calls, late := l.take(s, next != nil)
		for _, k := range late {
			l.complete(k, Result{}, abandonedError(false, context.DeadlineExceeded))
		}
		if len(cancels) == 0 && len(calls) == 0 {
			if l.next() == nil {
				return s
			}
			continue // a call has arrived that may need another session
		}
		if err := l.send(s, cancels, calls); err != nil {
			if err != io.EOF { // on io.EOF, the stream has ended and the receiver will get the cause
				s.cancel()
			}
			l.closeSession(s)
			s = nil
		}
	}
	return s
}

// migrate retires a session whose node is no longer the target, whose token is stale, or that cannot take the next
// call. The order of appends is guaranteed only within one session, so before a change of node, and while there are
// started calls, the session must first receive all of its replies. wait is true if the sender must send nothing until
// then, and left is true if the session was retired.
func (l *lane) migrate(s *session, next *call) (wait, left bool) {
	outdated := l.target() != s.node || l.rpc.readOnly && l.client.tokens.current() != s.token
	exhausted := next != nil && !s.accepts(next)
	l.mu.Lock()
	defer l.mu.Unlock()
	s.migrating = outdated || exhausted || s.staleToken
	ordered := len(l.pendings) > 0 || (!l.rpc.independent && (outdated || s.staleToken))
	wait = s.migrating && ordered && !s.idle()
	return wait, s.migrating && !wait
}

// serveRetired sends the cancellations of the retired sessions, and closes those that are done.
func (l *lane) serveRetired(current *session) {
	for i := len(l.sessions) - 1; i >= 0; i-- { // only the sender changes the list
		s := l.sessions[i]
		if s == current {
			continue
		}
		l.mu.Lock()
		done := s.idle() || isClosed(s.ended)
		cancels := s.takeCancels()
		l.mu.Unlock()
		if done {
			s.cancel()
			l.closeSession(s)
		} else if len(cancels) > 0 {
			_ = l.send(s, cancels, nil) // the receiver reports a broken stream
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// requestCancel asks the server to drop a call that has been sent. l.mu must be held.
func (l *lane) requestCancel(k *call) {
	switch s := k.session; {
	case s.only != nil:
		s.cancel()
	case l.rpc.independent:
		s.cancels = append(s.cancels, k.slot)
		l.wakeSender()
	}
}

// target returns the node to which the lane should send.
func (l *lane) target() *node {
	if l.rpc.readOnly {
		return l.client.nodes.current()
	}
	return l.client.nodes.writeTarget(l.preferred.Load())
}

// next returns the first queued call, or nil. Its request does not change until the sender has taken it.
func (l *lane) next() *call {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.queue, func(k *call) bool { return k.state == callQueued })
	if i < 0 {
		l.queue = slices.Delete(l.queue, 0, len(l.queue)) // so that the next call wakes the sender
		return nil
	}
	return l.queue[i]
}

// take moves up to one frame of calls from the queue into the session's slots. The cancellations must be sent
// first, because a call may reuse the slot of one that was answered meanwhile. It takes no calls unless the session has
// accepted the first. The caller must complete the retries that are too late to be sent.
func (l *lane) take(s *session, accepted bool) (cancels []uint32, calls, late []*call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.sending)
	l.sending = l.sending[:0]
	n, size := 0, 0
	for accepted && n < len(l.queue) && size < frameTarget {
		k := l.queue[n]
		n++
		if k.state != callQueued {
			continue // abandoned while queued
		}
		if k.retrying && time.Now().After(k.cutoff) {
			l.detach(k)
			late = append(late, k)
			continue
		}
		frameFull := size > 0 && size+k.weight() > frameTarget
		if frameFull || !s.hasRoom(k) {
			n--
			break
		}
		k.state = callSent
		s.assignSlot(k)
		l.sending = append(l.sending, k)
		size += k.weight()
	}
	l.queue = slices.Delete(l.queue, 0, n)
	return s.takeCancels(), l.sending, late
}

// maxServerTimeout is the longest timeout sent to the server. A call with a later deadline is resent.
const maxServerTimeout = 10 * time.Minute

// send writes one frame. The fields that it reads do not change until the calls are answered or lost.
func (l *lane) send(s *session, cancels []uint32, calls []*call) error {
	data := framePool.Get(0)
	if s.only != nil {
		*data = append(*data, s.only.request...)
		return s.stream.SendMsg(&outFrame{data})
	}
	for _, slot := range cancels {
		*data = wire.AppendCancel(*data, uint64(slot))
	}
	now := time.Now()
	for _, k := range calls {
		rest := k.deadline.Sub(now)
		rest = min(max(rest-deadlineMargin(rest), time.Millisecond), maxServerTimeout)
		if k.transaction != nil || k.query {
			*data = wire.AppendTransaction(*data, uint64(k.slot), k.request, rest)
		} else {
			*data = wire.AppendCall(*data, uint64(k.slot), k.request, rest)
		}
	}
	return s.stream.SendMsg(&outFrame{data})
}

// failQueued fails all queued calls, none of which has been sent.
func (l *lane) failQueued(err *Error) {
	l.mu.Lock()
	var calls []*call
	for _, k := range l.queue {
		if k.state == callQueued {
			l.detach(k)
			calls = append(calls, k)
		}
	}
	l.queue = nil
	l.mu.Unlock()
	for _, k := range calls {
		l.complete(k, Result{}, err)
	}
}
