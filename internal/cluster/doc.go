// Package cluster manages a node's membership in a cluster. It determines which cluster the data directory belongs to,
// opens the Raft groups that have a local replica, reconciles each group's membership and leadership with the meta
// group's state, and exchanges health reports with the other nodes. Package router uses it to find a shard's leader.
//
// Every change uses the same mechanism. The meta group stores the desired state (members, shards and their placement),
// and each node reconciles it with the actual state, periodically and on every change: a group's leader changes the
// group's configuration, and a node opens the replicas assigned to it. An administrative call only writes the desired
// state, so a crash before the change completes loses nothing.
//
// Start with [Host] in host.go and the loop in reconcile.go. placement.go and membership.go hold the pure decision
// functions.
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
