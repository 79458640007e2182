package client

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/wire"
)

const (
	// maxInFlightBytes limits the total size of a lane's incomplete appends or lookups. It matches the server's
	// read-ahead per connection.
	maxInFlightBytes = 16 << 20
	// maxKindBytes limits each window of a kind, and its backlog, so that a stalled kind leaves room for the others.
	maxKindBytes = maxInFlightBytes / 4
)

// window limits the bytes of calls in flight. Admission is first in, first out, and a single call always fits an empty
// window. The lane's lock guards it.
type window struct {
	limit         int
	inFlightBytes int
	waiting       []*waiter
}

// windowKey names a window of commands. Those above entityAllowance have their own, because a few can fill it.
type windowKey struct {
	kind  string
	large bool
}

func (cl *call) windowKey() windowKey { return windowKey{cl.kind, cl.cost() > entityAllowance} }

// cost returns the bytes that the call counts against the limits on calls in flight.
func (cl *call) cost() int {
	if cl.kind == "" {
		return cl.weight()
	}
	return wire.CommandCost(cl.weight(), cl.returnState)
}

// waiter is a caller that is waiting for in-flight capacity.
type waiter struct {
	call    *call
	granted chan struct{}
}

func newWaiter(k *call) *waiter { return &waiter{call: k, granted: make(chan struct{})} }

// grantFirst wakes the first waiter, and returns the others.
func grantFirst(waiting []*waiter) []*waiter {
	close(waiting[0].granted)
	waiting[0] = nil
	return waiting[1:]
}

func (w *window) fits(k *call) bool {
	return w.inFlightBytes == 0 || w.inFlightBytes+k.cost() <= w.limit
}

// grantWaiters admits the waiters that fit.
func (w *window) grantWaiters() {
	for len(w.waiting) > 0 && w.fits(w.waiting[0].call) {
		w.inFlightBytes += w.waiting[0].call.cost()
		w.waiting = grantFirst(w.waiting)
	}
}

// windowOf returns the window of a call. l.mu must be held.
func (l *lane) windowOf(k *call) *window {
	if k.kind == "" {
		return &l.window
	}
	w := l.kinds[k.windowKey()]
	if w == nil {
		w = &window{limit: maxKindBytes}
		l.kinds[k.windowKey()] = w
	}
	return w
}

// admit reserves capacity for k. l.mu must be held, and is released while admit waits.
func (l *lane) admit(ctx context.Context, k *call) (err *Error) {
	if l.closed {
		return closedError(notWrittenSuffix)
	}
	if err := ctx.Err(); err != nil {
		return abandonedError(false, err)
	}
	if k.kind == "" {
		return l.enterWindow(ctx, k)
	}
	t := l.entities.enter(k)
	if t != nil {
		err = l.awaitUnlocked(ctx, t)
	}
	if err == nil && !k.backlog {
		err = l.enterWindow(ctx, k)
	}
	if err != nil {
		l.entities.leave(k)
	}
	return err
}

func (l *lane) enterWindow(ctx context.Context, k *call) *Error {
	w := l.windowOf(k)
	if len(w.waiting) == 0 && w.fits(k) {
		w.inFlightBytes += k.cost()
		return nil
	}
	t := newWaiter(k)
	w.waiting = append(w.waiting, t)
	err := l.awaitUnlocked(ctx, t)
	if err == nil {
		return nil
	}
	if i := slices.Index(w.waiting, t); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
		w.grantWaiters()
	} else {
		l.leaveWindow(k)
	}
	return err
}

// awaitUnlocked releases l.mu while it waits for a grant. After an error, the waiter may still have been granted.
func (l *lane) awaitUnlocked(ctx context.Context, t *waiter) *Error {
	l.mu.Unlock()
	err := l.awaitGrant(ctx, t.call, t)
	l.mu.Lock()
	if err == nil && l.closed {
		return closedError(notWrittenSuffix)
	}
	return err
}

func (l *lane) awaitGrant(ctx context.Context, k *call, t *waiter) *Error {
	if !k.expires.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, k.expires)
		defer cancel()
	}
	select {
	case <-t.granted:
		return nil
	case <-ctx.Done():
		return abandonedError(false, ctx.Err())
	case <-l.client.ctx.Done():
		return closedError(notWrittenSuffix)
	}
}

// release frees the capacity of an admitted call. l.mu must be held.
func (l *lane) release(k *call) {
	if !k.backlog {
		l.leaveWindow(k)
	}
	if k.kind != "" {
		l.entities.leave(k)
	}
}

func (l *lane) leaveWindow(k *call) {
	w := l.windowOf(k)
	w.inFlightBytes -= k.cost()
	w.grantWaiters()
	if w.inFlightBytes == 0 {
		delete(l.kinds, k.windowKey())
	}
}
