// Package subscription defines the contract between subscriptions and their sinks: the events that are delivered, the
// sink interfaces, failures and the checkpoint. It has no access to the log.
//
// A subscription is divided into lanes, which deliver independently. Each lane has one worker, which runs on the
// shard's leader for one Raft term. The subpackages implement this:
//
//   - lane is the deterministic state machine of one lane.
//   - runner starts and stops lanes, and performs their I/O.
//   - consumer connects lanes with the clients of consumer groups.
//   - subscriptionadmin serves the API, across all nodes.
//   - commands and the packages under sink are the sinks.
//
// Start with sink.go. DESIGN.md describes the algorithms.
//
// # Terms
//
//   - A lane delivers a fixed subset of the streams of one shard, selected by a hash of the stream key, and has its
//     own checkpoint. By default, a subscription has one lane per shard.
//   - A scope is a set of topics that were added to a subscription together. Each scope has its own lanes.
//   - The checkpoint ([Checkpoint]) is a lane's stored progress. A transactional sink keeps it in a database row
//     ([Row]). For other sinks, it is in the log.
//   - The window holds the events that have been read but that the checkpoint has not passed. An epoch is the time
//     between two resets of the window, which happen when the checkpoint is loaded or moved by an operator.
//   - A unit is a run of events that belong in one batch. For a SQL sink, it is a commit or the joined parts of a split
//     source transaction. For other sinks, it is one event.
//   - A [Hold] is a checkpoint entry for a stream, or a single event, whose delivery has failed. It lets the other
//     streams continue. It is unrelated to a retention hold, which delays the deletion of undelivered events.
//   - A busy or slow stream is deferred if it has a hold although it has not failed, so that it does not delay others.
//   - A replay retries a hold by reading its events from the log again.
//   - A hold is parked (dead-lettered) if no retry is scheduled. It then waits for an operator to replay or skip it.
//   - A refusal is a parked hold for a change that its source could not capture, which a copy therefore lacks.
//   - A suspect is an event whose failure may be its own fault or the sink's. A witness is the next delivery of
//     another stream, whose result decides that.
//   - In a consumer group, clients fetch the events. Each node has one hub per group, which offers the events of its
//     lanes. An attempt is one delivery of an event to a consumer, who holds it for a lease and ends it with a verdict.
//   - An event is isolated once two consumers have been lost while holding it. It is then redelivered on its own, to
//     an idle consumer.
//   - A rebuild is a temporary second subscription that fills a shadow table to replace a sink's table.
//
// # Guarantees
//
//   - Every matching event is delivered: exactly once to a sink that stores the checkpoint (TxSink), and at least
//     once to any other (Sink).
//   - The events of a stream arrive in order. Different streams are delivered in parallel.
//   - A batch for a SQL sink consists of whole units, unless a failure is being isolated. A [Mirror] always receives
//     whole units, in log order.
//   - A rejected event blocks only its own stream, except in strict order and in a mirror. An ambiguous failure is
//     final only if another delivery has succeeded between two attempts.
//   - Events that are deleted while they are buffered are not delivered. The tombstone that announces the deletion is
//     delivered regardless of the subscription's filters, even if the stream is parked.
//   - The checkpoint never passes an incomplete event, unless it records a hold for it.
package subscription
