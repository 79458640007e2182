package grpc

import (
	"context"
	"runtime"
	"sync"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// replySlack is how much larger than the previous reply frame a new buffer is allocated.
	replySlack = 256
	// replyBytes is the size at which a reply frame is closed. The last reply may add a state of several MiB, and
	// clients accept 4 MiB by default.
	replyBytes = 256 * limits.KiB
)

// replier sends the replies of a call stream. Each frame batches the replies that accumulated since the previous send.
type replier struct {
	server *Server
	stream grpc.ServerStream
	grant  *authz.Grant // permission to keep the stream open; each call is also authorized
	budget *gateway.Budget
	unsent *gateway.Budget // counts full frames and space reserved for command states
	// yieldForReplies lets runnable calls finish before a frame is sent. It suits calls that complete one at a time.
	yieldForReplies bool

	mu         sync.Mutex
	full       []*[]byte // pooled frames that are full; sent before current
	current    *[]byte   // frame that receives the next reply
	lastSize   int       // size of the previous reply frame
	releasable int       // request budget to release once the queued replies are sent
	open       int       // accepted calls that have no reply yet
	closed     bool      // no more calls are accepted
	abandoned  bool      // sendLoop has returned
	wake       chan struct{}
}

// accept registers n calls that will be answered. It returns false if the stream is closing.
func (a *replier) accept(n int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return false
	}
	a.open += n
	return true
}

// put queues the reply to a call that holds size bytes of the request budget. It does not block.
func (a *replier) put(size int, encode func([]byte) []byte) {
	a.mu.Lock()
	a.open--
	gone := a.abandoned
	if !gone {
		if a.current == nil {
			a.current = pool.Get(a.lastSize + replySlack)
			*a.current = (*a.current)[:0]
		}
		if *a.current = encode(*a.current); len(*a.current) >= replyBytes {
			a.unsent.Add(len(*a.current))
			a.full, a.current = append(a.full, a.current), nil
		}
		a.releasable += size
	}
	a.mu.Unlock()
	if gone {
		a.budget.Release(size)
		return
	}
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// sendLoop sends replies until the stream has ended and every accepted call has been answered.
func (a *replier) sendLoop(ended <-chan error) (err error) {
	defer a.abandon()
	draining, revoked, gone := a.server.Draining().Done(), a.grant.Revoked(), a.stream.Context().Done()
	closing := false
	for {
		select {
		case <-a.wake:
			if a.yieldForReplies && a.awaitsReplies() {
				runtime.Gosched()
			}
		case cause := <-ended:
			if ended = nil; !closing {
				closing, err = true, cause
			}
		case <-draining:
			draining, closing, err = nil, true, gateway.ErrDraining()
		case <-revoked:
			revoked, closing, err = nil, true, a.grant.Err()
		case <-gone:
			return context.Cause(a.stream.Context())
		}
		done, sendErr := a.flush(closing)
		if sendErr != nil {
			return sendErr
		}
		if done {
			return err
		}
	}
}

// awaitsReplies reports whether an accepted call has no reply yet.
func (a *replier) awaitsReplies() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.open > 0
}

// flush sends the queued replies, usually as one frame. If closing is set, no more calls are accepted, and done reports
// that all have been answered.
func (a *replier) flush(closing bool) (done bool, err error) {
	full, frame, releasable, done := a.takeQueued(closing)
	for _, f := range full {
		size := len(*f)
		if err == nil {
			err = a.send(f)
		}
		a.unsent.Release(size)
	}
	if frame != nil && err == nil {
		err = a.send(frame)
	}
	a.budget.Release(releasable)
	return done, err
}

func (a *replier) send(frame *[]byte) error {
	return a.stream.SendMsg(rpc.Encode(frame, pool))
}

func (a *replier) takeQueued(closing bool) (full []*[]byte, frame *[]byte, releasable int, done bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	full, frame, releasable = a.full, a.current, a.releasable
	if frame != nil {
		a.lastSize = len(*frame)
	}
	a.full, a.current, a.releasable = nil, nil, 0
	a.closed = a.closed || closing
	return full, frame, releasable, a.closed && a.open == 0
}

// abandon discards the replies that can no longer be sent and releases their budget.
func (a *replier) abandon() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed, a.abandoned = true, true
	a.budget.Release(a.releasable)
	for _, f := range a.full {
		a.unsent.Release(len(*f))
	}
	a.full, a.current, a.releasable = nil, nil, 0
}
