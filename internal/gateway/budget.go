package gateway

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Budget limits bytes in flight: requests received but not yet answered, or responses not yet sent. Each connection has
// its own Budget, nested in one that all connections of the node share.
type Budget struct {
	// Acquired, if set on a shared budget, is called when it admits or refuses an Acquire. It must not block.
	Acquired func(err error)

	setting string // name of the setting that controls the limit
	limit   int64
	shared  *Budget // parent budget shared by all connections; nil if there is none

	mu    sync.Mutex
	used  int64         // bytes reserved
	freed chan struct{} // created by a waiter; closed and cleared when bytes are released
}

// Memory holds the budgets shared by all connections of a node: Requests for requests, and Responses for responses.
// They are separate so that clients that stop reading cannot block other clients' writes.
type Memory struct {
	Requests, Responses *Budget
}

// Approximate bytes of memory per byte in flight. A commit exists four times: as received, in its storage encoding, in
// the log's buffers and as garbage. A response exists twice: as read and as sent.
const (
	requestCost  = 4
	responseCost = 2
)

// NewMemory returns request and response budgets that together use limit bytes of memory. Each is raised if necessary
// to fit two commits of the maximum size.
func NewMemory(limit int64, l *limits.Limits) *Memory {
	minBytes := 2 * int64(l.CommitBytes)
	return &Memory{
		Requests:  newSharedBudget(max(limit/2/requestCost, minBytes)),
		Responses: newSharedBudget(max(limit/2/responseCost, minBytes)),
	}
}

// newSharedBudget returns a node-wide budget of limit bytes.
func newSharedBudget(limit int64) *Budget { return &Budget{setting: "memory_limit", limit: limit} }

// NewBudget returns an empty request budget for one connection, nested in m unless m is nil.
func NewBudget(l *limits.Limits, m *Memory) *Budget {
	b := &Budget{setting: "in_flight_bytes", limit: l.InFlightBytes}
	if m != nil {
		b.shared = m.Requests
	}
	return b
}

// maxConcurrentStates is how many commands per connection may wait for a maximum-size state at once. It is enough to
// fill a shard's batches.
const maxConcurrentStates = 64

// NewReplies returns an empty budget for the replies that a connection has not yet read.
func NewReplies(l *limits.Limits) *Budget {
	return &Budget{setting: "in_flight_bytes", limit: max(l.InFlightBytes, maxConcurrentStates*int64(l.StateBytes))}
}

// Acquire reserves n bytes without blocking, or returns a Busy error. A request larger than the whole budget is
// admitted if nothing else is in flight.
func (b *Budget) Acquire(n int) error {
	full, _ := b.reserve(int64(n))
	var err error
	if full != nil {
		err = full.busyError()
	}
	if shared := cmp.Or(b.shared, b); shared.Acquired != nil && (full == nil || full == shared) {
		shared.Acquired(err)
	}
	return err
}

// busyError returns the Busy error that reports this budget as exhausted.
func (b *Budget) busyError() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.setting == "memory_limit" {
		return errs.New(errs.Busy, "in-flight requests use %d MiB, the maximum that this node's memory_limit allows; retry shortly", b.used>>20).With("limit", b.setting)
	}
	return errs.New(errs.Busy, "connection has %d bytes in flight (in_flight_bytes is %d); wait for responses before sending more", b.used, b.limit).
		With("limit", b.setting)
}

// Wait blocks until it has reserved n bytes or ctx ends.
func (b *Budget) Wait(ctx context.Context, n int) error {
	for {
		full, freed := b.reserve(int64(n))
		if full == nil {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// WaitUntil reserves n bytes, or returns a Busy error if they are not available by the deadline.
func (b *Budget) WaitUntil(ctx context.Context, n int, deadline time.Time) error {
	waiting, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if err := b.Wait(waiting, n); err == nil || ctx.Err() != nil {
		return err
	}
	return b.Acquire(n)
}

// Add accounts for n bytes that are already allocated, even if that exceeds the limit. Later reservations wait until
// there is room again.
func (b *Budget) Add(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += int64(n)
	if b.shared != nil {
		b.shared.Add(n)
	}
}

// reserve reserves n bytes. On failure it returns the exhausted budget and a channel that is closed when that budget
// next releases bytes.
func (b *Budget) reserve(n int64) (full *Budget, freed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used > 0 && b.used+n > b.limit {
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		return b, b.freed
	}
	if b.shared != nil {
		if full, freed := b.shared.reserve(n); full != nil {
			return full, freed
		}
	}
	b.used += n
	return nil, nil
}

// Release returns n bytes to the budget.
func (b *Budget) Release(n int) {
	b.mu.Lock()
	b.used -= int64(n)
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
	b.mu.Unlock()
	if b.shared != nil {
		b.shared.Release(n)
	}
}

// Free returns the number of bytes that can be reserved now.
func (b *Budget) Free() int64 {
	free := b.limit - b.Used()
	if b.shared != nil {
		return min(free, b.shared.Free())
	}
	return free
}

// Used returns the number of bytes in flight.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}
