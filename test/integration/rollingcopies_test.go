package integration

import (
	"testing"
)

// Each node is backed up in turn, as during an upgrade, and later all backups are restored. The cluster must continue
// from the newest backup, although the nodes' records of each other are inconsistent.
func TestRestoreBackupsOfAllNodes(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.puts("n1", "a", 1)
	copies := map[string][2]string{}
	for i, name := range []string{"n1", "n2", "n3"} {
		c.until(name+" has all acknowledged events", func() bool {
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
		c.drop(name)
		dir, older := c.copyOf(name, ".")
		copies[name] = [2]string{dir, older}
		c.startRecorded(name)
		c.leader(1)
		c.puts([]string{"n2", "n3", "n1"}[i], "a", 2)
	}
	for name := range copies {
		c.drop(name)
	}
	for _, paths := range copies {
		c.putBack(paths[0], paths[1])
	}
	c.start("n1", "n2", "n3")
	c.leader(1)
	c.heads("a", 5)
	c.puts("n1", "a", 1)
	c.heads("a", 6)
}
