// Package registry validates events against their registered schemas, migrates old events when they are read, and
// checks schema changes for compatibility. Package schema does the underlying validation. Start reading at registry.go,
// then check.go for writes and schemaview.go for reads.
//
// # Guarantees
//
//   - Every commit is validated against the schemas in effect at its position in the shard's log, however it was
//     submitted, because [Registry.Check] runs on the shard's leader.
//   - A schema change takes effect at a position in each shard's log ([Registry.RunOnLeader]). A node that has not seen
//     the change yet waits for it.
//   - Errors, counters and logs never contain values from the data. They name only fields, rules and the schema's own
//     values.
//   - A schema is compiled once per change.
//   - Protobuf events are converted to JSON for expressions, and appended JSON is converted to Protobuf.
//
// The package does not know where shards are located or how resources and events are stored.
//
// # Failure
//
// Violation counters are kept in memory on the leader. A crash loses them and nothing else.
package registry
