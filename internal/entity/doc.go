// Package entity is the entity runtime. It sends commands to handlers and commits their decisions to the log.
//
// The gateway routes each command to a node and calls [Dispatcher.Execute]. The packages under handler connect handler
// processes. This package does not know how handlers are reached, how the log is stored, which node owns an entity, or
// what commands mean.
//
// # Guarantees
//
//   - Commands for one entity are decided sequentially, in order of arrival. Different entities run in parallel.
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
// results as arguments, so tests can drive it deterministically from a seed. [Dispatcher] performs the I/O for one
// Core. Its submitters pass commits to the log, which looks up stream heads and IDs as it accepts them.
//
// To follow a command, read the executor's execute and advance (executor.go), processResult (result.go) and
// committed (respond.go).
// DESIGN.md describes an entity's lifecycle, and why a task can be sent before the previous decision is stored.
package entity
