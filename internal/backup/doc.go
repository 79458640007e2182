// Package backup continuously copies a cluster's logs and metadata to a repository, and serves the Backups API. Package
// repository defines the stored format, and plans restores, expiry and verification.
//
// # Structure
//
// A [Shipper] runs on each shard's leader, and one [Coordinator] runs on the leader of shard 1. In each round, the
// coordinator sends every shipper a [Request] with the last entry that is in the backup. The shipper checks that its
// log contains that entry, uploads the later ones as chunks, and returns a [Report]. The coordinator then reads the
// meta state and writes a checkpoint, which makes the uploads part of the backup. Sealed segments are uploaded in the
// background and reported in a later round.
//
// Neither type starts a goroutine or a timer, so the simulator can run them. [Server] runs them in a node: session.go
// follows the backup resources, runner.go schedules the rounds, expiry and verification, and problems.go reports to the
// health registry.
//
// # Guarantees
//
//   - All progress is stored in the repository. A new leader continues from the last checkpoint, and an upload that
//     was never reported or committed is only wasted.
//   - Appends never wait for a backup. A replica delays the compaction or deletion of entries until they are uploaded,
//     but for at most maxFlushWait ([Server.Needs]). If entries are gone before they are uploaded, the shipper skips to
//     the end of the sealed segments and uploads those as they are now. The restorable times then have a gap.
//   - A checkpoint is a conditional write, so a deposed coordinator cannot overwrite its successor's.
//   - A cluster whose log does not continue the timeline, such as a clone or an old copy, stops as diverged. Its
//     nodes record that in their data directories, so only a new timeline or location ends the state.
//   - A new coordinator commits nothing until every shard's log has been compared with the backup. It continues
//     without a shard whose requests still fail after checkTimeout.
//   - A backup's memory for uploads is bounded regardless of the number of shards: each node uploads at most
//     chunkSlots chunks and one segment at a time.
package backup
