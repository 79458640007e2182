package grpc

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// entityAllowance is how many bytes of calls an entity can have in flight, whatever the backlog of the others.
const entityAllowance = 16 << 10

// independentCalls admits and cancels the calls of an ExecuteStream one at a time. Such a stream never waits for the
// request budget, because that would delay all calls and cancellations behind the one that does not fit.
type independentCalls struct {
	mu       sync.Mutex
	calls    map[uint64]*ticket // the admitted calls that have no reply yet
	kinds    map[string]kindUsage
	entities map[entityID]int // bytes in flight
}

// kindUsage counts the bytes of a kind's calls in flight.
type kindUsage struct{ total, leading int }

// entityID is the hash of an entity's name. A collision would only make two entities share an allowance.
type entityID uint64

var entitySeed = maphash.MakeSeed()

// entityIDOf identifies the entity of a command. group is empty, or the kinds of the command's transaction, which may
// be waiting for another entity and so must not use up the allowance for single commands.
func entityIDOf(group, kind, key string) entityID {
	return entityID(maphash.Comparable(entitySeed, [3]string{group, kind, key}))
}

// ticket is what a command or a transaction holds until it is answered.
type ticket struct {
	id   uint64
	size int // bytes of the request budget

	// Set before independentCalls.admit.
	kind     string
	entities []entityID

	// Set by independentCalls.admit.
	leads bool
	call  canceler
}

// canceler is a command or a transaction.
type canceler interface{ Cancel() }

func newIndependentCalls() *independentCalls {
	return &independentCalls{calls: map[uint64]*ticket{}, kinds: map[string]kindUsage{}, entities: map[entityID]int{}}
}

// admit reserves size bytes for a call, or fails with busy. A kind may grow only while it uses less than is free, so
// each stalled kind leaves about half of the remaining budget to the others. A call leads if each of its entities is
// idle or stays within entityAllowance. Only other leading calls count against it, and not a slow entity's backlog.
func (ic *independentCalls) admit(budget *gateway.Budget, t *ticket, call canceler, size int) error {
	ic.mu.Lock()
	defer ic.mu.Unlock()
	leads := !slices.ContainsFunc(t.entities, func(id entityID) bool {
		ahead := ic.entities[id]
		return ahead > 0 && ahead+size > entityAllowance
	})
	usage := ic.kinds[t.kind]
	used := usage.total
	if leads {
		used = usage.leading
	}
	if used > 0 && int64(used+size) > budget.Free() {
		const text = "commands for entity kind %.256s have %d bytes in flight, which is their share of " +
			"in_flight_bytes and memory_limit; the command was not executed; retry later"
		return errs.New(errs.Busy, text, t.kind, usage.total).With("limit", "in_flight_bytes")
	}
	if err := budget.Acquire(size); err != nil {
		return err
	}
	t.size, t.leads, t.call = size, leads, call
	ic.count(t, size)
	ic.calls[t.id] = t
	return nil
}

// remove unregisters an admitted call. Its budget is released when its reply has been sent.
func (ic *independentCalls) remove(t *ticket) {
	ic.mu.Lock()
	defer ic.mu.Unlock()
	delete(ic.calls, t.id)
	ic.count(t, -t.size)
}

// count adds bytes to the usage of a call's kind and entities.
func (ic *independentCalls) count(t *ticket, bytes int) {
	usage := ic.kinds[t.kind]
	usage.total += bytes
	if t.leads {
		usage.leading += bytes
	}
	setOrDelete(ic.kinds, t.kind, usage)
	for _, id := range t.entities {
		setOrDelete(ic.entities, id, ic.entities[id]+bytes)
	}
}

// setOrDelete stores a value, or deletes its key if the value is zero.
func setOrDelete[K, V comparable](m map[K]V, key K, value V) {
	var zero V
	if value == zero {
		delete(m, key)
	} else {
		m[key] = value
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
