package client

import (
	"context"
	"time"
)

// Pending is a commit that was started with [Client.Start].
type Pending struct {
	call   call
	lender *call       // the pooled call whose buffer holds the request
	stop   func() bool // stops watching the context passed to Start
	done   chan struct{}
	result Result
	err    error

	// Guarded by the lane's lock.
	queues      []*streamQueue
	unguarded   []*streamQueue // queues for which the call has no exact expected revision
	state       pendingState
	resent      bool // in flight again after a failure
	lost        bool // was in flight when the connection broke, and has no outcome yet
	backoffDone bool // held, and its backoff has elapsed
	overtaken   bool // a later call on one of its streams was accepted
	tried       attempts
	ended       error // set if its context was done while it was being completed
	timer       *time.Timer
}

// pendingState is the progress of a Pending.
type pendingState uint8

const (
	pendingQueued pendingState = iota // waiting for earlier calls on its streams
	pendingSent                       // queued or in flight
	pendingHeld                       // waiting to be resent
	pendingDone
)

// Done returns a channel that is closed when the commit has completed.
func (p *Pending) Done() <-chan struct{} { return p.done }

// Wait returns the result of the commit, with the same errors as [Client.Append]. If ctx is done first, it returns
// [CodeUnknownOutcome]; the commit continues, and Wait can be called again. Only the context passed to Start cancels
// the commit.
func (p *Pending) Wait(ctx context.Context) (Result, error) {
	select {
	case <-p.done:
		return p.result, p.err
	default:
	}
	select {
	case <-p.done:
		return p.result, p.err
	case <-ctx.Done():
		return Result{}, &Error{Code: CodeUnknownOutcome, Message: "append is still in flight and may yet be committed; the context ended before its result arrived", cause: ctx.Err(), final: true}
	}
}

// outcome blocks until the commit has completed. Unlike Wait it takes no context, because canceling the context that
// started the commit completes it.
func (p *Pending) outcome() (Result, error) {
	<-p.done
	return p.result, p.err
}

// recycleRequest returns the request's buffer to the pool. Like call.recycle, it requires that the server has responded.
func (p *Pending) recycleRequest() {
	p.lender.request, p.call.request = p.call.request, nil
	p.lender.recycle()
	p.lender = nil
}

// failedPending returns a Pending that has already failed with err.
func failedPending(err *Error) *Pending {
	p := &Pending{done: make(chan struct{}), err: err, state: pendingDone}
	close(p.done)
	return p
}
