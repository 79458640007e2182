// Package testcluster runs complete nodes in a test's process, alone or as a cluster.
//
//	testcluster.Run(t, func(t *testing.T) {
//		c := testcluster.New(t, "n1", "n2", "n3")
//		c.Start()
//		db := c.Client()
//		...
//		c.Crash(c.Leader(1))
//		c.Settle()
//	})
//
// [Cluster.Start] returns when its nodes are ready, and [Serve] when its handler is attached. A timeout reports what was
// missing. Tests of startup use [Cluster.Launch] and Client.Serve, which do not wait.
//
// Inside [Run], time is virtual and the network is in memory. The clock advances only while every goroutine is blocked,
// so a busy machine causes no elections or timeouts, and waiting costs only the CPU time of the nodes' timers. Such a
// test must not use real sockets or processes, or wait while it holds a mutex that another goroutine needs: either stops
// the clock. A test that needs an external server uses the same fixture without Run, in real time on loopback ports.
//
// [Node.Crash] is a power failure. The node hands nothing over, and its logs and metadata lose every write and every
// directory change that was not synced. Derived files (the index and the views) keep theirs, so they can be ahead of the
// log, unless the node has LosesDerivedWrites. The data directory is a real one, which a test may read, copy or corrupt
// while the node is down. A node with the option node.WithFS bypasses this disk, so neither Crash nor Settle sees its
// writes.
//
// Replica IDs, which determine the placement of shards and entities, derive from TEST_SEED and the test's name. The seed
// does not determine goroutine scheduling or election timeouts. A failed test prints it, with the end of each node's log.
package testcluster
