package http

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
)

// reservation is the part of a budget that one request holds.
type room struct {
	budget *gateway.Budget // nil means no limit
	taken  int
}

// reserve grows the reservation to cover a body of size bytes. It waits up to timeout for other requests to release
// budget.
func (r *room) reserve(ctx context.Context, size int, patience time.Duration) error {
	more := size + requestOverhead - r.taken
	if r.budget == nil || more <= 0 {
		return nil
	}
	err := r.budget.WaitUntil(ctx, more, time.Now().Add(patience))
	if err == nil {
		r.taken += more
	}
	return err
}

func (r *room) free() {
	if r.taken > 0 {
		r.budget.Give(r.taken)
		r.taken = 0
	}
}

const (
	// smallResponseBytes is the size up to which a response is not counted, because it usually fits in the connection's
	// buffers.
	smallAnswer = 64 * limits.KiB
	// responseStep is the increment by which a response's reservation grows.
	answerStep = 512 * limits.KiB
)

// responseReservation returns an empty reservation for one response. Hold it until the client has read the response.
func (d *Door) answerRoom() room {
	if d.o.Memory == nil {
		return room{}
	}
	return room{budget: d.o.Memory.Answers}
}

// tryGrow reports whether a response of size bytes may keep growing, and extends the reservation if necessary.
func (r *room) holds(size int) bool {
	if r.budget == nil || size < r.taken {
		return true
	}
	if r.budget.Take(answerStep) != nil {
		return false
	}
	r.taken += answerStep
	return true
}

// shrink releases the budget that a response of size bytes does not need.
func (r *room) shrink(size int) {
	if size <= smallAnswer {
		size = 0
	}
	if r.taken > size {
		r.budget.Give(r.taken - size)
		r.taken = size
	}
}
