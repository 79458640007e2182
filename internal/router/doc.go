// Package router routes appends, reads and queries to the right shard, whether its replica or leader is on this node or
// another. It also runs the workers that belong on a shard's leader, such as sources, subscriptions and retention.
//
// Appends from this node to one shard keep their order across leader changes. Start with [Router] in router.go, then
// read submit.go for appends, read.go and partitions.go for reads, and workers.go for the workers.
//
// The package knows the shards of each topic and the leader of each shard. It knows nothing about callers:
// authorization, and creating and deleting topics, belong to package gateway.
//
// # Terms
//
//   - A shard is a replicated log. A partitioned topic spreads its streams over several shards by key.
//   - A call is a commit in flight, with a callback for its outcome. A parked call waits on this node to be sent again,
//     and a recall takes back the calls that were sent to a deposed leader.
//   - A position identifies a point in one or more shards, from which a read can resume. A head is the newest event of
//     a stream.
//   - A worker is a function that runs on a shard's leader for one Raft term, and a run is one execution of it. A
//     [LeaderHandle] is its handle on the shard. Its writes carry a fencing token (event.FencingToken), so they fail
//     once the run is fenced.
package router
