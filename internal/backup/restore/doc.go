// Package restore builds the data directory of a new single-node cluster from a backup repository. [Prepare] makes a
// [Plan] without writing to the directory, and [Plan.Run] carries it out. [Verify] tests a restore in a scratch
// directory.
//
// # Steps
//
//  1. A marker file keeps nodes from starting in the directory (datadir.BeginRestore).
//  2. The sealed segments of all shards are downloaded in parallel. A single read of each file verifies its checksums
//     and offsets and builds its index table, so that the first start does not read it again.
//  3. The remaining entries of each shard are appended to its log, up to the cut.
//  4. The meta group is written (meta.RestoredState).
//  5. The marker is replaced by that of a forced recovery. The first start takes a new cluster ID, starts new
//     histories, pauses everything that contacts other systems, and repeats the erasures.
//
// # Guarantees
//
//   - Each shard receives a prefix of its committed log. If an object is missing or corrupt, the restore uses another
//     copy of the same entries or fails and names the object. It never selects another time.
//   - Only the restored timeline and its successors (repository.Successors) contribute erasures and access control,
//     unless the request says otherwise. Damage in any other timeline is at most a warning.
//   - A directory starts only after a restore has completed in it. After a crash or an error, any restore can be run in
//     the same directory. It keeps the segments that it needs, verifies them again, and replaces everything else.
package restore
