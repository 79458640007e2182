// Package router routes appends, reads and queries to the right shard, whether its replica or leader is on this node or
// another. It also runs the workers that belong on a shard's leader, such as sources, subscriptions and retention.
//
// Appends from this node to one shard keep their order across leader changes. Start with [Router] in router.go, then
// read submit.go for appends, read.go and partitions.go for reads, and leads.go for the workers.
//
// The package knows the shards of each topic and the leader of each shard. It knows nothing about callers:
// authorization, and creating and deleting topics, belong to package gateway.
package router
