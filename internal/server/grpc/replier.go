package grpc

import (
	"context"
	"sync"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// replySlack is how much larger than the previous reply frame a new buffer is allocated.
	replyRoom = 256
	// replyBytes is the size at which a reply frame is closed. The last reply may add a state of several MiB, and
	// clients accept 4 MiB by default.
	replyBytes = 256 * limits.KiB
)

// replier sends the replies of a call stream. Each frame batches the replies that accumulated since the previous send.
type replier struct {
	door   *Door
	stream grpc.ServerStream
	grant  *authz.Grant // permission to keep the stream open; each call is also authorized
	budget *gateway.Budget
	unsent *gateway.Budget // counts full frames and space reserved for command states

	mu      sync.Mutex
	full    []*[]byte // pooled frames that are full; sent before current
	replies *[]byte   // frame that receives the next reply
	usual   int       // size of the previous reply frame
	settled int       // request budget to release once the queued replies are sent
	open    int       // accepted calls that have no reply yet
	closed  bool      // no more calls are accepted
	gone    bool      // sendLoop has returned
	wake    chan struct{}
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
	gone := a.gone
	if !gone {
		if a.replies == nil {
			a.replies = pool.Get(a.usual + replyRoom)
			*a.replies = (*a.replies)[:0]
		}
		if *a.replies = encode(*a.replies); len(*a.replies) >= replyBytes {
			a.unsent.Add(len(*a.replies))
			a.full, a.replies = append(a.full, a.replies), nil
		}
		a.settled += size
	}
	a.mu.Unlock()
	if gone {
		a.budget.Give(size)
		return
	}
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// sendLoop sends replies until the stream has ended and every accepted call has been answered.
func (a *replier) sendOut(ended <-chan error) (err error) {
	defer a.leave()
	draining, refused, gone := a.door.Draining().Done(), a.grant.Ended(), a.stream.Context().Done()
	over := false
	for {
		select {
		case <-a.wake:
		case why := <-ended:
			if ended = nil; !over {
				over, err = true, why
			}
		case <-draining:
			draining, over, err = nil, true, gateway.ErrDraining()
		case <-refused:
			refused, over, err = nil, true, a.grant.Err()
		case <-gone:
			return context.Cause(a.stream.Context())
		}
		done, sendErr := a.flush(over)
		if sendErr != nil {
			return sendErr
		}
		if done {
			return err
		}
	}
}

// flush sends the queued replies, usually as one frame. If closing is set, no more calls are accepted, and done reports
// that all have been answered.
func (a *replier) flush(over bool) (done bool, err error) {
	full, frame, settled, done := a.gathered(over)
	for _, f := range full {
		size := len(*f)
		if err == nil {
			err = a.send(f)
		}
		a.unsent.Give(size)
	}
	if frame != nil && err == nil {
		err = a.send(frame)
	}
	a.budget.Give(settled)
	return done, err
}

func (a *replier) send(frame *[]byte) error {
	return a.stream.SendMsg(rpc.Encode(frame, pool))
}

func (a *replier) gathered(over bool) (full []*[]byte, frame *[]byte, settled int, done bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	full, frame, settled = a.full, a.replies, a.settled
	if frame != nil {
		a.usual = len(*frame)
	}
	a.full, a.replies, a.settled = nil, nil, 0
	a.closed = a.closed || over
	return full, frame, settled, a.closed && a.open == 0
}

// abandon discards the replies that can no longer be sent and releases their budget.
func (a *replier) leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed, a.gone = true, true
	a.budget.Give(a.settled)
	for _, f := range a.full {
		a.unsent.Give(len(*f))
	}
	a.full, a.replies, a.settled = nil, nil, 0
}
