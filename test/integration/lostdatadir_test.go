package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A replica that has lost its directory has forgotten what it acknowledged. If it restarted empty, it could form a
// quorum with the node that was down, and the events that only the other two had would be lost.
func TestReplicaWithLostDirectoryDoesNotVote(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n3")
		c.appendN("n1", "a", 4)
		c.Crash("n1", "n2")
		if err := os.RemoveAll(filepath.Join(c.Node("n2").Config.Data, "shards", "0001")); err != nil {
			t.Fatal(err)
		}
		c.Launch("n2", "n3")
		c.Await("n2 reports that its replica is stopped", func() bool {
			reason := c.Host("n2").Stopped(1)
			return reason != nil && strings.Contains(reason.Error(), "gesta cluster remove")
		})
		c.Launch("n1")
		c.Leader(1)
		c.checkHeads("a", 5)
		c.Await("n2 is not ready, which stops a rolling restart", func() bool { ready, _ := c.Node("n2").Gateway().Ready(); return !ready })

		// The stopped replica counts as lost, so its node can be removed but no other node can.
		ctx := testcluster.Context(t)
		c.Await("the other nodes see that n2's replica is stopped", func() bool { return c.seesStopped("n1", "n2") && c.seesStopped("n3", "n2") })
		c.Await("n1 cannot be removed", func() bool { return errs.CodeOf(c.Host("n3").Remove(ctx, "n1", false)) == errs.Conflict })
		c.remove("n3", "n2", false)
		c.AwaitVoters(1, "n1", "n3")
		c.appendN("n1", "a", 1)
	})
}

// seesStopped reports whether the named node knows that other has a stopped replica.
func (c *testCluster) seesStopped(name, other string) bool {
	for _, n := range c.Host(name).Nodes() {
		if n.Member.Node == other {
			return slices.ContainsFunc(n.Health.Shards, func(s cluster.ShardHealth) bool { return s.Stopped != "" })
		}
	}
	return false
}

// A standalone node refuses to start if part of its data is missing, and explains the remedy.
func TestStandaloneNodeWithLostDirectory(t *testing.T) {
	testkit.Slow(t, "starts several nodes")
	for _, lost := range []string{"shards", filepath.Join("shards", "0001"), "meta"} {
		t.Run(lost, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				conf := testcluster.DefaultConfig(t)
				n := start(t, conf)
				put(t, dial(t, n), "orders", "a")
				n.Stop()
				if err := os.RemoveAll(filepath.Join(conf.Data, lost)); err != nil {
					t.Fatal(err)
				}
				if err := testcluster.NewNode(t, conf).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Corrupt || !strings.Contains(err.Error(), "latest intact backup") {
					t.Fatalf("without %s: %v", lost, err)
				}
			})
		})
	}
}

// A shard that fails to open does not affect the node's other shards.
func TestCorruptShardDoesNotAffectOthers(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf := testcluster.DefaultConfig(t)
		n := start(t, conf)
		put(t, dial(t, n), "orders", "a")
		if _, err := n.Host().AddShard(testcluster.Context(t), 1); err != nil {
			t.Fatal(err)
		}
		noError(t, n.Host().WaitServing(testcluster.Context(t), 2))
		n.Stop()
		if err := os.Truncate(filepath.Join(conf.Data, "shards", "0002", "hardstate"), 10); err != nil {
			t.Fatal(err)
		}
		n.Start()
		put(t, dial(t, n), "orders", "a")
		if reason := n.Host().Stopped(2); reason == nil || errs.CodeOf(reason) != errs.Corrupt {
			t.Fatalf("the corrupt shard: %v", reason)
		}
	})
}

func TestStandaloneNodeWithTruncatedSegment(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf := testcluster.DefaultConfig(t)
		n := start(t, conf)
		db := n.Client()
		large := client.Event{Type: "Filled", ContentType: "application/octet-stream", Data: make([]byte, conf.Limits.EventBytes/2)}
		for range conf.Limits.SegmentBytes/int64(len(large.Data)) + 2 {
			if _, err := db.Append(t.Context(), client.Append{Topic: "orders", Events: []client.Event{large}}); err != nil {
				t.Fatal(err)
			}
		}
		n.Stop()
		sealed := filepath.Join(conf.Data, "shards", "0001", "00000000000000000001.seg")
		if err := os.Truncate(sealed, conf.Limits.SegmentBytes/2); err != nil {
			t.Fatal(err)
		}
		err := testcluster.NewNode(t, conf).TryStart(testcluster.Context(t))
		if errs.CodeOf(err) != errs.Corrupt || strings.Count(err.Error(), "latest intact backup") != 1 {
			t.Fatal(err)
		}
	})
}
