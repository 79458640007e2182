package integration

import (
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Each node is backed up in turn, as during an upgrade, and later all backups are restored. The cluster must continue
// from the newest backup, although the nodes' records of each other are inconsistent.
func TestRestoreBackupsOfAllNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		copies := map[string][2]string{}
		for i, name := range []string{"n1", "n2", "n3"} {
			c.Await(name+" has all acknowledged events", func() bool {
				newest, own := uint64(0), uint64(0)
				for _, n := range c.Running() {
					l := n.Host().Local(1)
					if l == nil {
						return false
					}
					last := l.Status().LastOffset
					if newest = max(newest, last); n.Name == name {
						own = last
					}
				}
				return own == newest
			})
			c.Crash(name)
			dir, older := c.copyDataDir(name, ".")
			copies[name] = [2]string{dir, older}
			c.startRecorded(name)
			c.Leader(1)
			c.appendN([]string{"n2", "n3", "n1"}[i], "a", 2)
		}
		c.Crash()
		for _, paths := range copies {
			c.restoreDataDir(paths[0], paths[1])
		}
		c.Launch("n1", "n2", "n3")
		c.Leader(1)
		c.checkHeads("a", 5)
		c.appendN("n1", "a", 1)
		c.checkHeads("a", 6)
	})
}
