// Package integration tests whole nodes and clusters in one process, on the fixture of package testcluster. Most tests
// use the public API; some observe or disturb a component through node.Internals.
//
// A test runs in virtual time unless it needs a real socket or process. The helpers that many tests share are in
// fixture_test.go (one node) and cluster_test.go (several nodes). Tests of the binary are in test/chaos.
package integration
