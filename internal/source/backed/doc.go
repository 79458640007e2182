// Package backed implements appends to Kafka-backed topics, for which Kafka is the source of truth.
//
// Every Kafka record becomes an event, in Kafka's order and regardless of its producer; package source ingests them. An
// append is validated against the log, written to Kafka, and acknowledged once it has been read back. Preconditions,
// deduplication and conflicts are therefore handled by the log, and a conflicting append never reaches Kafka.
//
// # Guarantees
//
//   - Of two appends that expect the same revision, at most one succeeds. If another producer writes to the stream at
//     the same moment, the record is kept and the outcome is marked as overtaken. A conflict error always means that
//     nothing was written.
//   - A retry never writes twice, and it returns the actual outcome.
//   - An acknowledged append is in the log.
//   - A caller gets a response by its deadline: either nothing was written, or the outcome is unknown. An append that
//     was sent to Kafka stays in flight.
//
// # Design
//
// Only one writer at a time may write a topic. A new writer fences the previous one and leaves a mark in every
// partition. It validates nothing until the log has all records before those marks, and only the shard's leader can
// write them to the log. Conditional appends to the same stream are serialized. If a transaction's outcome is unknown,
// the writer is replaced. Any record that has not been read back once the new writer has caught up was not written, and
// its append is validated again. These rules were derived by exhaustively exploring the states of small models, and
// each is necessary.
//
// A fenced writer does not take the topic back before its successor has committed a transaction; see turn. A
// writer is replaced if Kafka may have lost the end of one of its transactions; see stall.
//
// A crash only disconnects callers, because all durable state is in the log or in Kafka.
//
// Start reading at [Core], a state machine without I/O, a clock or any knowledge of Kafka. The worker performs its
// actions, [Topics] routes appends to the workers, and package writer implements [Backend] for Kafka.
package backed
