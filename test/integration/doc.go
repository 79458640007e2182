// Package integration tests whole nodes and clusters in one process, with real disks, sockets and clocks. Most tests use
// the public API; some observe or disturb a component through node.Internals.
//
// Start with fixture_test.go (one node) and cluster_test.go (several nodes). Tests that need a cluster, a database or
// Kafka are skipped under -short. Tests of the binary as a separate process are in test/chaos.
package integration
