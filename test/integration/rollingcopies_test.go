package integration

import (
	"testing"
)

// Each node is backed up in turn, as during an upgrade, and later all backups are restored. The cluster must continue
// from the newest backup, although the nodes' records of each other are inconsistent.
func TestRestoreBackupsOfAllNodes(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	copies := map[string][2]string{}
	for i, name := range []string{"n1", "n2", "n3"} {
		c.waitUntil(name+" has all acknowledged events", func() bool {
			newest, own := uint64(0), uint64(0)
			for other, n := range c.nodes {
				l := n.Internals().Host.Local(1)
				if l == nil {
					return false
				}
				last := l.Status().LastOffset
				if newest = max(newest, last); other == name {
					own = last
				}
			}
			return own == newest
		})
		c.kill(name)
		dir, older := c.copyDataDir(name, ".")
		copies[name] = [2]string{dir, older}
		c.startRecorded(name)
		c.leader(1)
		c.appendN([]string{"n2", "n3", "n1"}[i], "a", 2)
	}
	for name := range copies {
		c.kill(name)
	}
	for _, paths := range copies {
		c.restoreDataDir(paths[0], paths[1])
	}
	c.start("n1", "n2", "n3")
	c.leader(1)
	c.checkHeads("a", 5)
	c.appendN("n1", "a", 1)
	c.checkHeads("a", 6)
}
