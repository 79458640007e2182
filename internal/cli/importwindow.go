package cli

import (
	"context"
	"sync"
)

// window limits the number of appends that an import has in flight. Unlike a plain semaphore, it can also wait until
// none is in flight.
type window struct {
	mu    sync.Mutex
	moved sync.Cond
	limit int
	n     int
}

func newWindow(limit int) *window {
	w := &window{limit: limit}
	w.moved.L = &w.mu
	return w
}

// enter waits for a free slot and takes it. It returns an error if ctx is done.
func (w *window) enter(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.until(ctx, func() bool { return w.n < w.limit }); err != nil {
		return err
	}
	w.n++
	return nil
}

// leave releases a slot.
func (w *window) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.n--
	w.moved.Broadcast()
}

// busy reports whether any operation is in flight.
func (w *window) busy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.n > 0
}

// idle waits until no operation is in flight, or ctx is done.
func (w *window) idle(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.until(ctx, func() bool { return w.n == 0 })
}

// until waits until cond returns true. w.mu must be held. If ctx is done, it returns ctx's error even if cond is true.
func (w *window) until(ctx context.Context, cond func() bool) error {
	release := context.AfterFunc(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.moved.Broadcast()
	})
	defer release()
	for ctx.Err() == nil && !cond() {
		w.moved.Wait()
	}
	return ctx.Err()
}
