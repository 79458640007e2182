package http

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
)

// room is what a request has taken of its connection's budget.
type room struct {
	budget *gateway.Budget // nil: none
	taken  int
}

// reserve takes what a body of size bytes needs and has not taken yet; it waits for a while until others have been answered.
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
	// smallAnswer is what an answer may have without being counted: it mostly fits into what the connection buffers.
	smallAnswer = 64 * limits.KiB
	// answerStep is by how much the room of an answer grows.
	answerStep = 512 * limits.KiB
)

// answerRoom returns the room of one answer: it has its memory until the client has taken it.
func (d *Door) answerRoom() room {
	if d.o.Memory == nil {
		return room{}
	}
	return room{budget: d.o.Memory.Answers}
}

// holds reports whether an answer of size bytes may go on growing.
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

// shrink gives back what an answer of size bytes does not need.
func (r *room) shrink(size int) {
	if size <= smallAnswer {
		size = 0
	}
	if r.taken > size {
		r.budget.Give(r.taken - size)
		r.taken = size
	}
}
