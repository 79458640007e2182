// Package cluster manages a node's membership in a cluster. It determines which cluster the data directory belongs to,
// opens the Raft groups that have a local replica, reconciles each group's membership and leadership with the meta
// group's state, and exchanges health reports with the other nodes. Package router uses it to find a shard's leader.
//
// Every change uses the same mechanism. The meta group stores the desired state (members, shards and their placement),
// and each node reconciles it with the actual state, periodically and on every change: a group's leader changes the
// group's configuration, and a node opens the replicas assigned to it. An administrative call only writes the desired
// state, so a crash before the change completes loses nothing.
//
// Start with [Host] in host.go, which lists the components, and the loop in reconcile.go. placement.go and
// membership.go hold the pure decision functions.
//
// # Terms
//
//   - A group is a Raft group. Group 0 is the meta group, which stores the cluster's metadata and has a replica on
//     every node. Every other group is the shard with that number.
//   - A replica ID is the random ID of a node's data directory. The node uses it in every group, so it also identifies
//     the node. A member is a node that has registered its name and address in the meta group.
//   - A shard's placement is its desired set of replicas and its preferred leader. A leader is pinned if an operator
//     chose it. A draining node leads no group and receives no new replicas.
//   - Every node sends a [Health] report to all others once a second. A node is reachable if the transport is connected
//     to it, in contact if its reports also arrive, and silent otherwise.
//   - A replica that is too far behind for log replication catches up by fetching the sealed segments that the leader
//     offers in a manifest, which serves as the Raft snapshot. The scrubber rereads sealed segments in the background
//     and repairs corrupt ones from other replicas.
//   - An entity kind is served by handlers: application processes that attach to a node and decide its commands.
//     A build is one version of a handler's code, and a state version is one format of an entity's snapshots.
//   - A removal lock freezes a group's membership while the removal of a node is being checked and recorded.
//   - The feature level identifies the newest release that every member has reached; see featurelevel.go.
//   - A rescue restarts one shard that has permanently lost its quorum from its best surviving replica. A forced
//     recovery (gesta recover) turns one data directory into a cluster of its own. Both can lose events, so the shard
//     forks: it starts a new history, comparable to a PostgreSQL timeline, and rejects positions from the lost part.
//
// # Bootstrap
//
// A data directory's [Identity] ties it to a cluster through the cluster ID, the founders (the meta group's initial
// voters) and its own replica ID. A new directory obtains its identity in one of four ways:
//
//   - Single node: it bootstraps a cluster of one.
//   - Static bootstrap (initial members): every node probes all the others. Once each has answered, under its listed
//     name, that its directory is new, all replica IDs are known, and every node derives the same cluster ID and
//     founders from them. Founders are stored with their names and addresses, so that one that is lost before it
//     registers can still be named and removed. A node persists its replica ID before it answers a probe, so a
//     latecomer finds either new directories with the same IDs or a cluster that lists its founders. A directory that
//     is not among them, because it was lost and recreated, does not bootstrap. It asks to join, and its name is
//     rejected until the lost node is removed.
//   - Discovery bootstrap: like a static bootstrap, but with a node count instead of a list. The new nodes with the
//     lowest replica IDs become the founders once enough nodes have answered and all of them have chosen the same set.
//     If a discovered node already belongs to a cluster, the others join that cluster.
//   - Join: it contacts any member, which records it in the meta group and replies with the cluster ID and founders.
//
// # Out of scope
//
// The package does not implement the network (see [Transport]) or authorization, and it does not interpret events.
package cluster
