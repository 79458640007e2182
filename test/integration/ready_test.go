package integration

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func (c *testCluster) isReady(name string) bool {
	ready, _ := c.Node(name).Gateway().Ready()
	return ready
}

// The first shard is spread over the initial members' zones. A shard without a leader does not make the nodes unready,
// because that would take the other shards out of service too. The cluster status reports it instead.
func TestNodesStayReadyWithUnavailableShard(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3", "n4", "n5")
		for i, n := range c.Nodes() {
			n.Config.Cluster.Zone = []string{"a", "a", "a", "b", "c"}[i]
		}
		c.Start()
		c.appendN("n1", "a", 1)
		holders := c.Host("n1").Meta().Shards()[0].Replicas
		for _, name := range []string{"n4", "n5"} {
			if id, _ := c.memberOf(c.Node("n1"), name); !slices.Contains(holders, id) {
				t.Errorf("%s is alone in its zone and has no replica of shard 1", name)
			}
		}
		c.Crash(c.Host("n1").Name(holders[0]), c.Host("n1").Name(holders[1]))
		left := c.runningNames()
		c.Await("the status reports that shard 1 has no leader", func() bool {
			s, err := clusterOf(c.Node(left[0])).Status(testcluster.Context(t), &gestav1.ClusterStatusRequest{})
			logged := ""
			for _, n := range s.Nodes {
				logged += strings.Join(n.Reasons, "\n")
			}
			return err == nil && s.Groups[1].Leader == "" && strings.Contains(logged, "shard 1 has no leader")
		})
		for _, name := range left {
			c.Await(name+" is ready", func() bool { return c.isReady(name) })
		}
	})
}

// A rolling restart stops the next node once the previous one is ready. A ready node must therefore have caught up, or
// appends would stall.
func TestRestartedNodeIsReadyAfterCatchUp(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		for i, name := range []string{"n1", "n2", "n3"} {
			other := []string{"n2", "n3", "n1"}[i]
			c.appendN(name, "a", 1)
			c.Stop(name)
			c.appendN(other, "a", 3)
			release := make(chan struct{})
			c.Node(name).WrapFS = func(fsys vfs.FS) vfs.FS {
				disk := faultfs.New(fsys)
				// Skip the first write, which rewrites the latest batch when the log is opened.
				disk.Fail(faultfs.Rule{Op: faultfs.Write, Path: filepath.Join(c.Node(name).Config.Data, "shards", "*", "*.seg"), After: 1, Block: func() { <-release }})
				return disk
			}
			c.Launch(name)
			c.Await(name+" is a follower and is behind", func() bool {
				l := c.Host(name).Local(1)
				return l != nil && l.Leader() != 0 && c.Host(name).Meta().Refresh(testcluster.Context(t)) == nil
			})
			if c.isReady(name) {
				t.Errorf("%s is ready before it has caught up", name)
			}
			close(release)
			c.Await(name+" is ready", func() bool { return c.isReady(name) })
			if got := c.Host(name).Local(1).Status().LastOffset; got != uint64(4*(i+1)) {
				t.Errorf("%s is ready with %d events", name, got)
			}
		}
	})
}
