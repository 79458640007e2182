// Package transport carries all traffic between the nodes of a cluster: Raft messages, request-response calls, commits
// forwarded to a shard's leader, commands forwarded to an entity's owner, remote reads, and files. DESIGN.md describes
// the protocol, its limits and its failure handling.
//
// It guarantees the following:
//   - Send never blocks. Messages of one class to one peer arrive in order or not at all.
//   - Bulk traffic never delays a heartbeat: control messages, log entries, calls and files use separate connections.
//   - Every queue is bounded.
//   - A commit passed to Submit, or a command passed to Execute, gets exactly one outcome, and that outcome is
//     accurate. A call that may have reached the peer but got no reply fails with unknown_outcome.
//   - A node communicates only with the intended cluster and incarnation, and only with compatible versions.
//
// The transport does not know the membership or the leaders, does not interpret payloads, and does not authorize
// requests. The host node supplies those through [Handler], [Resolver] and Options.Admit.
//
// Start reading at [Transport].
//
// # Terms
//
//   - An incarnation is the random ID of a node's data directory. It is the node's ID in every Raft group, and the
//     address of all traffic. A recreated directory is a different peer.
//   - A group is a Raft group: 0 for the cluster metadata, or else the number of a shard.
//   - A class is a kind of traffic with its own connection; see [Class].
//   - A link is the outbound state for one peer. It has a lane for each class of Raft messages, and a forwarder each
//     for commits and commands.
//   - A lane is a bounded queue of Raft messages with the gRPC stream that sends them.
//   - A commit is an atomic append of events. A command is a request that an entity's handler turns into a commit.
//   - A frame is one gRPC message, which batches several Raft messages, calls or replies.
//   - The hello is the handshake that starts every call and stream. It carries the sender's identity and feature level,
//     the number that gates new stored formats during a rolling upgrade.
//   - A health report is an opaque status message that the host node sends to all peers once a second.
//   - A transport is draining from the call to Close on: it rejects new work and completes the rest.
package transport
