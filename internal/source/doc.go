// Package source ingests changes from upstream systems into the log. It is the engine behind change data capture (CDC),
// Kafka ingestion and derived topics; the connectors are in its subpackages.
//
// Each source has a worker on the leader of the shard that it writes to, for the duration of one term. The worker reads
// batches through a [Connector] and appends them to the log. Its decisions are made by [Core], a state machine without
// I/O or a clock, which the simulator can drive. [Sources] starts and stops the workers through package supervisor,
// and [Server] implements the management API. Start reading at connector.go, then core.go and worker.go.
//
// # Terms
//
//   - The upstream system is the database, Kafka topic or set of Gesta topics that a source reads. A derived topic is
//     computed from other topics of this cluster.
//   - A [Feed] is an open connection to the upstream system. A [Batch] is the part of its changes that becomes one
//     commit.
//   - A checkpoint ([Checkpoint]) is a JSON object that records how far the source has read. A patch is a JSON merge
//     patch that updates it.
//   - A snapshot is a read of the existing upstream rows. A [GapError] means that the upstream system cannot resume
//     from the checkpoint, and a resync repairs it with a new snapshot.
//   - To drain a source is to wait until all changes made upstream so far are committed.
//   - A placeholder is the [tabledef.ChangeRefused] event that replaces an invalid one.
//   - A Kafka-backed topic has an implicit source that reads its appends back from Kafka. An [Observer] completes those
//     appends. A note holds the command ID, reply and snapshot of an entity's event until the event is read back.
//   - The results named parts count the workers of a source that a call has reached. A source has one worker per shard.
//
// # Guarantees
//
//   - A source's checkpoint is written in the same commit as the ingested events. A crash neither duplicates nor
//     loses events, and if two workers race, only one succeeds.
//   - Each upstream transaction becomes one commit. An oversized transaction is split into ordered, labeled parts.
//   - A position is confirmed upstream only after its checkpoint is committed.
//   - If upstream changes are missing, the source stops and reports the gap. It never restarts silently.
//   - A source that captures tables records the times at which the log holds no recent state of them; see package
//     coverage. recorder.go derives those spans from the checkpoint, heartbeat.go detects lag, and spans.go orders
//     their commits so that every prefix of the log is safe.
package source
