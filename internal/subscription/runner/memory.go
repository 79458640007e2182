package runner

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// memoryBudget is the node's budget for events that have been read but are not complete. Each lane has a guaranteed
// share, so that an unavailable sink cannot block other lanes. A lane may use more while memory is free.
type memoryBudget struct {
	total int64
	lanes atomic.Int64 // includes lanes that are about to start
	used  atomic.Int64 // bytes in use by all lanes
	// reserveMu serializes reservations, so that two lanes cannot claim the same free memory.
	reserveMu sync.Mutex
	// readers is a semaphore for lanes that read segment files, since each reader uses memory too.
	readers chan struct{}
	waiting atomic.Int64 // number of lanes blocked on reading
	// overdrafts is a semaphore for lanes that exceed the budget. The first lane that waits for it holds
	// overdraftQueue.
	overdrafts, overdraftQueue chan struct{}
}

const (
	// defaultMemory is the budget if none is configured.
	defaultMemory = 64 << 20
	// minShare is the smallest share of a lane, enough for a few dozen events. One event always fits.
	minShare = 16 << 10
	// maxReaders exceeds the number of processors, because some readers wait for the disk.
	maxReaders = 32
)

// newMemoryBudget returns a budget of total bytes, or of defaultMemory if total is 0.
func newMemoryBudget(total int64) *memoryBudget {
	return &memoryBudget{
		total: cmp.Or(total, defaultMemory), readers: make(chan struct{}, maxReaders),
		overdrafts: make(chan struct{}, maxOverdrafts), overdraftQueue: make(chan struct{}, 1),
	}
}

// share returns the number of bytes that each lane may buffer even when memory is scarce. The shares add up to half of
// the budget, unless minShare raises them. A lane may exceed its share only while less than half of the budget is in
// use, so the two rules together stay within the budget.
func (m *memoryBudget) share() int {
	return int(max(m.total/2/max(m.lanes.Load(), 1), minShare))
}

// acquireReader waits for permission to read segment files. The returned function releases it and is idempotent.
func (m *memoryBudget) acquireReader(ctx context.Context) (end func(), err error) {
	m.waiting.Add(1)
	defer m.waiting.Add(-1)
	select {
	case m.readers <- struct{}{}:
		return sync.OnceFunc(func() { <-m.readers }), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// hasWaiters reports whether a lane is blocked in acquireReader.
func (m *memoryBudget) hasWaiters() bool { return m.waiting.Load() > 0 }

// memoryAccount tracks one lane's use of the node's budget.
type memoryAccount struct {
	budget *memoryBudget
	limit  int // the lane's maximum
	bytes  atomic.Int64
	known  int // the part of bytes that is in the core's window
	// overdraft is the state of the lane's permission to exceed the budget; see tryOverdraft.
	overdraft atomic.Int32
}

// add charges bytes to the lane and to the budget. A negative number releases them.
func (h *memoryAccount) add(bytes int) {
	h.bytes.Add(int64(bytes))
	h.budget.used.Add(int64(bytes))
}

// count updates the account with the current size of the core's window. It ends an overdraft when the window has
// drained, or when the lane holds nothing.
func (h *memoryAccount) count(bytes int) {
	if bytes == 0 && h.overdraft.Load() >= overdraftGranted && (h.known > 0 || h.bytes.Load() == 0) {
		h.setOverdraft(noOverdraft)
	}
	if bytes != h.known {
		h.add(bytes - h.known)
		h.known = bytes
	}
}

// free returns how many more bytes the lane may reserve now.
func (h *memoryAccount) free() int {
	limit := h.limit
	if h.budget.used.Load() >= h.budget.total/2 {
		limit = min(limit, h.budget.share())
	}
	held := int(h.bytes.Load())
	if held == 0 {
		return max(limit, 1)
	}
	return limit - held
}

// take reserves memory for as many of the events as fit, and for at least one. It returns their number and total size.
func (h *memoryAccount) take(events [][]byte) (n, bytes int) {
	h.budget.reserveMu.Lock()
	defer h.budget.reserveMu.Unlock()
	for free := h.free(); n < len(events) && (n == 0 || bytes < free); n++ {
		bytes += len(events[n])
	}
	h.add(bytes)
	return n, bytes
}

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
