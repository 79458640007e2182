package gateway

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/errs"
)

// nameLocks serializes the creation and deletion of topics by name.
type nameLocks struct {
	held atomic.Int64 // number of locks held; lets appends skip mu when it is zero

	mu sync.Mutex
	by map[string]chan struct{} // each channel is closed on unlock
}

func (n *nameLocks) locked(name []byte) bool {
	if n.held.Load() == 0 {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.by[string(name)] != nil
}

func (n *nameLocks) lock(ctx context.Context, name string) error {
	for {
		freed := n.try(name)
		if freed == nil {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "topic %s is being created or deleted by another request; nothing was changed: %w", name, ctx.Err()).With("topic", name)
		}
	}
}

// tryLock locks the name and returns nil. If the name is already locked, it returns a channel that is closed on unlock.
func (n *nameLocks) try(name string) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if freed := n.by[name]; freed != nil {
		return freed
	}
	if n.by == nil {
		n.by = map[string]chan struct{}{}
	}
	n.by[name] = make(chan struct{})
	n.held.Add(1)
	return nil
}

func (n *nameLocks) unlock(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.by[name])
	delete(n.by, name)
	n.held.Add(-1)
}

// appendEpoch counts the in-flight appends that started in one period, so that a topic deletion can wait for them
// without waiting for later appends.
type flight struct {
	before *flight      // previous epoch, which may still have appends in flight
	open   atomic.Int64 // appends in flight, plus one until wait is called
	landed chan struct{}
	once   sync.Once
}

func newFlight(before *flight) *flight {
	f := &flight{before: before, landed: make(chan struct{})}
	f.open.Store(1)
	return f
}

func (f *flight) add(n int) { f.open.Add(int64(n)) }

func (f *flight) done() {
	if f.open.Add(-1) == 0 {
		close(f.landed)
	}
}

// wait blocks until the appends of this and all earlier epochs have completed. No appends may be added to f afterward.
func (f *flight) land(ctx context.Context) error {
	f.once.Do(f.done)
	if f.before != nil {
		if err := f.before.land(ctx); err != nil {
			return err
		}
	}
	select {
	case <-f.landed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
