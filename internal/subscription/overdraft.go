package subscription

import (
	"context"
	"time"
)

// A lane needs an overdraft to assemble a unit that exceeds its memory budget. It keeps the overdraft until that unit
// has left its window.

const (
	// maxOverdrafts is the number of lanes on a node that may exceed the budget at the same time.
	maxOverdrafts = 2
	// overdraftTimeout is how long the first lane in the queue waits before it proceeds anyway, because an unavailable
	// sink or a stopped source must not block other lanes.
	overdraftTimeout = 30 * time.Second

	overdraftReason = "waiting for memory for a large transaction, because other subscriptions are writing theirs"
)

// The values of memoryAccount.overdraft.
const (
	noOverdraft int32 = iota
	overdraftAwaited
	overdraftGranted // the lane holds a slot of memory.overdrafts
	overdraftForced  // the wait has timed out
)

// tryOverdraft reports whether the lane has an overdraft or can get one without waiting.
func (h *memoryAccount) tryOverdraft() bool {
	if h.overdraft.Load() >= overdraftGranted {
		return true
	}
	select {
	case h.budget.overdrafts <- struct{}{}:
		h.setOverdraft(overdraftGranted)
		return true
	default:
		return false
	}
}

// awaitOverdraft waits for an overdraft. Lanes are served in order of arrival.
func (h *memoryAccount) awaitOverdraft(ctx context.Context) error {
	h.overdraft.CompareAndSwap(noOverdraft, overdraftAwaited)
	defer h.overdraft.CompareAndSwap(overdraftAwaited, noOverdraft)
	select {
	case h.budget.overdraftQueue <- struct{}{}:
		defer func() { <-h.budget.overdraftQueue }()
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case h.budget.overdrafts <- struct{}{}:
		h.setOverdraft(overdraftGranted)
	case <-time.After(overdraftTimeout):
		h.setOverdraft(overdraftForced)
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// setOverdraft changes the lane's state, and returns the slot that it held before, if any.
func (h *memoryAccount) setOverdraft(state int32) {
	if h.overdraft.Swap(state) == overdraftGranted {
		<-h.budget.overdrafts
	}
}
