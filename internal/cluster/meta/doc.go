// Package meta implements the meta group: the Raft group that stores the cluster's metadata. That includes members,
// shard placement, topics, named cursors, access-control state and the resources that package resource defines. Package
// cluster opens one replica on each node.
//
// A Meta has two parts. The catalog (catalog.go) answers reads from the latest state. The raftNode (raftnode.go) runs
// the Raft replica and applies committed commands to the catalog. Start with the state machine in state.go, then read
// propose.go for the write path.
//
// # Terms
//
//   - A command is one change of the state, and one entry in the log. A rejection is the error with which the state
//     machine rejects a committed command; the state then stays as it was.
//   - A change set is a set of resources that are applied together, as by gesta apply.
//   - A layout selects the shards of a topic. A placement selects the nodes of a shard.
//   - The feature level identifies the newest release that every member has reached; see feature.go.
//   - A lane is one of the partitions of a subscription that are delivered in parallel.
//   - A replica has a voting restriction if it may have lost entries that it acknowledged; see package replica.
//
// # Guarantees
//
// A change is acknowledged once the group has committed it and it is applied locally. Reads are served from memory,
// from the latest locally applied state. The state is persisted as a snapshot plus the log that follows it. It is the
// only data in a data directory that cannot be derived from the shard logs, and is backed up with them.
//
// # Out of scope
//
// The package does not interpret most resource specs; it compares them and keeps their versions. The caller that
// applies a topic supplies its layout with the spec.
//
// It does not see the shards' contents either, so the caller of DeleteTopic must check that the topic is empty. The
// package does prevent a race with a concurrent append through another node: a shard's leader marks a topic (UseTopics)
// before it accepts the topic's first event, and a marked topic cannot be deleted. The order of the two commands in the
// meta log decides.
//
// # Format
//
//	meta/*.seg      the log (see seglog); a record of kind 1 holds one command in JSON
//	meta/hardstate  see package replica
//	meta/snapshot   magic u32 | format u32 | length u32 | crc32c of the rest u32 | state in JSON
//
// The snapshot covers all entries up to and including its "index". It is written to a temporary file, synced and
// renamed, and only then are the segments entirely before it deleted. A crash in between leaves entries that the
// snapshot already covers, which replay skips.
//
// # Resources
//
// Applying several resources is a single command. It is planned by the same code that applies it, and takes effect only
// if no other change was committed in between. The result therefore always matches the plan, which is also the output
// of a dry run. A resource's runtime state, such as whether it is paused and its starting positions, is stored
// separately from its versions, and a new version does not change it.
//
// # Failure
//
// After a failed write or sync, the local replica stops until its node is restarted. stopped.go explains how the node
// keeps working.
//
// # Corruption
//
// If the group has several members, a corrupt replica moves its files to meta/damaged and receives the state from the
// others; see repair.go. A sole replica fails to open and reports the location of the corruption.
package meta
