package client

import (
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
			if s != nil {
				l.closeSession(s)
			}
			return
		}
	}
}

// flush sends all queued calls, opening sessions as needed. It returns the current session, or nil.
func (l *lane) flush(s *session) *session {
	for l.client.ctx.Err() == nil {
		if s == nil && !l.queued() {
			return nil
		}
		if s == nil {
			var err *Error
			if s, err = l.connect(); err != nil {
				l.failQueued(err)
				return nil
			}
			l.mu.Lock()
			l.session = s
			l.mu.Unlock()
		}
		if wait, left := l.migrate(s); wait {
			return s
		} else if left {
			s = nil
			continue
		}
		calls := l.take(s)
		if len(calls) == 0 {
			return s
		}
		if err := l.send(s, calls); err != nil {
			if err != io.EOF { // on io.EOF, the stream has ended and the receiver will get the cause
				s.cancel()
			}
			l.closeSession(s)
			s = nil
		}
	}
	return s
}

// migrate closes a session whose node is no longer the target or whose token is stale. Order within a stream is
// guaranteed only within one session, so the session must first receive all of its replies. wait is true if the sender
// must send nothing until then, and left is true if the session was closed.
func (l *lane) migrate(s *session) (wait, left bool) {
	outdated := l.target() != s.node || l.rpc.readOnly && l.client.tokens.current() != s.token
	l.mu.Lock()
	s.migrating = outdated || s.staleToken
	moving, idle := s.migrating, s.idle()
	l.mu.Unlock()
	if !moving || !idle {
		return moving, false
	}
	s.cancel()
	l.closeSession(s)
	return false, true
}

// target returns the node to which the lane should send.
func (l *lane) target() *node {
	if l.rpc.readOnly {
		return l.client.nodes.current()
	}
	return l.client.nodes.writeTarget(l.preferred.Load())
}

func (l *lane) queued() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.queue) > 0
}

// take moves up to one frame of calls from the queue into the session's slots.
func (l *lane) take(s *session) []*call {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.sending)
	l.sending = l.sending[:0]
	n, size := 0, 0
	for n < len(l.queue) && size < frameTarget {
		k := l.queue[n]
		n++
		if k.state != callQueued {
			continue // abandoned while queued
		}
		if size > 0 && size+k.weight() > frameTarget {
			n--
			break
		}
		k.state = callSent
		s.assignSlot(k)
		l.sending = append(l.sending, k)
		size += k.weight()
	}
	l.queue = slices.Delete(l.queue, 0, n)
	return l.sending
}

// maxServerTimeout is the longest timeout sent to the server. A call with a later deadline is resent.
const maxServerTimeout = 10 * time.Minute

// send writes one frame. The fields that it reads do not change until the calls are answered or lost.
func (l *lane) send(s *session, calls []*call) error {
	data := framePool.Get(0)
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
