package integration

import (
	"fmt"
	"io"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// After two of three nodes are lost permanently, the third continues alone in a new history, and new nodes can join it.
func TestRecoveryFromQuorumLoss(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)
		c.checkHeads("a", 3)
		early := c.position("n1")
		c.Crash("n3") // n3 never receives the following events
		c.appendN("n1", "a", 2)
		late := c.position("n1")
		c.Crash("n1", "n2")

		if err := forceRecovery(t, c.Node("n3").Config.Data, datadir.Recovery{}); err != nil {
			t.Fatal(err)
		}
		c.Launch("n3")
		c.appendN("n3", "a", 4)
		c.checkHeads("a", 7)

		handle := shardOf(c.Node("n3"), 1)
		read := func(p position.Position) (int, error) {
			r, err := handle.Read(testcluster.Context(t), event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.AtPosition, Position: p}})
			if err != nil {
				return 0, err
			}
			defer r.Close()
			b, err := r.Next(testcluster.Context(t))
			return len(b.Events), err
		}
		if n, err := read(early); err != nil || n != 4 {
			t.Errorf("from before the fork: %d events, %v", n, err)
		}
		if _, err := read(late); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("from beyond the fork: %v", err)
		}
		if n, err := read(c.position("n3")); err != io.EOF || n != 0 {
			t.Errorf("from the end: %d events, %v", n, err)
		}

		c.joining("n4", "n3").Start()
		c.Await("n4 has everything", func() bool {
			l := c.Host("n4").Local(1)
			return l != nil && l.Status().LastOffset == 7 && l.Status().History == c.position("n3").History
		})
		if err := c.Node("n1").TryStart(testcluster.Context(t)); err == nil {
			c.Crash("n1")
			c.Await("n1 is not admitted", func() bool { _, member := c.memberOf(c.Node("n3"), "n1"); return !member })
		}
	})
}

// position returns the position at the end of shard 1.
func (c *testCluster) position(name string) (p position.Position) {
	c.t.Helper()
	c.Await(name+" returns the end of shard 1", func() bool { // fails during a leadership transfer
		var err error
		_, p, err = shardOf(c.Node(name), 1).Head(testcluster.Context(c.t), []byte("orders"), []byte("a"))
		return err == nil
	})
	return p
}

// Recovery is refused while other nodes are reachable, unless that is explicitly allowed. It then results in two
// independent clusters.
func TestRecoveryWithReachableNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)
		c.checkHeads("a", 3)
		c.Crash("n3")
		data := c.Node("n3").Config.Data
		if err := forceRecovery(t, data, datadir.Recovery{}); errs.CodeOf(err) != errs.Conflict {
			t.Fatalf("recovered while other nodes are reachable: %v", err)
		}
		c.Launch("n3") // the failed recovery changed nothing
		c.appendN("n3", "a", 1)
		c.Crash()

		if err := forceRecovery(t, data, datadir.Recovery{}); err != nil {
			t.Fatal(err)
		}
		c.Launch("n1", "n2")
		if err := c.Node("n3").TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Conflict {
			t.Fatalf("started after a recovery while other nodes are reachable: %v", err)
		}

		if err := forceRecovery(t, data, datadir.Recovery{AllowReachableNodes: true}); err != nil {
			t.Fatal(err)
		}
		c.Launch("n3")
		c.appendN("n1", "a", 1)
		c.appendN("n3", "b", 1)
		old, made := c.Host("n1").Identity().Cluster, c.Host("n3").Identity().Cluster
		if old == made || event.OriginalCluster(made) != old {
			t.Errorf("the recovered node is in cluster %s, the others in %s", made, old)
		}
		if _, _, err := shardOf(c.Node("n3"), 1).Head(testcluster.Context(t), []byte("orders"), []byte("a")); err != nil {
			t.Error(err)
		}
		for _, name := range []string{"n1", "n2"} {
			c.Await(name+" reports that n3 was recovered from its data", func() bool {
				s, err := gestav1.NewNodeClient(c.Node(name).Gateway().AdminConn(gateway.Caller{})).Status(testcluster.Context(t), &gestav1.StatusRequest{})
				return err == nil && !s.Ready && strings.Contains(fmt.Sprint(s.Reasons), "node n3 was split into a new cluster")
			})
		}
		c.Await("n3 is ready", func() bool { ready, _ := c.Node("n3").Gateway().Ready(); return ready })
		c.Crash("n3")
		c.remove("n1", "n3", false)
		c.Await("n2 is ready again", func() bool { ready, _ := c.Node("n2").Gateway().Ready(); return ready })
		c.Start("n3") // an ordinary restart
		if again := c.Host("n3").Identity().Cluster; again != made {
			t.Errorf("after a restart the cluster ID is %s, want %s", again, made)
		}
	})
}

// A recovered node grows to a three-node cluster, which then tolerates the loss of the recovered node itself.
func TestGrowClusterAfterRecovery(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)
		c.checkHeads("a", 3)
		c.Crash()
		if err := forceRecovery(t, c.Node("n3").Config.Data, datadir.Recovery{}); err != nil {
			t.Fatal(err)
		}
		c.Start("n3")
		for _, name := range []string{"n4", "n5"} {
			c.joining(name, "n3").Start()
		}
		c.Await("all three nodes are voters and the joint configuration has ended", func() bool {
			votes := func(c replica.Conf) bool { return len(c.Voters) == 3 && len(c.VotersOutgoing) == 0 }
			for _, name := range []string{"n3", "n4", "n5"} {
				l := c.Host(name).Local(1)
				if l == nil || !votes(l.Status().Conf) || !votes(c.Host(name).Meta().Status().Conf) {
					return false
				}
			}
			return true
		})
		c.Crash("n3")
		c.appendN("n4", "a", 1)
		c.checkHeads("a", 4)
	})
}

// A recovered node that never had a replica of a shard recreates it empty, and serves it.
func TestRecoveryRecreatesMissingShard(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3", "n4"}
		c := newTestCluster(t, names...)
		c.Start()
		c.awaitSettled("n1", 1, 1, c.shardVoters("n1", 1)...)
		left := c.nodesWithout(1)[0]
		c.Crash()
		if err := forceRecovery(t, c.Node(left).Config.Data, datadir.Recovery{}); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), "no replica of shard 1") {
			t.Fatalf("recovered a directory that lacks a shard: %v", err)
		}
		if err := forceRecovery(t, c.Node(left).Config.Data, datadir.Recovery{AllowMissingShards: true}); err != nil {
			t.Fatal(err)
		}
		c.Launch(left)
		c.appendN(left, "a", 2)
		c.checkHeads("a", 2)
	})
}
