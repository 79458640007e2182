// Package source ingests changes from upstream systems into the log. It is the engine behind change data capture (CDC),
// Kafka ingestion and derived topics; the connectors are in its subpackages.
//
// Each source has a worker on the leader of the shard that it writes to, for the duration of one term. The worker reads
// batches through a [Connector] and appends them to the log. Its decisions are made by [Core], a state machine without
// I/O or a clock, which the simulator can drive. [Sources] starts and stops the workers through package supervisor,
// and [Server] implements the management API. Start reading at connector.go, then core.go and worker.go.
//
// # Guarantees
//
//   - A source's checkpoint is written in the same commit as the ingested events. A crash neither duplicates nor
//     loses events, and if two workers race, only one succeeds.
//   - Each upstream transaction becomes one commit. An oversized transaction is split into ordered, labeled parts.
//   - A position is confirmed upstream only after its checkpoint is committed.
//   - If upstream changes are missing, the source stops and reports the gap. It never restarts silently.
package source
