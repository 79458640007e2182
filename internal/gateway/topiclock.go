package gateway

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// nameLocks serializes the creation and deletion of topics by name.
type nameLocks struct {
	held atomic.Int64 // number of locks held; lets appends skip mu when it is zero

	mu     sync.Mutex
	byName map[string]chan struct{} // each channel is closed on unlock
}

// locked reports whether the named topic is being created or deleted.
func (n *nameLocks) locked(name []byte) bool {
	if n.held.Load() == 0 {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.byName[string(name)] != nil
}

// lock blocks until it has locked the name. It returns an Unavailable error if ctx ends first.
func (n *nameLocks) lock(ctx context.Context, name string) error {
	for {
		freed := n.tryLock(name)
		if freed == nil {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "topic %s is being created or deleted by another request; nothing was changed, retry later: %w", name, ctx.Err()).With("topic", name)
		}
	}
}

// tryLock locks the name and returns nil. If the name is already locked, it returns a channel that is closed on unlock.
func (n *nameLocks) tryLock(name string) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if freed := n.byName[name]; freed != nil {
		return freed
	}
	if n.byName == nil {
		n.byName = map[string]chan struct{}{}
	}
	n.byName[name] = make(chan struct{})
	n.held.Add(1)
	return nil
}

// unlock unlocks the name and wakes its waiters.
func (n *nameLocks) unlock(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.byName[name])
	delete(n.byName, name)
	n.held.Add(-1)
}

// appendEpoch counts the in-flight appends that were queued between two topic deletions, so that a deletion can wait
// for them without waiting for later appends.
type appendEpoch struct {
	prev      *appendEpoch // previous epoch, which may still have appends in flight
	pending   atomic.Int64 // appends in flight, plus one until wait is called
	completed chan struct{}
	once      sync.Once
}

// newAppendEpoch returns an empty epoch that follows before, which may be nil.
func newAppendEpoch(before *appendEpoch) *appendEpoch {
	f := &appendEpoch{prev: before, completed: make(chan struct{})}
	f.pending.Store(1)
	return f
}

// add registers n appends. Each must call done when it completes.
func (f *appendEpoch) add(n int) { f.pending.Add(int64(n)) }

// done records that one append has completed.
func (f *appendEpoch) done() {
	if f.pending.Add(-1) == 0 {
		close(f.completed)
	}
}

// wait blocks until the appends of this and all earlier epochs have completed. No appends may be added to f afterward.
func (f *appendEpoch) wait(ctx context.Context) error {
	f.once.Do(f.done)
	if f.prev != nil {
		if err := f.prev.wait(ctx); err != nil {
			return err
		}
	}
	select {
	case <-f.completed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
