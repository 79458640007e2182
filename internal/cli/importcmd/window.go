package importcmd

import (
	"context"
	"sync"
)

// window limits the number of appends that an import has in flight. Unlike a plain semaphore, it can also wait until
// none is in flight.
type window struct {
	mu       sync.Mutex
	changed  sync.Cond
	limit    int
	inFlight int
}

func newWindow(limit int) *window {
	w := &window{limit: limit}
	w.changed.L = &w.mu
	return w
}

// acquire waits for a free slot and takes it. It returns an error if ctx is done.
func (w *window) acquire(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.waitUntil(ctx, func() bool { return w.inFlight < w.limit }); err != nil {
		return err
	}
	w.inFlight++
	return nil
}

// release releases a slot.
func (w *window) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight--
	w.changed.Broadcast()
}

// busy reports whether any operation is in flight.
func (w *window) busy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.inFlight > 0
}

// waitIdle waits until no operation is in flight, or ctx is done.
func (w *window) waitIdle(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waitUntil(ctx, func() bool { return w.inFlight == 0 })
}

// waitUntil waits until cond returns true. w.mu must be held. If ctx is done, it returns ctx's error even if cond is
// true.
func (w *window) waitUntil(ctx context.Context, cond func() bool) error {
	release := context.AfterFunc(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.changed.Broadcast()
	})
	defer release()
	for ctx.Err() == nil && !cond() {
		w.changed.Wait()
	}
	return ctx.Err()
}
