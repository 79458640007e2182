package integration

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// discoveringNodes returns nodes that know each other's addresses, but have no list of initial members.
func discoveringNodes(t *testing.T, founders int64, names ...string) *testCluster {
	c := newTestCluster(t)
	var addrs []string
	for _, name := range names {
		addrs = append(addrs, c.Add(name).Config.Cluster.PeerListen)
	}
	for _, name := range names {
		conf := c.Node(name).Config
		conf.Cluster.Join, conf.Cluster.Founders = strings.Join(addrs, ","), founders
		c.Node(name).Config = conf
	}
	return c
}

// checkSameCluster checks that the named nodes belong to the same cluster.
func (c *testCluster) checkSameCluster(names ...string) {
	c.t.Helper()
	for _, name := range names {
		if got, want := c.Host(name).Identity(), c.Host(names[0]).Identity(); got.Cluster != want.Cluster {
			c.t.Errorf("%s is in cluster %s, %s in %s", name, got.Cluster, names[0], want.Cluster)
		}
	}
}

// Three nodes discover each other and bootstrap one cluster, in any start order. A later node joins it.
func TestBootstrapByDiscovery(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := discoveringNodes(t, 3, "n1", "n2", "n3", "n4")
		c.Start("n1", "n2", "n3")
		if n := len(c.Host("n1").Identity().Founders); n != 3 {
			t.Errorf("%d founders", n)
		}
		c.Start("n4")
		c.checkSameCluster("n1", "n2", "n3", "n4")
	})
}

// If more nodes than needed start at once, some bootstrap the cluster and the rest join it.
func TestBootstrapWithSurplusNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := discoveringNodes(t, 1, "n1", "n2", "n3")
		c.Start("n1", "n2", "n3")
		if n := len(c.Host("n1").Identity().Founders); n != 1 {
			t.Errorf("%d founders", n)
		}
		c.checkSameCluster("n1", "n2", "n3")
	})
}

func TestFoundersSettingValidation(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		for _, change := range []func(*node.ClusterConfig){
			func(*node.ClusterConfig) {}, func(k *node.ClusterConfig) { k.Join, k.Founders = "127.0.0.1:1", -1 },
			func(k *node.ClusterConfig) { k.Join, k.Initial, k.NodeID = "127.0.0.1:1", "n1=127.0.0.1:1", "n1" },
		} {
			c := testcluster.DefaultConfig(t)
			c.Cluster.PeerListen, c.Cluster.Founders = "127.0.0.1:0", 3
			change(&c.Cluster)
			if err := c.Validate(); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "founders" {
				t.Error(err)
			}
		}
	})
}
