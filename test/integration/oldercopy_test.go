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
	"github.com/gesta-db/gesta/internal/node"
)

// copyDataDir copies a node's data directory, or a part of it, and returns the paths of the original and the copy.
func (c *testCluster) copyDataDir(name, part string) (from, to string) {
	c.t.Helper()
	from, to = filepath.Join(c.conf[name].Data, part), filepath.Join(c.t.TempDir(), "copy")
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
	for other := range c.nodes {
		for _, group := range []string{"meta", filepath.Join("shards", "0001")} {
			file := filepath.Join(c.conf[other].Data, group, "openings")
			before[file], _ = os.ReadFile(file) // missing if the replica has not been created yet
		}
	}
	c.start(name)
	for file, was := range before {
		c.waitUntil("the new run of "+name+" is recorded in "+file, func() bool {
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
			c := newTestCluster(t, "n1", "n2", "n3")
			c.start("n1", "n2", "n3")
			c.appendN("n1", "a", 1)
			c.kill("n1")
			dir, older := c.copyDataDir("n1", part)
			c.startRecorded("n1")
			c.leader(1)
			c.appendN("n3", "a", 1)
			c.kill("n3")
			c.appendN("n1", "a", 5)
			c.kill("n1")
			c.kill("n2")
			c.restoreDataDir(dir, older)
			c.start("n1", "n3")
			c.waitUntil("n1 reports that its data directory is an older copy", func() bool {
				return healthContains(c.nodes["n1"], "stale copy")
			})
			c.start("n2")
			c.leader(1)
			c.checkHeads("a", 7)
			c.appendN("n1", "a", 1)
			c.waitUntil("n1 has caught up", func() bool {
				return !healthContains(c.nodes["n1"], "stale copy")
			})
			c.kill("n2")
			c.appendN("n3", "a", 1)
			c.checkHeads("a", 9)
		})
	}
}

// If no running node can detect the older copy, the group continues without the events that only n2 has. The divergence
// is detected when n2 returns: its replica stops and counts toward no quorum.
func TestDivergedLogsAreDetected(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.kill("n1")
	dir, older := c.copyDataDir("n1", ".")
	c.kill("n3")
	c.start("n1")
	c.appendN("n1", "a", 5)
	c.kill("n1")
	c.kill("n2")
	c.restoreDataDir(dir, older)
	c.start("n1", "n3")
	c.appendN("n1", "b", 2)
	c.start("n2")
	c.waitUntil("n2 reports that its log has diverged", func() bool {
		reason := c.host("n2").Stopped(1)
		return reason != nil && strings.Contains(reason.Error(), "diverged")
	})
	c.waitUntil("n1 and n3 see the stopped replica", func() bool { return c.seesStopped("n1", "n2") && c.seesStopped("n3", "n2") })
	c.appendN("n3", "b", 1)
	c.checkHeads("b", 3)
	c.checkHeads("a", 1)
}

// healthContains reports whether the health of the node or of its shards contains the given text.
func healthContains(n *node.Node, what string) bool {
	for _, one := range n.Internals().Host.Nodes() {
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
	for name := range c.nodes {
		c.waitUntil(name+" is in contact with all members", func() bool {
			members := c.host(name).Nodes()
			return len(members) == len(c.nodes) && !slices.ContainsFunc(members, func(n cluster.Node) bool { return n.Unresponsive })
		})
	}
}

// Two processes run with copies of one data directory. The one that is not at the node's registered address is
// rejected, and the cluster keeps working.
func TestClonedNodeIsRejected(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.kill("n1")
	_, copied := c.copyDataDir("n1", ".")
	c.start("n1")
	c.leader(1)
	c.awaitConnected() // a clone is rejected only by nodes that are connected to the original
	conf := c.config("clone")
	conf.Cluster.NodeID, conf.Cluster.Initial, conf.Data = "n1", c.conf["n1"].Cluster.Initial, copied
	c.conf["clone"] = conf
	c.start("clone")
	clone := c.nodes["clone"]
	delete(c.nodes, "clone") // not a member of the cluster
	for range 5 {
		c.appendN("n1", "a", 1)
		c.appendN("n2", "a", 1)
	}
	c.checkHeads("a", 11)
	if ready, reason := clone.Gateway().Ready(); ready {
		t.Errorf("the clone is ready: %v", reason)
	}
	if err := clone.Close(canceledContext()); err != nil {
		t.Fatal(err)
	}
	c.leader(1)
	c.appendN("n3", "a", 1)
	c.checkHeads("a", 12)
}
