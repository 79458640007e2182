package integration

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A node that cannot write its meta log gives up leadership, reports the failure, and keeps serving through the other
// nodes.
func TestMetaLogWriteFailure(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		faults := map[string]*faultyNode{}
		for _, n := range c.Nodes() {
			faults[n.Name] = newFaultyNode(n)
		}
		c.Start()
		c.appendN("n1", "a", 1)
		for _, leads := range []string{"the meta group too", "not the meta group"} {
			broken := c.Leader(1)
			other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[broken]
			metaLeader := broken
			if leads == "not the meta group" {
				metaLeader = other
			}
			c.Await(metaLeader+" leads the meta group", func() bool {
				_ = c.Host(other).TransferShard(testcluster.Context(t), 0, metaLeader)
				return c.Host(other).Name(c.Host(other).Meta().Status().Leader) == metaLeader
			})
			faults[broken].disk.Fail(faultfs.Rule{Op: faultfs.SyncData, Path: filepath.Join(c.Node(broken).Config.Data, "meta", "*")})
			topic := strings.ReplaceAll(leads, " ", "-")
			// triggers a write, whose outcome is unknown if the meta leader fails
			_ = c.Host(other).DrainNode(testcluster.Context(t), other, false)

			c.Await(broken+" is not ready and reports why", func() bool {
				ready, checks := c.Node(broken).Gateway().Ready()
				return !ready && strings.Contains(checks[0].Reason, "the meta group stopped on this node")
			})
			c.Await("another leads", func() bool { return c.Leader(1) != broken })
			c.Await(other+" sees the stopped replica", func() bool { return c.seesStopped(other, broken) })
			if !hasMetrics(t, c.Node(broken), `gesta_shard_stopped{shard="0"} 1`) {
				t.Error("gesta_shard_stopped is not 1 for the meta group")
			}
			put(t, dial(t, c.Node(broken)), topic, "a")
			put(t, dial(t, c.Node(broken)), topic+"-again", "a")
			if err := c.Host(broken).DrainNode(testcluster.Context(t), other, false); err != nil {
				t.Errorf("a change through %s: %v", broken, err)
			}

			c.Crash(broken)
			c.Start(broken)
		}
	})
}
