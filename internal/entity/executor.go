package entity

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// executor runs the lifecycle of each entity: it queues commands, loads the entity, sends tasks, processes their
// results and answers the callers in order. It maintains the queues and the in-flight state in each entity.
type executor struct {
	*env
	out      *output
	faults   *faultReporter
	breakers *circuitBreakers
	entities *entityTable
	commands *commandTable
	commits  *commitBuilder
	crashes  *crashMonitor
	folds    *foldRunner

	delayed []*command     // commands whose handler asked for a later retry
	unfit   []*command     // commands that wait for a build that fits them, oldest first
	holders []*reservation // includes all reservations that block an entity
}

// execute adds a call to its entity's queue and advances the entity. It fails the call if a queue is full, and joins it
// to an unfinished command with the same ID.
func (x *executor) execute(call *Call) {
	if call.Part != nil && call.Part.Continues {
		x.continueReservation(call)
		return
	}
	k := x.entities.kind(call.Kind)
	if err := k.admit(call); err != nil {
		x.out.complete(call, err)
		x.entities.removeKindIfUnused(k)
		return
	}
	e := k.entities[call.Key]
	if e == nil {
		e = x.entities.newEntity(k, call.Key)
	}
	if e.numCommands >= k.entityQueueLimit() {
		x.out.complete(call, errs.New(errs.Busy, "%d commands are queued for entity %s/%s; the command was not executed; retry later", e.numCommands, k.name, e.key).With("limit", "entity_queue"))
		return
	}
	cmd := &command{call: call, entity: e, unreadable: call.Unreadable}
	if call.Crashes > 0 {
		x.crashes.raise(requestID{e.crashSubject(), cmd.contentDigest()}, call.Crashes, k.fleet.builds(), x.now)
	}
	if call.ID != "" && call.Command != "" && call.Part == nil {
		cmd.digest = event.RequestDigest(call.Command, &call.Payload)
		id := idKey{e, call.ID}
		if first := x.commands.byID[id]; first != nil {
			x.commands.join(first, cmd)
			return
		}
		x.commands.byID[id] = cmd
	}
	x.commands.add(cmd)
	if part := call.Part; part != nil && part.Holds && part.Retry && e.holder == nil {
		e.queue.pushFront(&commandQueue{cmd, cmd}) // its other leases may have expired in this queue before
	} else {
		e.queue.push(cmd)
	}
	x.advance(e)
}

// advance starts the next step for an entity's queued commands: it chooses a handler, and then loads the entity or
// sends a task. If the entity must wait for a handler or for capacity, it joins the matching waiting list. It is safe
// to call at any time, and does nothing while a step is in flight.
func (x *executor) advance(e *entity) {
	if e.broken {
		x.recoverEntity(e)
		return
	}
	if e.task != nil || e.loading != nil || e.verifying || e.awaitsCapacity || e.awaitsHandler || e.awaitsTrial {
		return
	}
	if !x.commands.pruneQueue(e) {
		x.entities.markIdle(e)
		return
	}
	inTransaction := e.holder != nil || e.queue.first.call.Part != nil
	if inTransaction && !e.mayStart() {
		return
	}
	x.dropIfMigrationsChanged(e)
	x.dropIfTypesChanged(e)
	b := x.place(e)
	if b == nil {
		return
	}
	if err := x.breakers.check(e, b); err != nil {
		x.failQueued(e, err)
		return
	}
	if !x.admitSuspect(e, b) {
		return
	}
	if inTransaction && e.holder == nil {
		x.reserve(e)
	}
	if !b.hasCapacity() {
		e.awaitsCapacity = true
		b.waiting = append(b.waiting, e)
		return
	}
	switch {
	case e.hasStaleSession() && e.decided.first == nil:
		x.load(e, b)
	case e.hasStaleSession():
	case e.session != 0:
		x.sendTask(e, b, &Task{Kind: e.kind.name, Key: e.key, Session: e.session, Revision: e.revision, Base: Hot})
	case e.cachedState != nil:
		x.sendTask(e, b, coldTask(e, x.newID(), &event.LoadResult{Base: e.revision, Snapshot: e.cachedState}))
	case e.decided.first == nil:
		x.load(e, b)
	case e.holder != nil && len(e.holder.writes) > 0:
		x.reloadReserved(e, b)
	}
	// Otherwise, wait until the decided commands are stored, because a load sees only stored events.
}

// failQueued fails all commands in an entity's queue with err. Commands that are in a task or already decided are not
// affected.
func (x *executor) failQueued(e *entity, err error) {
	for cmd := e.queue.pop(); cmd != nil; cmd = e.queue.pop() {
		x.commands.end(cmd, Outcome{}, err)
	}
	x.entities.markIdle(e)
}

// requeueDelayed returns commands to their entities' queues once the retry delay that the handler requested has
// elapsed.
func (x *executor) requeueDelayed() {
	kept := x.delayed[:0]
	for _, cmd := range x.delayed {
		if x.now.Before(cmd.due) && !cmd.responded {
			kept = append(kept, cmd)
			continue
		}
		cmd.phase = phaseQueued
		cmd.entity.queue.push(cmd)
		x.advance(cmd.entity)
	}
	clear(x.delayed[len(kept):])
	x.delayed = kept
}

// expire answers the commands that have passed their deadline or waited too long for a handler. A task or write in
// flight for them continues.
func (x *executor) expire() {
	stuck := map[*kind]bool{}
	for cmd, next := x.commands.pending.first, (*command)(nil); cmd != nil; cmd = next {
		next = cmd.nextPending
		x.commands.expireDuplicates(cmd)
		if cmd.responded {
			continue
		}
		err := cmd.expiryError(x.now)
		if err == nil {
			continue
		}
		cmd.responded = true
		x.out.complete(cmd.call, err)
		if cmd.phase == phaseQueued && cmd.entity.awaitsHandler {
			stuck[cmd.entity.kind] = true
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(stuck), compareKinds) {
		x.pruneWaiting(k)
	}
}

// pruneWaiting drops expired commands from the entities of a kind that are waiting for a handler. An entity with no
// commands left stops waiting.
func (x *executor) pruneWaiting(k *kind) {
	waiting := k.waiting
	k.waiting = nil
	for _, e := range waiting {
		var left commandQueue
		for cmd := e.queue.pop(); cmd != nil; cmd = e.queue.pop() {
			if cmd.responded && len(cmd.duplicates) == 0 {
				x.commands.drop(cmd)
				continue
			}
			left.push(cmd)
		}
		if e.queue = left; left.first != nil {
			k.waiting = append(k.waiting, e)
			continue
		}
		e.awaitsHandler = false
		x.entities.markIdle(e)
	}
}
