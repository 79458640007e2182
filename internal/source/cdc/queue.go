package cdc

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// maxQueuedBytes limits the size of the queue. Beyond it, the connector stops reading and the backlog stays on the
// server.
const maxQueuedBytes = 4 << 20

// Queue passes batches from the goroutine that reads the replication stream to the one that writes to the log.
type Queue struct {
	mu          sync.Mutex
	waiting     []queued
	bytes       int
	number      uint64
	unconfirmed []batchPosition // positions of the unconfirmed batches
	confirmed   uint64          // number of the latest confirmed batch
	progressAt  time.Time       // time of the last take or confirmation, or when the backlog began
	err         error
	waiters     []waiter
	definitions *Definitions // nil if the source writes none

	added, taken chan struct{} // signaled when a batch is added or taken
}

// waiter is a caller that is waiting for a batch to be committed.
type waiter struct {
	number uint64
	done   chan struct{}
}

type queued struct {
	source.Batch
	bytes int
}

type batchPosition struct {
	number uint64
	upTo   uint64
}

// NewQueue returns an empty Queue.
func NewQueue() *Queue {
	return &Queue{added: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
}

// SetDefinitions makes Put write the definitions of the tables in its batches. It must be called before the first Put.
func (q *Queue) SetDefinitions(d *Definitions) { q.definitions = d }

// Put numbers a batch and adds it to the queue, blocking while the queue is full. upTo is the upstream position that
// may be confirmed once the batch is committed, or 0.
//
// b.Tables holds shapes; see Events.Shape. Put replaces them with the definitions that these shapes and those of the
// events require. It returns a *source.StopError if a table cannot be defined.
func (q *Queue) Put(ctx context.Context, b source.Batch, upTo uint64) (uint64, error) {
	size := eventBytes
	for i := range b.Events {
		size += SizeOf(&b.Events[i])
	}
	for {
		q.mu.Lock()
		if len(q.waiting) == 0 || q.bytes+size <= maxQueuedBytes {
			Signal(q.taken) // wake any other blocked producer
			break
		}
		q.mu.Unlock()
		select {
		case <-q.taken:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	defer q.mu.Unlock()
	if q.definitions == nil {
		b.Tables = nil
		return q.add(b, size, upTo), nil
	}
	before, definitionsSize, err := q.definitions.attach(&b, size)
	if err != nil {
		return 0, err
	}
	for i := range before {
		q.add(before[i].Batch, before[i].bytes, 0)
	}
	return q.add(b, size+definitionsSize, upTo), nil
}

// add appends a batch and returns its number. The caller holds mu.
func (q *Queue) add(b source.Batch, size int, upTo uint64) uint64 {
	if len(q.unconfirmed) == 0 {
		q.progressAt = time.Now()
	}
	q.number++
	b.Number = q.number
	q.waiting = append(q.waiting, queued{b, size})
	q.bytes += size
	q.unconfirmed = append(q.unconfirmed, batchPosition{q.number, upTo})
	Signal(q.added)
	return q.number
}

// End makes Take return err once the queue is empty.
func (q *Queue) End(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.err = err
	Signal(q.added)
}

// Take blocks until a batch is available and returns it.
func (q *Queue) Take(ctx context.Context) (source.Batch, error) {
	for {
		if b, ok, err := q.first(); ok || err != nil {
			return b, err
		}
		select {
		case <-q.added:
		case <-ctx.Done():
			return source.Batch{}, ctx.Err()
		}
	}
}

func (q *Queue) first() (source.Batch, bool, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return source.Batch{}, false, q.err
	}
	q.progressAt = time.Now()
	b := q.waiting[0]
	q.waiting[0] = queued{}
	q.waiting = q.waiting[1:]
	q.bytes -= b.bytes
	Signal(q.taken)
	return b.Batch, true, nil
}

// Confirm records that all batches up to number are committed. It returns the upstream position that they cover, or 0
// if none of them has one.
func (q *Queue) Confirm(number uint64) (upTo uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.progressAt = time.Now()
	for len(q.unconfirmed) > 0 && q.unconfirmed[0].number <= number {
		upTo = max(upTo, q.unconfirmed[0].upTo)
		q.unconfirmed = q.unconfirmed[1:]
	}
	q.confirmed = max(q.confirmed, number)
	q.waiters = slices.DeleteFunc(q.waiters, func(a waiter) bool {
		if a.number > q.confirmed {
			return false
		}
		close(a.done)
		return true
	})
	return upTo
}

// Stuck reports whether there are unconfirmed batches and no progress has been made for the given duration.
func (q *Queue) Stuck(after time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.unconfirmed) > 0 && time.Since(q.progressAt) > after
}

// PutAndWait adds a batch and waits until it is committed.
func (q *Queue) PutAndWait(ctx context.Context, b source.Batch) error {
	number, err := q.Put(ctx, b, 0)
	if err != nil {
		return err
	}
	select {
	case <-q.committed(number):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// committed returns a channel that is closed when the given batch is committed.
func (q *Queue) committed(number uint64) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	done := make(chan struct{})
	if q.confirmed >= number {
		close(done)
	} else {
		q.waiters = append(q.waiters, waiter{number, done})
	}
	return done
}

// Newest returns the number of the latest batch, and the error passed to End, if any.
func (q *Queue) Newest() (number uint64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.number, q.err
}

// awaitInterval is how often Await tests its condition.
const awaitInterval = 50 * time.Millisecond

// Await waits until a condition holds or the queue has ended, and returns the result of Newest.
func (q *Queue) Await(ctx context.Context, condition func() bool) (number uint64, err error) {
	err = Poll(ctx, awaitInterval, func() (done bool, err error) {
		done = condition()
		number, err = q.Newest() // after the condition, so that it covers every earlier batch
		return done, err
	})
	return number, err
}
