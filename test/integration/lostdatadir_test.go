package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
)

// A replica that has lost its directory has forgotten what it acknowledged. If it restarted empty, it could form a
// quorum with the node that was down, and the events that only the other two had would be lost.
func TestReplicaWithLostDirectoryDoesNotVote(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.kill("n3")
	c.appendN("n1", "a", 4)
	c.kill("n1")
	c.kill("n2")
	if err := os.RemoveAll(filepath.Join(c.conf["n2"].Data, "shards", "0001")); err != nil {
		t.Fatal(err)
	}
	c.start("n2", "n3")
	c.waitUntil("n2 reports that its replica is stopped", func() bool {
		reason := c.host("n2").Stopped(1)
		return reason != nil && strings.Contains(reason.Error(), "gesta cluster remove")
	})
	c.start("n1")
	c.leader(1)
	c.checkHeads("a", 5)
	c.waitUntil("n2 is not ready, which stops a rolling restart", func() bool { ready, _ := c.nodes["n2"].Gateway().Ready(); return !ready })

	// The stopped replica counts as lost, so its node can be removed but no other node can.
	ctx := testContext(t)
	c.waitUntil("the other nodes see that n2's replica is stopped", func() bool { return c.seesStopped("n1", "n2") && c.seesStopped("n3", "n2") })
	c.waitUntil("n1 cannot be removed", func() bool { return errs.CodeOf(c.host("n3").Remove(ctx, "n1", false)) == errs.Conflict })
	c.remove("n3", "n2", false)
	c.voters(1, "n1", "n3")
	c.appendN("n1", "a", 1)
}

// seesStopped reports whether the named node knows that other has a stopped replica.
func (c *testCluster) seesStopped(name, other string) bool {
	for _, n := range c.host(name).Nodes() {
		if n.Member.Node == other {
			return slices.ContainsFunc(n.Health.Shards, func(s cluster.ShardHealth) bool { return s.Stopped != "" })
		}
	}
	return false
}

// A standalone node refuses to start if part of its data is missing, and explains the remedy.
func TestStandaloneNodeWithLostDirectory(t *testing.T) {
	for _, lost := range []string{"shards", filepath.Join("shards", "0001"), "meta"} {
		t.Run(lost, func(t *testing.T) {
			conf := testConfig(t, t.TempDir())
			n, err := node.Start(testContext(t), conf)
			if err != nil {
				t.Fatal(err)
			}
			put(t, dial(t, n), "orders", "a")
			if err := n.Close(testContext(t)); err != nil {
				t.Fatal(err)
			}
			if err := os.RemoveAll(filepath.Join(conf.Data, lost)); err != nil {
				t.Fatal(err)
			}
			if _, err := node.Start(testContext(t), conf); errs.CodeOf(err) != errs.Corrupt || !strings.Contains(err.Error(), "latest intact backup") {
				t.Fatalf("without %s: %v", lost, err)
			}
		})
	}
}

// A shard that fails to open does not affect the node's other shards.
func TestCorruptShardDoesNotAffectOthers(t *testing.T) {
	conf := testConfig(t, t.TempDir())
	n, err := node.Start(testContext(t), conf)
	if err != nil {
		t.Fatal(err)
	}
	put(t, dial(t, n), "orders", "a")
	if _, err := n.Internals().Host.AddShard(testContext(t), 1); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(n.Internals().Host.WaitServing(testContext(t), 2), n.Close(testContext(t))); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(conf.Data, "shards", "0002", "hardstate"), 10); err != nil {
		t.Fatal(err)
	}
	if n, err = node.Start(testContext(t), conf); err != nil {
		t.Fatal(err)
	}
	defer n.Close(testContext(t))
	put(t, dial(t, n), "orders", "a")
	if reason := n.Internals().Host.Stopped(2); reason == nil || errs.CodeOf(reason) != errs.Corrupt {
		t.Fatalf("the corrupt shard: %v", reason)
	}
}
