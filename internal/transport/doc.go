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
// Start reading at [Transport]. It keeps one link per peer; a link has a lane for each class of Raft messages and a
// forwarder each for commits and commands.
package transport
