package integration

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

// A deployment can use a new feature as soon as the last node that it has upgraded is ready.
func TestReadyNodeDoesNotAskForItsUpgrade(t *testing.T) {
	for _, names := range [][]string{{"n1"}, {"n1", "n2", "n3"}} {
		testcluster.Run(t, func(t *testing.T) {
			c := newTestCluster(t, names...)
			upgraded := c.Node("n1")
			upgraded.Options = []node.Option{node.WithFeatureLevel(meta.FeatureLayouts)}
			c.Start()
			c.Stop("n1")
			upgraded.Options = nil
			upgraded.Start()
			ctx := testcluster.Context(t)
			for ready := false; !ready; ready, _ = upgraded.Host().Ready() {
				noError(t, ctx.Err())
				<-time.After(time.Millisecond)
			}
			group := c.Node(names[len(names)-1]).Host().Meta()
			noError(t, group.Refresh(ctx))
			noError(t, group.RequireFeatureLevel(ctx, meta.MaxFeatureLevel, "the test"))
		})
	}
}
