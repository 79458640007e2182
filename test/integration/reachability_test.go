package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// memberStatus returns the state and reasons of the named member, as seen by the node named at.
func (c *testCluster) memberStatus(at, name string) string {
	got, err := clusterOf(c.Node(at)).GetNode(testcluster.Context(c.t), &gestav1.GetNodeRequest{NodeId: name})
	if err != nil {
		return err.Error()
	}
	return got.Node.State + ": " + strings.Join(got.Node.Reasons, "\n")
}

// All other nodes change their addresses while one node is down. When it returns, they contact it and give it their new
// addresses.
func TestRejoinAfterAllPeersChangeAddress(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n3")
		for _, name := range []string{"n1", "n2"} {
			initial := c.Node(name).Config.Cluster.Initial
			c.Crash(name)
			c.changePeerAddresses(func(map[string]string) (string, string) { return initial, "" }, name)
			c.Start(name)
			c.awaitAddresses()
		}
		c.Start("n3")
		c.appendN("n3", "a", 1)
	})
}

// A restarted node is not reported as stopping, although it has no leader with which to update its state. Unreachable
// nodes are reported with the addresses that were tried.
func TestRestartedNodeIsNotReportedAsStopping(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		for _, name := range []string{"n2", "n3", "n1"} {
			c.Stop(name)
		}
		c.Launch("n1")
		c.Await("n1 reports why n2 is unreachable", func() bool {
			message := c.memberStatus("n1", "n2")
			return strings.HasPrefix(message, gateway.NodeUnresponsive) && strings.Contains(message, c.Node("n2").Config.Cluster.PeerListen) && strings.Contains(message, "refused")
		})
		c.Await("n1 is not ready and reports why", func() bool {
			return strings.HasPrefix(c.memberStatus("n1", "n1"), gateway.NodeNotReady) && strings.Contains(c.memberStatus("n1", "n1"), c.Node("n2").Config.Cluster.PeerListen)
		})
	})
}

// If a machine is cloned with a node's data directory, the status reports the clone and the remedy.
func TestStatusReportsClonedNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n2") // the files of a running node cannot be copied consistently
		_, copied := c.copyDataDir("n2", ".")
		c.Start("n2")
		c.awaitConnected() // a clone is rejected only by nodes that are connected to the original
		c.startClone("n2", copied)
		c.Await("n1 names the clone", func() bool {
			return strings.Contains(c.memberStatus("n1", "n1"), "another process is running as node n2")
		})
		c.Await("the original is ready", func() bool { return strings.HasPrefix(c.memberStatus("n1", "n2"), gateway.NodeReady) })
	})
}

// A node that no peer can reach is not ready, and reports the address that they are trying.
func TestUnreachableNodeIsNotReady(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n3")
		unreachable := testkit.Addr(t)
		c.Node("n3").Config.Cluster.PeerAdvertise = unreachable
		c.Launch("n3")
		c.Await("n3 reports that it is unreachable", func() bool {
			message := c.memberStatus("n3", "n3")
			return strings.HasPrefix(message, gateway.NodeNotReady) && strings.Contains(message, unreachable) && strings.Contains(message, "--peer-advertise")
		})
		c.Await("n1 reports the address that it tries for n3", func() bool {
			return strings.Contains(c.memberStatus("n1", "n3"), unreachable)
		})
	})
}
