package http

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
)

// reservation is the number of bytes that one request or response has reserved from a memory budget.
type reservation struct {
	budget *gateway.Budget // nil means no limit
	bytes  int
}

// reserve grows the reservation to cover a body of size bytes. It waits up to timeout for other requests to release
// budget.
func (r *reservation) reserve(ctx context.Context, size int, timeout time.Duration) error {
	more := size + requestOverhead - r.bytes
	if r.budget == nil || more <= 0 {
		return nil
	}
	err := r.budget.WaitUntil(ctx, more, time.Now().Add(timeout))
	if err == nil {
		r.bytes += more
	}
	return err
}

// free releases the whole reservation.
func (r *reservation) free() {
	if r.bytes > 0 {
		r.budget.Release(r.bytes)
		r.bytes = 0
	}
}

const (
	// smallResponseBytes is the size up to which a response is not counted, because it usually fits in the connection's
	// buffers.
	smallResponseBytes = 64 * limits.KiB
	// responseStep is the increment by which a response's reservation grows.
	responseStep = 512 * limits.KiB
)

// responseReservation returns an empty reservation for one response. Hold it until the client has read the response.
func (srv *Server) responseReservation() reservation {
	if srv.opts.Memory == nil {
		return reservation{}
	}
	return reservation{budget: srv.opts.Memory.Responses}
}

// tryGrow reports whether a response of size bytes may keep growing, and extends the reservation if necessary.
func (r *reservation) tryGrow(size int) bool {
	if r.budget == nil || size < r.bytes {
		return true
	}
	if r.budget.Acquire(responseStep) != nil {
		return false
	}
	r.bytes += responseStep
	return true
}

// shrink releases the budget that a response of size bytes does not need.
func (r *reservation) shrink(size int) {
	if size <= smallResponseBytes {
		size = 0
	}
	if r.bytes > size {
		r.budget.Release(r.bytes - size)
		r.bytes = size
	}
}
