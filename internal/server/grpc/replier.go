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
	// replyRoom is what a frame of replies has room for beyond the last one's length, before it grows.
	replyRoom = 256
	// replyBytes ends a frame of replies. The one that reaches it may have a state of some MiB, and clients take 4 MiB by default.
	replyBytes = 256 * limits.KiB
)

// replier sends the replies of a stream of calls, as frames of those that have gathered since it last sent some.
type replier struct {
	door   *Door
	stream grpc.ServerStream
	grant  *authz.Grant // to be here at all; each call is judged besides
	budget *gateway.Budget
	unsent *gateway.Budget // of full frames, and of what commands may still bring

	mu      sync.Mutex
	full    []*[]byte // frames of encoded replies, to be sent before replies; of the pool
	replies *[]byte   // the frame that the next reply goes to
	usual   int       // how long the last frame of replies was
	settled int       // bytes of the budget that belong to these replies
	open    int       // accepted calls without a reply
	closed  bool      // no call is accepted any more
	gone    bool      // nobody sends replies any more
	wake    chan struct{}
}

// accept counts calls that will be answered, unless the stream is closing.
func (a *replier) accept(n int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return false
	}
	a.open += n
	return true
}

// put puts the reply of a call that took size of the budget with those that are about to be sent. It does not block.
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

// sendOut sends replies until the stream has ended and everything that was accepted is answered.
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

// flush sends what has gathered, mostly as one frame. With over no more calls are accepted; done tells that none is open.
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

// leave lets replies that nobody can be told give back what they hold.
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
