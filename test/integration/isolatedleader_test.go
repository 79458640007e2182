package integration

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// isolatableConn discards the traffic in both directions while isolated is set.
type isolatableConn struct {
	net.Conn
	isolated *atomic.Bool
}

func (c isolatableConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || !c.isolated.Load() {
			return n, err
		}
	}
}

func (c isolatableConn) Write(b []byte) (int, error) {
	if c.isolated.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// makeIsolatable returns the switches that cut each node off from its peers.
func makeIsolatable(c *testcluster.Cluster) map[string]*atomic.Bool {
	isolated := map[string]*atomic.Bool{"n1": {}, "n2": {}, "n3": {}}
	for _, n := range c.Nodes() {
		clientAddr := n.Config.GRPC
		n.WrapConn = func(conn net.Conn) net.Conn {
			if conn.LocalAddr().String() == clientAddr {
				return conn
			}
			return isolatableConn{conn, isolated[n.Name]}
		}
	}
	return isolated
}

// A leader that still answers its clients, but cannot reach its peers, is not mistaken for a node with a slow handler.
func TestCommandsLeaveAnIsolatedLeader(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		isolated := makeIsolatable(c.Cluster)
		c.Start()
		for _, n := range c.Nodes() {
			handler(t, n)
		}
		c.awaitServed("account", 3)
		leader := c.PinLeader(1)
		db := c.Client(leader)
		deposits(t, db, 1, 16)
		c.Settle()

		isolated[leader].Store(true)
		began := time.Now()
		deposits(t, db, 2, 16)
		if took := time.Since(began); took >= 10*time.Second {
			t.Errorf("the commands took %v of virtual time, which exceeds the default timeout", took)
		}
	})
}
