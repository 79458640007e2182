package cdc

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// waitingBytes is how much may wait for the log. What the server sends beyond that waits there.
const waitingBytes = 4 << 20

// Queue holds batches between the goroutine that reads the stream and the one that writes to the log.
type Queue struct {
	mu      sync.Mutex
	waiting []queued
	bytes   int
	number  uint64
	places  []queuedPlace // of what was given and not confirmed
	settled uint64        // the newest that was confirmed
	step    time.Time     // when something was taken or confirmed last, or began to wait
	err     error
	awaited []awaited

	added, taken chan struct{} // each has a signal when something has changed
}

// awaited is a batch that somebody waits for until the log has it.
type awaited struct {
	number uint64
	done   chan struct{}
}

type queued struct {
	source.Batch
	bytes int
}

type queuedPlace struct {
	number uint64
	upTo   uint64
}

// NewQueue makes an empty one.
func NewQueue() *Queue {
	return &Queue{added: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Put numbers a batch and adds it, when there is room.
func (q *Queue) Put(ctx context.Context, b source.Batch, upTo uint64) (uint64, error) {
	size := eventBytes
	for i := range b.Events {
		size += SizeOf(&b.Events[i])
	}
	for {
		q.mu.Lock()
		if len(q.waiting) == 0 || q.bytes+size <= waitingBytes {
			signal(q.taken) // another one may have waited too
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
	if len(q.places) == 0 {
		q.step = time.Now()
	}
	q.number++
	b.Number = q.number
	q.waiting = append(q.waiting, queued{b, size})
	q.bytes += size
	q.places = append(q.places, queuedPlace{q.number, upTo})
	signal(q.added)
	return q.number, nil
}

// End lets take give an error when everything else is taken.
func (q *Queue) End(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.err = err
	signal(q.added)
}

// Take waits for the next batch.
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
	q.step = time.Now()
	b := q.waiting[0]
	q.waiting[0] = queued{}
	q.waiting = q.waiting[1:]
	q.bytes -= b.bytes
	signal(q.taken)
	return b.Batch, true, nil
}

// Confirm gives the place up to which nothing is missing once the log has a batch; 0: it knows of none.
func (q *Queue) Confirm(number uint64) (upTo uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.step = time.Now()
	for len(q.places) > 0 && q.places[0].number <= number {
		upTo = max(upTo, q.places[0].upTo)
		q.places = q.places[1:]
	}
	q.settled = max(q.settled, number)
	q.awaited = slices.DeleteFunc(q.awaited, func(a awaited) bool {
		if a.number > q.settled {
			return false
		}
		close(a.done)
		return true
	})
	return upTo
}

// Stuck reports whether something waits for the log, and nothing has happened with it for so long.
func (q *Queue) Stuck(after time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.places) > 0 && time.Since(q.step) > after
}

// Settle adds a batch and waits until the log has it.
func (q *Queue) Settle(ctx context.Context, b source.Batch) error {
	number, err := q.Put(ctx, b, 0)
	if err != nil {
		return err
	}
	select {
	case <-q.inLog(number):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// inLog is closed when the log has a batch.
func (q *Queue) inLog(number uint64) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	done := make(chan struct{})
	if q.settled >= number {
		close(done)
	} else {
		q.awaited = append(q.awaited, awaited{number, done})
	}
	return done
}

// Newest is the number of the newest batch, or why there will be no more.
func (q *Queue) Newest() (number uint64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.number, q.err
}
