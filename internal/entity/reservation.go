package entity

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// This file has the owner's side of a transaction; see "Transactions" in DESIGN.md.

// Lease is how long a transaction keeps other commands from an entity that has decided, while it waits for the other
// entities or for its commit.
const Lease = time.Second

const (
	// reasonRetry is the error detail "reason" that makes a coordinator start another attempt, after the delay in the
	// detail retryAfterDetail.
	reasonRetry      = "retry_transaction"
	retryAfterDetail = "retry_after"
)

// errRetry returns the error for a command of a transaction that must be decided again at once.
func errRetry() error {
	return errs.New(errs.Unavailable, "the command must be decided again; nothing was written; retry").With("reason", reasonRetry).With(retryAfterDetail, "0s")
}

// reservation is one attempt's claim on an entity. It blocks the entity's queue for as long as it is the entity's
// holder. Its commands stay in the decided queue, each with a pending write, until it is resolved.
type reservation struct {
	id        ReservationID
	entity    *entity
	pending   *command // the command that is not decided yet, if any
	writes    []*write
	hasEvents bool
	resolved  bool
	expires   time.Time
}

// mayStart reports whether the first queued command can be decided now, given that it is part of a transaction or the
// entity is reserved. A transaction waits until earlier commands are answered. The exception is the first attempt of
// this node's transaction that follows others, because their commits are already ahead of it on the way to the log.
func (e *entity) mayStart() bool {
	if e.holder != nil {
		return e.holder.pending == e.queue.first
	}
	last, part := e.decided.last, e.queue.first.call.Part
	return last == nil || last.call.Part != nil && part.participant != nil && !part.Retry
}

// reserve makes the transaction of the first queued command the entity's holder.
func (x *executor) reserve(e *entity) {
	cmd := e.queue.first
	r := &reservation{id: cmd.call.Part.Reservation, entity: e, pending: cmd, expires: x.now.Add(Lease)}
	e.holder, e.followsTransaction = r, true
	if e.overtakes++; !cmd.call.Part.Holds {
		e.overtakes = 0
	}
	x.holders = append(x.holders, r)
	if p := cmd.call.Part.participant; p != nil {
		p.reservation, p.speculative = r, e.pendingWrites > 0
		x.out.progress = append(x.out.progress, progress{call: cmd.call, reserved: true})
	}
}

// holderOf returns the reservation with an ID if it blocks the entity, and nil otherwise.
func (x *executor) holderOf(kind, key string, id ReservationID) *reservation {
	if k := x.entities.kinds[kind]; k != nil {
		if e := k.entities[key]; e != nil && e.holder != nil && e.holder.id == id {
			return e.holder
		}
	}
	return nil
}

// continueReservation puts a further command of an entity's holder at the front of its queue.
func (x *executor) continueReservation(call *Call) {
	r := x.holderOf(call.Kind, call.Key, call.Part.Reservation)
	if r == nil || r.pending != nil {
		x.out.complete(call, errRetry())
		return
	}
	e := r.entity
	r.pending = &command{call: call, entity: e}
	if slices.ContainsFunc(r.writes, func(w *write) bool { return w.append[0].State != nil }) {
		e.snapshotAt = 0 // the commit stores only the last decision's snapshot, so one is due again
	}
	x.commands.add(r.pending)
	e.queue.pushFront(&commandQueue{r.pending, r.pending})
	x.advance(e)
}

// reloadReserved handles a further command of a holder whose session has been lost. Events that only the transaction
// has cannot be loaded, so it must then start over.
func (x *executor) reloadReserved(e *entity, b *binding) {
	switch {
	case e.holder.hasEvents:
		x.resolve(e.holder, false, position.Position{})
	case e.lastWrite == nil:
		x.load(e, b)
	}
}

// offerDecision answers the holder's pending command once it is decided. A decision without events becomes a guard.
func (x *executor) offerDecision(e *entity) {
	r, cmd := e.holder, e.holder.pending
	if cmd == nil || cmd.phase != phaseDecided {
		return
	}
	if cmd.write == nil {
		cmd.write = e.newWrite(cmd)
		cmd.write.commit.Guards = cmd.write.append[:]
		e.pendingWrites++
	}
	r.pending, r.writes, r.hasEvents, r.expires = nil, append(r.writes, cmd.write), r.hasEvents || cmd.events > 0, x.now.Add(Lease)
	if cmd.responded {
		return
	}
	if !cmd.confirmed {
		cmd.call.Part.Commit = &cmd.write.commit
	}
	cmd.responded, cmd.call.Outcome = true, Outcome{Reply: cmd.reply, Revision: cmd.revision, Events: cmd.events}
	x.out.complete(cmd.call, cmd.err)
}

// maxOvertakes limits how many transactions with other reservations go ahead in a row of those without.
const maxOvertakes = 8

// unblock ends a reservation's hold on its entity's queue. The single commands that have waited go ahead of the other
// transactions, so they never wait for more than one. Transactions that block other entities go next, since each entity
// in a chain of waiting ones would otherwise multiply the wait by the length of its queue.
func (r *reservation) unblock() {
	e := r.entity
	if e.holder != r {
		return
	}
	var singles, blocking, parts commandQueue
	for cmd := e.queue.pop(); cmd != nil; cmd = e.queue.pop() {
		switch part := cmd.call.Part; {
		case part == nil:
			singles.push(cmd)
		case part.Holds && e.overtakes < maxOvertakes:
			blocking.push(cmd)
		default:
			parts.push(cmd)
		}
	}
	parts.pushFront(&blocking)
	parts.pushFront(&singles)
	e.holder, e.queue = nil, parts
}

// submitted lets the entity's next commands build on a reservation whose commit has been requested.
func (x *executor) submitted(r *reservation) {
	if !r.resolved {
		r.unblock()
		x.advance(r.entity)
	}
}

// release resolves the reservation that a coordinator on another node names, unless it has ended.
func (x *executor) release(m *Release) {
	if r := x.holderOf(m.Kind, m.Key, m.Reservation); r != nil {
		at, _ := position.Parse(m.Position) // zero if the entity has no new events
		x.resolve(r, m.Keep, at)
	}
}

// resolve ends a reservation. Unless keep is set, the state that its decisions produced is discarded. at is the
// position of its last event, if that is stored.
func (x *executor) resolve(r *reservation, keep bool, at position.Position) {
	if r.resolved {
		return
	}
	e := r.entity
	deciding := r.pending != nil && r.pending.phase == phaseInTask
	x.endReservation(r)
	if keep {
		r.markStored(at)
	}
	if at.Offset > e.durable.Offset {
		e.durable = at
	}
	if !e.broken && (deciding || !keep && len(r.writes) > 0) {
		x.invalidate(e)
	} else {
		x.respond(e)
	}
	x.advance(e)
}

// endReservation marks a reservation and its writes as resolved, and fails its pending command.
func (x *executor) endReservation(r *reservation) {
	e := r.entity
	r.resolved = true
	r.unblock()
	for _, w := range r.writes {
		e.resolveWrite(w)
	}
	if cmd := r.pending; cmd != nil && !cmd.responded {
		cmd.responded = true
		x.out.complete(cmd.call, errRetry())
	}
}

// expireLeases resolves the holders whose lease has expired. A lease does not run while the entity's own handler is
// deciding. The coordinator is not notified: its commit can still succeed if the entity does not change.
func (x *executor) expireLeases() {
	x.holders = slices.DeleteFunc(x.holders, func(r *reservation) bool { return r.entity.holder != r })
	for _, r := range x.holders { // resolve may append to the list
		switch {
		case r.pending != nil && !r.pending.responded:
			r.expires = x.now.Add(Lease)
		case !x.now.Before(r.expires):
			x.resolve(r, !r.hasEvents, position.Position{})
		}
	}
}
