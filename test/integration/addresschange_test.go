package integration

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// changePeerAddresses assigns new peer addresses to stopped nodes, and sets their seed addresses.
func (c *testCluster) changePeerAddresses(seeds func(addrs map[string]string) (initial, join string), names ...string) {
	addrs := map[string]string{}
	for _, name := range names {
		addrs[name] = testkit.FreeAddr(c.t)
	}
	initial, join := seeds(addrs)
	for _, name := range names {
		conf := c.conf[name]
		conf.Cluster.PeerListen, conf.Cluster.Initial, conf.Cluster.Join = addrs[name], initial, join
		c.conf[name] = conf
	}
}

// awaitAddresses waits until every running node has the addresses of the others, and will have them after a restart.
func (c *testCluster) awaitAddresses() {
	c.t.Helper()
	c.waitUntil("every node has the new addresses", func() bool {
		for _, n := range c.nodes {
			for _, m := range n.Internals().Host.Meta().Members() {
				if c.nodes[m.Node] != nil && m.Peer != c.conf[m.Node].Cluster.PeerListen {
					return false
				}
			}
		}
		return true
	})
	// A restarted node applies only the entries that it knows to be committed. The commit index is stored with the next
	// entry, so each node makes a change that has no effect.
	for name := range c.nodes {
		c.waitUntil(name+" stores the commit index", func() bool { return c.host(name).DrainNode(testContext(c.t), name, false) == nil })
	}
}

// A node registers its new address with a leader, but none can be elected until the moved nodes have found each other.
func TestMovedNodesFindEachOther(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	all := []string{"n1", "n2", "n3"}
	c.start(all...)
	c.appendN("n1", "a", 1)
	revision := uint64(1)
	serve := func(names ...string) {
		t.Helper()
		c.start(names...)
		c.leader(1)
		for name := range c.nodes {
			c.appendN(name, "a", 1)
			revision++
		}
		c.checkHeads("a", revision)
		c.awaitAddresses()
	}

	for _, name := range all {
		c.kill(name)
	}
	c.changePeerAddresses(func(addrs map[string]string) (initial, join string) {
		var list []string
		for name, addr := range addrs {
			list = append(list, name+"="+addr)
		}
		return strings.Join(list, ","), ""
	}, all...)
	serve(all...)

	for _, name := range all {
		c.kill(name)
	}
	c.changePeerAddresses(func(addrs map[string]string) (initial, join string) { return "", addrs["n2"] }, all...)
	serve(all...)

	// A node that moves while another is down contacts the third at its last known address.
	c.kill("n3")
	c.kill("n2")
	c.changePeerAddresses(func(map[string]string) (initial, join string) { return "", "" }, "n2")
	serve("n2")
	serve("n3")
}
