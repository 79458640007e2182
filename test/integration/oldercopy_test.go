package integration

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// copyDataDir copies a node's data directory, or a part of it, and returns the paths of the original and the copy.
func (c *testCluster) copyDataDir(name, part string) (from, to string) {
	c.t.Helper()
	from, to = filepath.Join(c.Node(name).Config.Data, part), filepath.Join(c.t.TempDir(), "copy")
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		c.t.Fatal(err)
	}
	return from, to
}

func (c *testCluster) restoreDataDir(from, to string) {
	c.t.Helper()
	if err := os.RemoveAll(from); err != nil {
		c.t.Fatal(err)
	}
	if err := os.Rename(to, from); err != nil {
		c.t.Fatal(err)
	}
}

// startRecorded starts a stopped node and waits until the running nodes have recorded its new run, in the meta group and
// in shard 1. Only then can they detect an older copy of its data directory.
func (c *testCluster) startRecorded(name string) {
	c.t.Helper()
	before := map[string][]byte{}
	for _, member := range c.Running() {
		for _, group := range []string{"meta", filepath.Join("shards", "0001")} {
			file := filepath.Join(c.Node(member.Name).Config.Data, group, "openings")
			before[file], _ = os.ReadFile(file) // missing if the replica has not been created yet
		}
	}
	c.Start(name)
	for file, was := range before {
		c.Await("the new run of "+name+" is recorded in "+file, func() bool {
			is, err := os.ReadFile(file)
			return err == nil && !bytes.Equal(is, was)
		})
	}
}

// An older copy of n1's data directory, or of a part of it, is restored while n2, the only node with all events, is
// down. n3 remembers that n1 has run since the copy was taken, so the cluster waits for n2 and loses nothing.
func TestOlderCopyIsDetected(t *testing.T) {
	for _, part := range []string{".", filepath.Join("shards", "0001"), "meta"} {
		t.Run(part, func(t *testing.T) {
			testkit.Slow(t, "starts a cluster")
			testcluster.Run(t, func(t *testing.T) {
				c := newTestCluster(t, "n1", "n2", "n3")
				c.Start()
				c.appendN("n1", "a", 1)
				c.Crash("n1")
				dir, older := c.copyDataDir("n1", part)
				c.startRecorded("n1")
				c.Leader(1)
				c.appendN("n3", "a", 1)
				c.Crash("n3")
				c.appendN("n1", "a", 5)
				c.Crash("n1", "n2")
				c.restoreDataDir(dir, older)
				c.Launch("n1", "n3")
				c.Await("n1 reports that its data directory is an older copy", func() bool {
					return healthContains(c.Node("n1"), "stale copy")
				})
				c.Launch("n2")
				c.Leader(1)
				c.checkHeads("a", 7)
				c.appendN("n1", "a", 1)
				c.Await("n1 has caught up", func() bool {
					return !healthContains(c.Node("n1"), "stale copy")
				})
				c.Crash("n2")
				c.appendN("n3", "a", 1)
				c.checkHeads("a", 9)
			})
		})
	}
}

// If no running node can detect the older copy, the group continues without the events that only n2 has. The divergence
// is detected when n2 returns: its replica stops and counts toward no quorum.
func TestDivergedLogsAreDetected(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n1")
		dir, older := c.copyDataDir("n1", ".")
		c.Crash("n3")
		c.Launch("n1")
		c.appendN("n1", "a", 5)
		c.Crash("n1", "n2")
		c.restoreDataDir(dir, older)
		c.Launch("n1", "n3")
		c.appendN("n1", "b", 2)
		c.Launch("n2")
		c.Await("n2 reports that its log has diverged", func() bool {
			reason := c.Host("n2").Stopped(1)
			return reason != nil && strings.Contains(reason.Error(), "diverged")
		})
		c.Await("n1 and n3 see the stopped replica", func() bool { return c.seesStopped("n1", "n2") && c.seesStopped("n3", "n2") })
		c.appendN("n3", "b", 1)
		c.checkHeads("b", 3)
		c.checkHeads("a", 1)
	})
}

// healthContains reports whether the health of the node or of its shards contains the given text.
func healthContains(n *testcluster.Node, what string) bool {
	for _, one := range n.Host().Nodes() {
		if one.Self {
			return strings.Contains(fmt.Sprint(one.Health.Reasons, one.Health.Shards), what)
		}
	}
	return false
}

// awaitConnected waits until every node knows all others as members and is in contact with them. All members must be
// running.
func (c *testCluster) awaitConnected() {
	c.t.Helper()
	for _, n := range c.Running() {
		c.Await(n.Name+" is in contact with all members", func() bool {
			members := n.Host().Nodes()
			return len(members) == len(c.Running()) && !slices.ContainsFunc(members, func(n cluster.Node) bool { return n.Unresponsive })
		})
	}
}

// startClone starts a second process of a node at other addresses, with a copy of its data directory.
func (c *testCluster) startClone(name, dir string) *testcluster.Node {
	config := testcluster.DefaultConfig(c.t)
	config.Data = dir
	config.Cluster = c.Node(name).Config.Cluster
	config.Cluster.PeerListen = testkit.Addr(c.t)
	return start(c.t, config)
}

// Two processes run with copies of one data directory. The one that is not at the node's registered address is
// rejected, and the cluster keeps working.
func TestClonedNodeIsRejected(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n1")
		_, copied := c.copyDataDir("n1", ".")
		c.Start("n1")
		c.Leader(1)
		c.awaitConnected() // a clone is rejected only by nodes that are connected to the original
		clone := c.startClone("n1", copied)
		for range 5 {
			c.appendN("n1", "a", 1)
			c.appendN("n2", "a", 1)
		}
		c.checkHeads("a", 11)
		if ready, reason := clone.Gateway().Ready(); ready {
			t.Errorf("the clone is ready: %v", reason)
		}
		clone.Crash()
		c.Leader(1)
		c.appendN("n3", "a", 1)
		c.checkHeads("a", 12)
	})
}
