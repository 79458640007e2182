// Package entity is the entity runtime. It sends commands to handlers and commits their decisions to the log.
//
// The gateway routes each command to a node and calls [Dispatcher.Execute]. The packages under handler connect handler
// processes. This package does not know how handlers are reached, how the log is stored, how nodes communicate, or
// what commands mean.
//
// # Terms
//
//   - An entity is a keyed object whose state is derived from its event stream. Its kind is its type, such as
//     "account", and also the name of its topic. A revision is the number of an event in the stream, starting at 1.
//   - A handler is a process that runs the application's code. It folds events, which means applying them in order to
//     compute a state, and it decides commands. A decision accepts a command (usually with new events), rejects it,
//     fails it or asks for a later retry. A service is a named application, and a build is one version of its code.
//   - A call is a caller's request: a command, or a state query, which has an empty command name.
//   - An attachment is one connected handler. It begins with a [Hello], which declares the handler's kinds. A binding
//     pairs an attachment with one of those kinds. A draining handler gets no new work.
//   - A profile is what a build declares for a kind, and a fleet is the kind's processes on all nodes.
//   - A task is one request to a handler about one entity: events to fold, then commands to decide. The handler answers
//     with a result. A frame is a batch of tasks and notices for one handler.
//   - Credit is flow control: the number of further commands that a handler has agreed to receive. A concurrency slot
//     is one of the tasks or loads that a kind may have in flight.
//   - A session is the copy of an entity's state that a handler keeps in memory between tasks, identified by a number.
//     A hot task uses the session as it is, a warm task first adds events to it, and a cold task starts a new one. A
//     stateless handler keeps no sessions, so the runtime caches the state for it.
//   - A snapshot is a state that is stored in the log with an event. A load reads a snapshot and the events after it. A
//     multipart load reads and sends a long history one part at a time. A tombstone is the event that deletes an
//     entity.
//   - A write is the commit of one decision. Writes are pipelined: an entity's next commands are decided before its
//     earlier writes are stored. If one fails, the entity is broken until it has requeued the commands that followed.
//   - A confirmation is a linearizable read of an entity's newest revision. It proves that a response that writes
//     nothing, such as a rejection, was based on the current state.
//   - A duplicate is a retry of a command with the same ID. It gets the outcome of the original.
//   - A fold, as a noun, is a job that has a handler compute the state at one revision, either for a caller (a
//     past-state read) or to verify a stored snapshot (a check). The early snapshot is one near the start of a
//     stream, which a check can recompute cheaply from the first event.
//   - A [Transaction] is a list of commands that are stored in one commit. Its coordinator reserves each of its
//     entities, the participants, and the owner of an entity decides its part.
//   - A fault is an invalid result or a failure of a handler.
//   - A suspect is a command that may have crashed a handler. It is retried in a task of its own, called its trial. If
//     two crashes have no other explanation, it is quarantined: rejected for some time without being sent.
//
// # Guarantees
//
//   - Commands for one entity are decided sequentially, in order of arrival unless they need different builds.
//     Different entities run in parallel.
//   - A strict command is never sent to a build that would drop one of its fields.
//   - Every response is consistent with the log. An accepted command is answered once its commit is stored. A
//     rejection, a reply without events or a state is returned once the state that it was based on is stored and
//     known to have been current.
//   - A command ID takes effect at most once, even if handlers, this node or the caller restart. The log enforces
//     this, not in-memory state.
//   - A misbehaving handler (one that hangs, panics, answers twice or for the wrong task, or returns undeclared
//     events) can at worst fail the commands that it was sent.
//   - Queued commands per kind and per entity, entities in flight, and the memory of idle entities are bounded. At a
//     limit, commands fail immediately with busy, or the least recently used entity is evicted.
//
// # Structure
//
// [Core] contains all scheduling logic. It runs on one goroutine and receives the time, log outcomes and handler
// results as arguments, so tests can drive it deterministically from a seed. It consists of components that each own a
// part of the state (core.go). [Dispatcher] runs the goroutine and performs the I/O for one Core.
//
// To follow a command, read executor.execute and executor.advance (executor.go), then load.go, task.go, result.go,
// commitbuilder.go and respond.go. DESIGN.md describes an entity's lifecycle, and why a task can be sent before the
// previous decision is stored.
//
// # Files
//
//   - API: call.go, config.go, listener.go (metrics), stats.go, dispatcher.go, attached.go (calls from a handler).
//   - Handlers: handlerconfig.go (the configuration that a handler declares), handlerpool.go, attachment.go,
//     capabilities.go, placement.go (choosing a handler for an entity), timeout.go (unresponsive handlers).
//   - Routing: profile.go, requirements.go, fleet.go, directory.go, report.go (between nodes), unfit.go.
//   - Commands: executor.go, load.go, longhistory.go, task.go, result.go, commitbuilder.go, submitter.go (passing
//     commits to the log), respond.go (answering callers), recovery.go (after a failed commit), rejection.go,
//     tombstone.go.
//   - Transactions: transaction.go, coordinator.go, participant.go (building the commit), reservation.go (the owner).
//   - Past states: foldrunner.go, foldcache.go, snapshotcheck.go.
//   - Failing handlers: faultreporter.go, breaker.go, crashtracker.go, quarantine.go, sharedquarantine.go.
//   - Compatibility of a handler with stored events: eventversions.go, compaction.go, migrate.go, json.go.
package entity
