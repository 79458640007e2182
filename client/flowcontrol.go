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
	// maxKindBytes limits the incomplete commands of one kind, so that a stalled kind leaves room for the others.
	maxKindBytes = maxInFlightBytes / 4
)

// window limits the bytes of calls in flight. Admission is first in, first out, and a single call always fits an empty
// window. The lane's lock guards it.
type window struct {
	limit         int
	inFlightBytes int
	waiting       []*waiter
}

// waiter is a caller that is waiting for in-flight capacity.
type waiter struct {
	bytes   int
	granted chan struct{}
}

func (w *window) fits(n int) bool { return w.inFlightBytes == 0 || w.inFlightBytes+n <= w.limit }

// grantWaiters admits the waiters that fit.
func (w *window) grantWaiters() {
	for len(w.waiting) > 0 && w.fits(w.waiting[0].bytes) {
		t := w.waiting[0]
		w.waiting = w.waiting[1:]
		w.inFlightBytes += t.bytes
		close(t.granted)
	}
}

// windowOf returns the window of a call, and the bytes that the call counts against it. l.mu must be held.
func (l *lane) windowOf(k *call) (w *window, bytes int) {
	if k.kind == "" {
		return &l.window, k.weight()
	}
	w = l.kinds[k.kind]
	if w == nil {
		w = &window{limit: maxKindBytes}
		l.kinds[k.kind] = w
	}
	return w, wire.CommandCost(k.weight(), k.returnState)
}

// admit reserves capacity for k. l.mu must be held, and is released while admit waits.
func (l *lane) admit(ctx context.Context, k *call) *Error {
	if l.closed {
		return closedError(notWrittenSuffix)
	}
	if err := ctx.Err(); err != nil {
		return abandonedError(false, err)
	}
	w, bytes := l.windowOf(k)
	if len(w.waiting) == 0 && w.fits(bytes) {
		w.inFlightBytes += bytes
		return nil
	}
	t := &waiter{bytes: bytes, granted: make(chan struct{})}
	w.waiting = append(w.waiting, t)
	l.mu.Unlock()
	err := l.awaitGrant(ctx, k, t)
	l.mu.Lock()
	if err == nil && l.closed {
		err = closedError(notWrittenSuffix)
	}
	if err == nil {
		return nil
	}
	if i := slices.Index(w.waiting, t); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
		w.grantWaiters()
	} else {
		l.release(k)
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
	w, bytes := l.windowOf(k)
	w.inFlightBytes -= bytes
	w.grantWaiters()
	if w.inFlightBytes == 0 {
		delete(l.kinds, k.kind)
	}
}
