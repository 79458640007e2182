package integration

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// changePeerAddresses assigns new peer addresses to stopped nodes, and sets their seed addresses.
func (c *testCluster) changePeerAddresses(seeds func(addrs map[string]string) (initial, join string), names ...string) {
	addrs := map[string]string{}
	for _, name := range names {
		addrs[name] = testkit.Addr(c.t)
	}
	initial, join := seeds(addrs)
	for _, name := range names {
		conf := c.Node(name).Config
		conf.Cluster.PeerListen, conf.Cluster.Initial, conf.Cluster.Join = addrs[name], initial, join
		c.Node(name).Config = conf
	}
}

// awaitAddresses waits until every running node has the addresses of the others, and will have them after a restart.
func (c *testCluster) awaitAddresses() {
	c.t.Helper()
	c.Await("every node has the new addresses", func() bool {
		for _, n := range c.Running() {
			for _, m := range n.Host().Meta().Members() {
				if c.Node(m.Node).Node != nil && m.Peer != c.Node(m.Node).Config.Cluster.PeerListen {
					return false
				}
			}
		}
		return true
	})
	// A restarted node applies only the entries that it knows to be committed. The commit index is stored with the next
	// entry, so each node makes a change that has no effect.
	for _, n := range c.Running() {
		c.Await(n.Name+" stores the commit index", func() bool { return n.Host().DrainNode(testcluster.Context(c.t), n.Name, false) == nil })
	}
}

// A node registers its new address with a leader, but none can be elected until the moved nodes have found each other.
func TestMovedNodesFindEachOther(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		all := []string{"n1", "n2", "n3"}
		c.Start(all...)
		c.appendN("n1", "a", 1)
		revision := uint64(1)
		serve := func(names ...string) {
			t.Helper()
			c.Launch(names...)
			c.Leader(1)
			for _, n := range c.Running() {
				c.appendN(n.Name, "a", 1)
				revision++
			}
			c.checkHeads("a", revision)
			c.awaitAddresses()
		}

		c.Crash()
		c.changePeerAddresses(func(addrs map[string]string) (initial, join string) {
			var list []string
			for name, addr := range addrs {
				list = append(list, name+"="+addr)
			}
			return strings.Join(list, ","), ""
		}, all...)
		serve(all...)

		c.Crash()
		c.changePeerAddresses(func(addrs map[string]string) (initial, join string) { return "", addrs["n2"] }, all...)
		serve(all...)

		// A node that moves while another is down contacts the third at its last known address.
		c.Crash("n3", "n2")
		c.changePeerAddresses(func(map[string]string) (initial, join string) { return "", "" }, "n2")
		serve("n2")
		serve("n3")
	})
}
