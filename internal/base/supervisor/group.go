package supervisor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// Member is a pointer to a struct that embeds a *Task.
type Member interface {
	comparable
	base() *lifecycle
}

// Group holds the tasks of a node. K is the type of their keys, D that of their definitions, and M that of the tasks.
// The zero value is ready to use, and it is safe for concurrent use.
type Group[K comparable, D any, M Member] struct {
	mu      sync.Mutex
	members map[K]M
	loops   map[*inbox]bool // the active calls of Run
}

// Get returns the task with the given key, or nil if there is none.
func (g *Group[K, D, M]) Get(key K) M {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members[key]
}

// All returns the tasks in no particular order.
func (g *Group[K, D, M]) All() []M {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Values(g.members))
}

// ErrWorkerStopped is returned by the function passed to Do if the worker stopped during the call and the call can be
// repeated safely.
var ErrWorkerStopped = errs.New(errs.Unavailable, "the worker that runs the source or subscription stopped, probably because the shard's leader changed; retry")

// ErrRemoved is returned by Do if the group has no task with the key.
var ErrRemoved = errs.New(errs.Unavailable, "the shard's leader changed or the resource was modified during the call; retry")

// Do calls f with the task that has the given key. It first waits until the task is neither starting nor being
// replaced, so the task has a worker unless it is paused or has failed. If f returns ErrWorkerStopped, Do waits for the
// next worker and calls f again.
func (g *Group[K, D, M]) Do(ctx context.Context, key K, f func(M) error) error {
	for {
		var none M
		m := g.Get(key)
		if m == none {
			return ErrRemoved
		}
		settled, changed := m.base().settled()
		if g.Get(key) != m { // replaced before changed was read, so changed may never be closed
			continue
		}
		if settled {
			if err := f(m); !errors.Is(err, ErrWorkerStopped) {
				return err
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "timed out waiting for the source's or subscription's worker to start or stop (%w); retry", ctx.Err())
		}
	}
}

// Sync waits until every reconcile loop has applied the changes that it was notified of before the call, and a plan of
// at least the given version. It returns early if ctx is done.
func (g *Group[K, D, M]) Sync(ctx context.Context, version uint64) {
	g.mu.Lock()
	loops := slices.Collect(maps.Keys(g.loops))
	g.mu.Unlock()
	for _, loop := range loops {
		loop.sync(ctx, version)
	}
}

const (
	// placementTimeout limits SyncUntil's wait for a condition. A shard's leader runs no loop while it transfers the
	// leadership or shuts down, so the condition may never become true.
	placementTimeout = time.Second
	// placementInterval is how often SyncUntil checks the condition.
	placementInterval = 5 * time.Millisecond
)

// SyncUntil calls Sync, and then briefly repeats it until complete returns true. Sync alone cannot wait for a loop that
// is about to begin, as on a node that has just started or become a shard's leader.
func (g *Group[K, D, M]) SyncUntil(ctx context.Context, version uint64, complete func() bool) {
	g.Sync(ctx, version)
	for startedAt := time.Now(); !complete() && time.Since(startedAt) < placementTimeout; g.Sync(ctx, version) {
		if retry.Sleep(ctx, placementInterval) != nil {
			return
		}
	}
}

// swap atomically removes the tasks in old and adds those in next.
func (g *Group[K, D, M]) swap(old, next map[K]M) {
	g.mu.Lock()
	if g.members == nil {
		g.members = map[K]M{}
	}
	for key, m := range old {
		if g.members[key] == m { // another loop may have taken over the key
			delete(g.members, key)
		}
	}
	maps.Copy(g.members, next)
	g.mu.Unlock()
	for _, m := range old {
		m.base().update(func() {})
	}
}
