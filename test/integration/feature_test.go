package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A mixed-version cluster works at the feature level of the older release, and rejects features that it lacks. After
// the upgrade, the level rises and nodes of the older release can no longer join.
func TestMixedReleases(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Node("n3").Options = []node.Option{node.WithFeatureLevel(meta.FeatureCluster)}
		c.Start()
		for _, name := range []string{"n1", "n2", "n3"} {
			c.appendN(name, "a", 2)
		}
		c.checkHeads("a", 6)
		level := func(want uint32) {
			t.Helper()
			c.Await(fmt.Sprint("level ", want), func() bool {
				for _, n := range c.Running() {
					if n.Host().FeatureLevel() != want {
						return false
					}
				}
				return true
			})
		}
		level(meta.FeatureCluster)
		if _, err := c.Host("n1").AddShard(testcluster.Context(t), 3); err != nil {
			t.Fatal(err)
		}
		c.Await("n3 knows the new shard", func() bool { _, ok := c.Host("n3").Meta().Shard(2); return ok })
		for _, name := range []string{"n1", "n3"} {
			_, err := topicsOf(c.Node(name)).CreateTopic(testcluster.Context(t), &gestav1.CreateTopicRequest{Name: "wide", Partitions: 2})
			if e := errs.As(err); err == nil || e.Code != errs.Unsupported || e.Details["node"] != "n3" || !strings.Contains(e.Message, "level 2") {
				t.Fatalf("%s: a partitioned topic before n3 supports it: %v", name, err)
			}
		}
		if _, err := topicsOf(c.Node("n1")).CreateTopic(testcluster.Context(t), &gestav1.CreateTopicRequest{Name: "narrow"}); err != nil {
			t.Errorf("a topic on the first shard: %v", err)
		}

		c.Stop("n3")
		c.Node("n3").Options = nil
		c.Start("n3")
		level(meta.FeatureAutomatic)
		if _, err := topicsOf(c.Node("n3")).CreateTopic(testcluster.Context(t), &gestav1.CreateTopicRequest{Name: "wide", Partitions: 2}); err != nil {
			t.Errorf("a partitioned topic after all nodes support it: %v", err)
		}
		c.checkHeads("a", 6)

		c.Crash("n3")
		c.Options = []node.Option{node.WithFeatureLevel(meta.FeatureCluster)}
		if err := c.Node("n3").TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "newer") {
			t.Errorf("n3 is downgraded: %v", err)
		}
		if err := c.joining("n4", "n1").TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "n4") {
			t.Errorf("n4 joins with the older release: %v", err)
		}
	})
}

func TestApplyWarnsBeforeItPreventsRollback(t *testing.T) {
	const (
		plain   = "{kind: view, name: a, topic: t, columns: {x: data.x}}"
		history = "{kind: view, name: b, topic: t, columns: {x: data.x}, history: true}"
		caller  = "{kind: view, name: c, topic: t, columns: {x: caller.subject}}"
	)
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t, node.WithFeatureLevel(meta.FeatureViews))
		check := func(text, want string, options ...client.ApplyOption) {
			t.Helper()
			effects, _, err := n.Client().Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(text)}}, options...)
			noError(t, err)
			notes := fmt.Sprint(effects[0].Notes)
			if !strings.Contains(notes, want) || (want == "" && strings.Contains(notes, "feature level")) {
				t.Errorf("%s: got %s, want %q", text, notes, want)
			}
		}
		check(plain, "to 8")
		check(history, "not all nodes support", client.DryRun())
		n.Stop()
		n.Options = nil
		n.Start()
		n.Await("the upgrade is recorded", func() bool { return n.Host().Meta().SupportedFeatureLevel() == meta.MaxFeatureLevel })
		check(strings.Replace(plain, "data.x", "data.y", 1), "")
		check(caller, "from 8 to 9", client.DryRun())
		check(history, "from 8 to 9", client.DryRun())
		check(history, "from 8 to 9")
		check(caller, "")

		n = testcluster.StartNode(t) // a new cluster has no release to return to
		check(history, "")
	})
}
