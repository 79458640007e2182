package grpc

import (
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// independentCalls admits and cancels the calls of an ExecuteStream one at a time. Such a stream never waits for the
// request budget, because that would delay all calls and cancellations behind the one that does not fit.
type independentCalls struct {
	mu    sync.Mutex
	calls map[uint64]*ticket // the admitted calls that have no reply yet
	used  map[string]int     // their bytes, by kind
}

// ticket is what a command or a transaction holds until it is answered.
type ticket struct {
	id   uint64
	size int // bytes of the request budget

	// Set by independentCalls.admit.
	kind string
	call canceler
}

// canceler is a command or a transaction.
type canceler interface{ Cancel() }

func newIndependentCalls() *independentCalls {
	return &independentCalls{calls: map[uint64]*ticket{}, used: map[string]int{}}
}

// admit reserves size bytes for a call, or fails with busy. A kind may grow only while it uses less than is free, so
// each stalled kind leaves about half of the remaining budget to the others.
func (ic *independentCalls) admit(budget *gateway.Budget, t *ticket, call canceler, kind string, size int) error {
	ic.mu.Lock()
	defer ic.mu.Unlock()
	used := ic.used[kind]
	if used > 0 && int64(used+size) > budget.Free() {
		const text = "commands for entity kind %.256s have %d bytes in flight, which is their share of " +
			"in_flight_bytes and memory_limit; the command was not executed; retry later"
		return errs.New(errs.Busy, text, kind, used).With("limit", "in_flight_bytes")
	}
	if err := budget.Acquire(size); err != nil {
		return err
	}
	*t = ticket{id: t.id, size: size, kind: kind, call: call}
	ic.used[kind] = used + size
	ic.calls[t.id] = t
	return nil
}

// remove unregisters an admitted call. Its budget is released when its reply has been sent.
func (ic *independentCalls) remove(t *ticket) {
	ic.mu.Lock()
	defer ic.mu.Unlock()
	delete(ic.calls, t.id)
	if rest := ic.used[t.kind] - t.size; rest > 0 {
		ic.used[t.kind] = rest
	} else {
		delete(ic.used, t.kind)
	}
}

// cancel cancels a call, unless it has been answered.
func (ic *independentCalls) cancel(id uint64) {
	ic.mu.Lock()
	defer ic.mu.Unlock()
	if t := ic.calls[id]; t != nil {
		t.call.Cancel()
	}
}

func (ic *independentCalls) cancelAll() {
	ic.mu.Lock()
	defer ic.mu.Unlock()
	for _, t := range ic.calls {
		t.call.Cancel()
	}
}

// submitIndependent handles the calls and cancellations of a frame in order, because a call may reuse the ID of a
// cancellation before it.
func (s *callStream) submitIndependent(calls []rawCall, sub submitter) error {
	defer clear(calls) // they alias the frame's buffer
	for len(calls) > 0 {
		n := slices.IndexFunc(calls, isCancellation)
		if n == 0 {
			s.independent.cancel(calls[0].id)
			calls = calls[1:]
			continue
		}
		if n < 0 {
			n = len(calls)
		}
		if !s.accept(n) {
			return gateway.ErrDraining()
		}
		sub.submit(calls[:n], 0)
		calls = calls[n:]
	}
	return nil
}

// isCancellation reports whether c cancels an earlier call. If it also has a request, it is answered with its error.
func isCancellation(c rawCall) bool { return c.cancel && c.request == nil }
