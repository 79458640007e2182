// Package subscription delivers events from the log to sinks and consumer groups.
//
// A subscription has one or more lanes, which are its units of parallel delivery. Each lane has one worker per shard.
// The worker runs on the shard's leader for one Raft term. Its Core is a deterministic state machine whose inputs are
// the time, log reads, sink responses and the results of checkpoint writes, so it can be tested in simulation. A thin
// runtime reads the log, calls the sink and writes the checkpoint (a Cursor). The sinks are implemented in the packages
// under sink and in package commands.
//
// Start with sink.go for the sink interfaces, core.go for the state machine, worker.go for the runtime and
// subscriptions.go for starting and stopping lanes. DESIGN.md describes the algorithms.
//
// # Guarantees
//
//   - Every matching event is delivered: exactly once to a sink that stores the checkpoint (TxSink), and at least
//     once to any other (Sink).
//   - The events of a stream arrive in order. Different streams are delivered in parallel.
//   - A rejected event blocks only its own stream. An ambiguous failure is attributed to the event only if another
//     stream's event has succeeded in the meantime.
//   - Events that are deleted while they are buffered are not delivered. The tombstone that announces the deletion is
//     delivered regardless of the subscription's filters, even if the stream is parked.
//   - The checkpoint never passes an incomplete event, unless it records a [Hold] for it, which is a reference from
//     which the event is retried. A hold without a scheduled retry is parked (dead-lettered) until an operator replays
//     or skips it.
package subscription
