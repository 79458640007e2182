// Package bkes implements the BKES API. Clients append records to a key of a Kafka topic with optimistic concurrency
// control on the record count, and retrieve all records of a key in one call.
//
// Kafka remains the source of truth, even if other producers write to the topic. The server creates a Kafka-backed
// topic and opens its port once that topic has caught up. All nodes and clusters that use the same topic share one
// transactional ID, so only one writes at a time. The nodes of a cluster forward writes to the shard's leader. An
// independent server follows the topic and takes over when it is called.
//
// A record's order corresponds to its revision. The server stores no state of its own.
package bkes
