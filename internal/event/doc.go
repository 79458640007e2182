// Package event defines the types that the shard and the layers above it share: the commit that is submitted to a
// shard, starting points, reads, and the records that a commit leaves in the log. Start with types.go, then builder.go
// for validation and records.go for the log format.
//
// # Terms
//
//   - A stream is the sequence of events with one topic and key. A revision numbers an event in its stream, starting at
//     1, and an offset numbers it in its shard.
//   - A [Commit] is an atomic append to one or more streams of a shard. An expectation ([Expect]) is a condition on a
//     stream's newest revision. A [Call] is a commit in flight.
//     A guard is an expectation on a stream that the commit does not write. A [Condition] fails the commit if a topic
//     has an event that matches a [Query].
//   - An entity is a stream whose events a handler decides in response to commands. A decision is the handler's result:
//     events, a reply and optionally a snapshot. A [Transaction] stores several decisions in one commit.
//   - A snapshot ([State], [Snapshot]) is an entity's state, stored in the log with an event. A tombstone is the event
//     that deletes a stream. A recreated stream (AllowRecreate) continues after its tombstone.
//   - An entry is one Raft log entry. It consists of records, which hold the events and other parts of its commits.
//   - A [Removal] is the record that deletes events from the log. An [Erasure] is a request to delete a stream's events
//     and rewrite the files that contain them.
//   - A system topic starts with @ and holds the server's own state, such as checkpoints.
//   - For a Kafka-backed topic, Kafka is the source of truth, and an event is stored here once it is read back. A note
//     keeps the rest of its decision until then. An append is interleaved if a write by another producer
//     took its expected revision.
//   - A resource version numbers the changes to the cluster's resources, such as schemas.
//
// # Guarantees
//
// DecodeAppendRequest (for the wire format) and New (for Go values) validate all client input before it enters the log.
// A Commit that they return is within the limits, has valid names, and contains no duplicate stream or ID. Its events
// are in canonical form, the deterministic protobuf encoding of gesta.v1.Event, so equal events have equal bytes on
// every replica. ParsePoint is the only parser of starting points. The record formats in records.go never change; new
// versions are only added.
//
// Every decoder accepts arbitrary bytes. It never panics and allocates at most a small multiple of its input. It fails
// with errs.Invalid, errs.TooLarge or errs.Unsupported for client input, and with errs.Corrupt for data from the log.
//
// # Scope
//
// The package does no I/O and knows nothing about time, consensus, the caller's identity or the current state of a
// stream.
package event
