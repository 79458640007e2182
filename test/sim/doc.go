// Package sim is a deterministic simulator for a Raft group of shard replicas. It runs the real replica, log, index and
// validation code in one goroutine, on simulated disks, clocks and network, with clients that retry. Start with [Run]
// in simulation.go, and see check.go for the invariants. Package whole simulates complete nodes, and package mutations
// tests that the simulator detects bugs.
//
// A seed determines the whole run. One generator makes every choice: which message is delivered, lost, duplicated or
// delayed (sometimes past a restart of its recipient), when a write reaches the disk, which node crashes during it,
// what the disk then loses, and how the network is partitioned. Nothing runs concurrently.
//
// # Faults
//
// Nodes suffer power failures and process crashes, and sometimes lose power soon after a restart. Disks fail writes and
// syncs, and then return data that is not durable (package crashfs). Nodes fall so far behind that they must fetch and
// install segments, over links that break and corrupt data. Sealed and active segments suffer bit rot. In a third of
// the runs, a fourth node joins with an empty directory.
//
// # Variants
//
// With Config.Members, the membership changes continuously, using the planning code of package cluster. Nodes are
// added, promoted (several at once), removed, lost and replaced, and leadership is transferred, sometimes based on an
// outdated view. With Config.Removals, leaders remove events and each node compacts its files on its own schedule;
// remove.go lists the invariants. With Config.Schemas, the schemas change during the run; see schemas.go. With
// Config.Conditions, appends have conditions on types and tags; see conditions.go. With Config.Backup, the leader ships
// its log to a faulty store, and restore plans are compared with the committed log; see backup.go. With
// Config.Claims, entities compete for unique values; see claims.go. With Config.Reads, all nodes read frequently; see
// reads.go.
//
// [RunMeta] simulates the meta group. Updates are sent to any node and forwarded to the leader by calls that can lose
// responses, and lagging replicas install snapshots. [RunCopies] restores stale copies of a node's disk that the other
// nodes detect. [RunHistories] restores a copy that they may not detect, while the only up-to-date node is offline.
//
// # Invariants
//
// These are checked at the end of each run, and some also during it:
//
//   - No acknowledged event is lost. Every event occurs once, at the position that its client was given.
//   - The logs of all members are equal entry by entry, and a committed entry never changes.
//   - Offsets and the revisions of each stream have no gaps.
//   - Conditional appends and head reads are linearizable per stream (checked with porcupine).
//   - The index that confirms a follower's read covers every entry that any node had applied when the read began.
//   - A duplicate ID returns the original outcome. An append reported as not written is not in the log.
//   - Corruption is detected exactly where it exists, is never served, and is repaired by the end.
//   - No term has two leaders, and all meta group replicas have the same state at the same entry.
//   - The index agrees with the decoded log.
package sim
