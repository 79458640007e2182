// Package datadir manages a node's data directory: its lock, its identity file, and the markers of a forced recovery
// and of a restore. A node calls [Open]. [Recover] and [BeginRestore] work on a directory that no node is using.
//
// A node's incarnation is a random number that identifies its data directory and serves as its Raft replica ID.
//
// The package guarantees the following:
//   - Only one process uses a data directory at a time. A directory that has a newer format, or is not a data
//     directory, is rejected without being modified.
//   - A directory with an unfinished restore cannot be opened. An unfinished recovery is completed by the next start.
//
// # Layout
//
//	node.yaml   format version, node ID, incarnation, cluster ID, Raft groups, and a checksum
//	lock        locked by the running process
//	shards/     the event logs, which are the source of truth
//	meta/       the meta group
//	index/      indexes, which can be rebuilt from the logs
//
// Before any data is written to the directory, node.yaml is written under a temporary name, synced and renamed, and the
// directory is synced. A crash before the rename leaves nothing of value, so the next start treats the directory as
// new. After the rename, the node's identity never changes.
//
// The same procedure records the cluster ID, once, and each Raft group before the local replica takes part in that
// group. A replica whose own directory is later lost is therefore not mistaken for a new one (see package replica).
package datadir
