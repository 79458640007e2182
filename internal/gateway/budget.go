package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
)

// Budget bounds bytes in flight: received and not yet answered, or answered and not yet sent. Each connection has one, within
// the one that all connections of a node share.
type Budget struct {
	setting string // that sets the limit
	limit   int64
	shared  *Budget // what all connections take theirs from; nil: nothing beyond this one

	mu    sync.Mutex
	used  int64
	freed chan struct{} // closed and replaced when something was given back while someone waited
}

// Memory is what all connections of a node together may have in flight. Answers are counted apart, so that clients that do not
// take theirs cannot keep others from writing.
type Memory struct {
	Requests, Answers *Budget
}

// A byte of a commit takes about four while it is on its way: as it came, as it is stored, in the log's buffers, and as garbage.
// One of an answer takes two: as it was read, and as it is sent.
const (
	requestCost = 4
	answerCost  = 2
)

// NewMemory returns budgets for requests and answers that take limit bytes of memory together, or as much as the largest need.
func NewMemory(limit int64, l *limits.Limits) *Memory {
	least := 2 * int64(l.CommitBytes)
	return &Memory{
		Requests: newSharedBudget(max(limit/2/requestCost, least)),
		Answers:  newSharedBudget(max(limit/2/answerCost, least)),
	}
}

func newSharedBudget(limit int64) *Budget { return &Budget{setting: "memory_limit", limit: limit} }

// NewBudget returns an empty budget of the limit on bytes in flight per connection, within m; nil: within nothing.
func NewBudget(l *limits.Limits, m *Memory) *Budget {
	b := &Budget{setting: "in_flight_bytes", limit: l.InFlightBytes}
	if m != nil {
		b.shared = m.Requests
	}
	return b
}

// statesAtOnce is how many commands of a connection may wait for a whole state at once: enough to fill a shard's batches.
const statesAtOnce = 64

// NewReplies returns an empty budget of the replies that a connection has not taken yet.
func NewReplies(l *limits.Limits) *Budget {
	return &Budget{setting: "in_flight_bytes", limit: max(l.InFlightBytes, statesAtOnce*int64(l.StateBytes))}
}

// Take takes n bytes at once, or answers busy. What is larger than the whole budget passes when nothing else is in flight.
func (b *Budget) Take(n int) error {
	full, _ := b.take(int64(n))
	if full == nil {
		return nil
	}
	return full.busy()
}

func (b *Budget) busy() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.setting == "memory_limit" {
		return errs.New(errs.Busy, "in-flight requests use %d MiB, the maximum that this node's memory_limit allows; retry shortly", b.used>>20).With("limit", b.setting)
	}
	return errs.New(errs.Busy, "connection has %d bytes in flight (in_flight_bytes is %d); wait for responses before sending more", b.used, b.limit).
		With("limit", b.setting)
}

// Wait takes n bytes when they are to be had, or ends with ctx.
func (b *Budget) Wait(ctx context.Context, n int) error {
	for {
		full, freed := b.take(int64(n))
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

// WaitUntil takes n bytes, or answers busy when they are not to be had before the deadline.
func (b *Budget) WaitUntil(ctx context.Context, n int, deadline time.Time) error {
	waiting, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if err := b.Wait(waiting, n); err == nil || ctx.Err() != nil {
		return err
	}
	return b.Take(n)
}

// Add takes n bytes that are there already. Whoever takes next waits until there is room again.
func (b *Budget) Add(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += int64(n)
	if b.shared != nil {
		b.shared.Add(n)
	}
}

// take takes n bytes, or returns the budget that is full, and what is closed when some of it is given back.
func (b *Budget) take(n int64) (full *Budget, freed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used > 0 && b.used+n > b.limit {
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		return b, b.freed
	}
	if b.shared != nil {
		if full, freed := b.shared.take(n); full != nil {
			return full, freed
		}
	}
	b.used += n
	return nil, nil
}

// Give returns n bytes.
func (b *Budget) Give(n int) {
	b.mu.Lock()
	b.used -= int64(n)
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
	b.mu.Unlock()
	if b.shared != nil {
		b.shared.Give(n)
	}
}

// Used returns how many bytes are in flight.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}
