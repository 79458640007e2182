package integration

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

func (c *testCluster) isReady(name string) bool {
	ready, _ := c.nodes[name].Gateway().Ready()
	return ready
}

// pausedClock is stopped until it is released, and then shows the system time.
type pausedClock struct {
	at       time.Time
	released atomic.Bool
}

func (c *pausedClock) Now() time.Time {
	if c.released.Load() {
		return time.Now()
	}
	return c.at
}

// The first shard is spread over the initial members' zones. A shard without a leader does not make the nodes unready,
// because that would take the other shards out of service too. The cluster status reports it instead.
func TestNodesStayReadyWithUnavailableShard(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3", "n4", "n5")
	now := &pausedClock{at: time.Now()} // the first shard waits only a few seconds for the nodes to register their zones
	for i, name := range []string{"n1", "n2", "n3", "n4", "n5"} {
		conf := c.conf[name]
		conf.Cluster.Zone = []string{"a", "a", "a", "b", "c"}[i]
		c.conf[name], c.nodeOpts[name] = conf, node.WithClock(now)
	}
	c.start("n1", "n2", "n3", "n4", "n5")
	c.leader(1)
	c.appendN("n1", "a", 1)
	now.released.Store(true)
	holders := c.host("n1").Meta().Shards()[0].Replicas
	for _, name := range []string{"n4", "n5"} {
		if id, _ := c.memberOf(c.nodes["n1"], name); !contains(holders, id) {
			t.Errorf("%s is alone in its zone and has no replica of shard 1", name)
		}
	}
	for _, name := range []string{c.host("n1").Name(holders[0]), c.host("n1").Name(holders[1])} {
		c.kill(name)
	}
	left := slices.Collect(maps.Keys(c.nodes))
	c.waitUntil("the status reports that shard 1 has no leader", func() bool {
		s, err := clusterOf(c.nodes[left[0]]).Status(testContext(t), &gestav1.ClusterStatusRequest{})
		logged := ""
		for _, n := range s.Nodes {
			logged += strings.Join(n.Reasons, "\n")
		}
		return err == nil && s.Groups[1].Leader == "" && strings.Contains(logged, "shard 1 has no leader")
	})
	for _, name := range left {
		c.waitUntil(name+" is ready", func() bool { return c.isReady(name) })
	}
}

// A rolling restart stops the next node once the previous one is ready. A ready node must therefore have caught up, or
// appends would stall.
func TestRestartedNodeIsReadyAfterCatchUp(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	for i, name := range []string{"n1", "n2", "n3"} {
		other := []string{"n2", "n3", "n1"}[i]
		c.appendN(name, "a", 1)
		if err := c.nodes[name].Close(testContext(t)); err != nil {
			t.Fatal(err)
		}
		delete(c.nodes, name)
		c.appendN(other, "a", 3)
		release, disk := make(chan struct{}), faultfs.New(vfs.OS())
		// Skip the first write, which rewrites the latest batch when the log is opened.
		disk.Fail(faultfs.Rule{Op: faultfs.Write, Path: filepath.Join(c.conf[name].Data, "shards", "*", "*.seg"), After: 1, Block: func() { <-release }})
		c.nodeOpts[name] = node.WithFS(disk)
		c.start(name)
		c.waitUntil(name+" is a follower and is behind", func() bool {
			l := c.host(name).Local(1)
			return l != nil && l.Leader() != 0 && c.host(name).Meta().Refresh(testContext(t)) == nil
		})
		if c.isReady(name) {
			t.Errorf("%s is ready before it has caught up", name)
		}
		close(release)
		c.waitUntil(name+" is ready", func() bool { return c.isReady(name) })
		if got := c.host(name).Local(1).Status().LastOffset; got != uint64(4*(i+1)) {
			t.Errorf("%s is ready with %d events", name, got)
		}
	}
}
