package client

import (
	"context"
	"slices"
)

// maxInFlightBytes limits the total size of a lane's incomplete calls. It matches the server's read-ahead per
// connection.
const maxInFlightBytes = 16 << 20

// waiter is a caller that is waiting for in-flight capacity.
type waiter struct {
	bytes   int
	granted chan struct{}
}

// fits reports whether n more bytes can be admitted now. Admission is first in, first out, and a single call always
// fits on an idle lane. l.mu must be held.
func (l *lane) fits(n int) bool {
	return len(l.waiting) == 0 && (l.inFlightBytes == 0 || l.inFlightBytes+n <= maxInFlightBytes)
}

// admit waits for capacity for k. It must be called with l.mu held, and releases it.
func (l *lane) admit(ctx context.Context, k *call) *Error {
	t := &waiter{bytes: k.weight(), granted: make(chan struct{})}
	l.waiting = append(l.waiting, t)
	l.mu.Unlock()
	if !k.expires.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, k.expires)
		defer cancel()
	}
	select {
	case <-t.granted:
		return nil
	case <-ctx.Done():
	case <-l.client.ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.waiting, t); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
		l.release(0)
	} else {
		l.release(t.bytes)
	}
	if err := ctx.Err(); err != nil {
		return abandonedError(false, err)
	}
	return closedError(notWrittenSuffix)
}

// release frees n bytes of capacity and admits the waiters that fit. l.mu must be held.
func (l *lane) release(n int) {
	l.inFlightBytes -= n
	for len(l.waiting) > 0 {
		t := l.waiting[0]
		if l.inFlightBytes > 0 && l.inFlightBytes+t.bytes > maxInFlightBytes {
			return
		}
		l.waiting = l.waiting[1:]
		l.inFlightBytes += t.bytes
		close(t.granted)
	}
}
