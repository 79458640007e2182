// Package clusteradmin implements the Cluster service of the admin API on top of [cluster.Host]. It reports the status
// of nodes and Raft groups, and changes the membership and the placement of shards.
//
// Package admin defines the routes and permissions of these calls, and the gateway authorizes them. A draining node
// still accepts changes, because they may concern the drain.
//
// Start reading at server.go for changes and status.go for queries.
package clusteradmin
