package integration

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// A node that cannot write its meta log gives up leadership, reports the failure, and keeps serving through the other
// nodes.
func TestMetaLogWriteFailure(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	disks := map[string]*faultfs.FS{}
	for name := range c.conf {
		disks[name] = faultfs.New(vfs.OS())
		c.nodeOpts[name] = node.WithFS(disks[name])
	}
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	for _, leads := range []string{"the meta group too", "not the meta group"} {
		broken := c.leader(1)
		other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[broken]
		metaLeader := broken
		if leads == "not the meta group" {
			metaLeader = other
		}
		c.waitUntil(metaLeader+" leads the meta group", func() bool {
			_ = c.host(other).TransferShard(testContext(t), 0, metaLeader)
			return c.host(other).Name(c.host(other).Meta().Status().Leader) == metaLeader
		})
		disks[broken].Fail(faultfs.Rule{Op: faultfs.SyncData, Path: filepath.Join(c.conf[broken].Data, "meta", "*")})
		topic := strings.ReplaceAll(leads, " ", "-")
		// triggers a write, whose outcome is unknown if the meta leader fails
		_ = c.host(other).DrainNode(testContext(t), other, false)

		c.waitUntil(broken+" is not ready and reports why", func() bool {
			ready, checks := c.nodes[broken].Gateway().Ready()
			return !ready && strings.Contains(checks[0].Reason, "the meta group stopped on this node")
		})
		c.waitUntil("another leads", func() bool { return c.leader(1) != broken })
		c.waitUntil(other+" sees the stopped replica", func() bool { return c.seesStopped(other, broken) })
		if !hasMetrics(t, c.nodes[broken], `gesta_shard_stopped{shard="0"} 1`) {
			t.Error("gesta_shard_stopped is not 1 for the meta group")
		}
		put(t, dial(t, c.nodes[broken]), topic, "a")
		put(t, dial(t, c.nodes[broken]), topic+"-again", "a")
		if err := c.host(broken).DrainNode(testContext(t), other, false); err != nil {
			t.Errorf("a change through %s: %v", broken, err)
		}

		disks[broken].Heal()
		c.kill(broken)
		c.start(broken)
		c.waitUntil(broken+" is ready again", func() bool { return c.isReady(broken) })
	}
}
