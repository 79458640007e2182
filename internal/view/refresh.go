package view

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// maxRefreshes is the number of concurrent refreshes. With only one, a query would wait for the rest of that in progress
// and then for its own.
const maxRefreshes = 4

// refreshTimeout limits the wait for the meta group, where this node's own copy is an acceptable substitute.
const refreshTimeout = 2 * time.Second

// refresher brings this node's metadata up to date for queries, which share its requests to the meta group.
type refresher struct {
	meta    Meta
	stopped <-chan struct{}
	wake    chan struct{} // requests a refresh
	// refreshed is set once a refresh has succeeded. Until then, this node's metadata may be older than the file.
	refreshed atomic.Bool
	// failing is set from a failed refresh until one succeeds.
	failing atomic.Bool

	mu   sync.Mutex
	next chan struct{} // closed when the refresh that has yet to start ends; nil if no query waits for it
}

// request returns a channel that is closed after a refresh that starts after the call. Concurrent callers share it.
// It returns nil if there is nothing to wait for: on a standalone node, and while the meta group is known to have no leader.
func (r *refresher) request() <-chan struct{} {
	if r.meta.IsSoleVoter() && !r.failing.Load() {
		return nil
	}
	if r.failing.Load() && !r.meta.HasLeader() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = make(chan struct{})
		r.signal()
	}
	return r.next
}

// signal wakes a goroutine that is in run.
func (r *refresher) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// await waits for the result of request, and reports whether that timed out. It leaves half of the caller's
// time, because queries do not need the meta group.
//
// During an election of the meta group, a query with a deadline of one second would otherwise spend all of it here, and
// fail.
func (r *refresher) await(ctx context.Context, done <-chan struct{}) (timedOut bool, err error) {
	if done == nil {
		return false, nil
	}
	var timeout <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.After(time.Until(deadline) / 2)
	}
	select {
	case <-done:
		return false, nil
	case <-r.stopped:
		return false, tables.ErrClosed
	case <-timeout:
	case <-ctx.Done():
	}
	return true, nil
}

// run makes the requested refreshes, and repeats a failed one, until ctx is done.
func (r *refresher) run(ctx context.Context) {
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		runtime.Gosched() // let the queries that have arrived together share this refresh
		r.mu.Lock()
		done := r.next
		r.next = nil
		r.mu.Unlock()
		err := refreshMeta(ctx, r.meta)
		r.failing.Store(err != nil)
		if err == nil && !r.refreshed.Load() {
			r.refreshed.Store(true)
		}
		if done != nil {
			close(done)
		}
		if err != nil && retry.Sleep(ctx, probeRetryInterval) == nil {
			r.signal()
		}
	}
}

func refreshMeta(ctx context.Context, meta Meta) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return meta.Refresh(ctx)
}
