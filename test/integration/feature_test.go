package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// A mixed-version cluster works at the feature level of the older release, and rejects features that it lacks. After
// the upgrade, the level rises and nodes of the older release can no longer join.
func TestMixedReleases(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.nodeOpts["n3"] = node.WithFeatureLevel(meta.FeatureCluster)
	c.start("n1", "n2", "n3")
	for _, name := range []string{"n1", "n2", "n3"} {
		c.appendN(name, "a", 2)
	}
	c.checkHeads("a", 6)
	level := func(want uint32) {
		t.Helper()
		c.waitUntil(fmt.Sprint("level ", want), func() bool {
			for name := range c.nodes {
				if c.host(name).FeatureLevel() != want {
					return false
				}
			}
			return true
		})
	}
	level(meta.FeatureCluster)
	if _, err := c.host("n1").AddShard(testContext(t), 3); err != nil {
		t.Fatal(err)
	}
	c.waitUntil("n3 knows the new shard", func() bool { _, ok := c.host("n3").Meta().Shard(2); return ok })
	for _, name := range []string{"n1", "n3"} {
		_, err := topicsOf(c.nodes[name]).CreateTopic(testContext(t), &gestav1.CreateTopicRequest{Name: "wide", Partitions: 2})
		if e := errs.As(err); err == nil || e.Code != errs.Unsupported || e.Details["node"] != "n3" || !strings.Contains(e.Message, "level 2") {
			t.Fatalf("%s: a partitioned topic before n3 supports it: %v", name, err)
		}
	}
	if _, err := topicsOf(c.nodes["n1"]).CreateTopic(testContext(t), &gestav1.CreateTopicRequest{Name: "narrow"}); err != nil {
		t.Errorf("a topic on the first shard: %v", err)
	}

	if err := c.nodes["n3"].Close(testContext(t)); err != nil {
		t.Fatal(err)
	}
	delete(c.nodes, "n3")
	delete(c.nodeOpts, "n3")
	c.start("n3")
	level(meta.FeatureAutomatic)
	if _, err := topicsOf(c.nodes["n3"]).CreateTopic(testContext(t), &gestav1.CreateTopicRequest{Name: "wide", Partitions: 2}); err != nil {
		t.Errorf("a partitioned topic after all nodes support it: %v", err)
	}
	c.checkHeads("a", 6)

	c.kill("n3")
	if n, err := node.Start(testContext(t), c.conf["n3"], node.WithFeatureLevel(meta.FeatureCluster)); errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "newer") {
		t.Errorf("n3 is downgraded: %v", err)
		if n != nil {
			_ = n.Close(canceledContext())
		}
	}
	conf := c.config("n4")
	conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
	if n, err := node.Start(testContext(t), conf, node.WithFeatureLevel(meta.FeatureCluster)); errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "n4") {
		t.Errorf("n4 joins with the older release: %v", err)
		if n != nil {
			_ = n.Close(canceledContext())
		}
	}
}
