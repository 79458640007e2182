package resource

import (
	"context"
	"sync"
	"time"
)

// AppliedVersions tracks the latest resource version that each worker has applied. The zero value is ready to use, and
// it is safe for concurrent use.
type AppliedVersions struct {
	mu sync.Mutex
	by map[*uint64]bool // each worker's latest applied version
}

// Begin registers a worker that has not applied any version yet. The worker calls took once it runs a version and no
// earlier one, and calls end to unregister.
func (u *AppliedVersions) Begin() (took func(change uint64), end func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.by == nil {
		u.by = map[*uint64]bool{}
	}
	newest := new(uint64)
	u.by[newest] = true
	took = func(change uint64) {
		u.mu.Lock()
		defer u.mu.Unlock()
		*newest = change
	}
	return took, func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.by, newest)
	}
}

// pollInterval is how often Wait checks the workers.
const pollInterval = 5 * time.Millisecond

// Wait blocks until all workers have applied the given version or ctx is done.
func (u *AppliedVersions) Wait(ctx context.Context, change uint64) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for !u.allApplied(change) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (u *AppliedVersions) allApplied(change uint64) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for newest := range u.by {
		if *newest < change {
			return false
		}
	}
	return true
}
