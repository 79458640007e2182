package integration

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestTopicCostDoesNotGrow counts the allocations of a whole node, including the components that watch the metadata,
// while topics are created one by one.
func TestTopicCostDoesNotGrow(t *testing.T) {
	testkit.Slow(t, "creates thousands of topics")
	testcluster.Run(t, func(t *testing.T) {
		n, next := testcluster.StartNode(t), 0
		applySubscription(t, n, "all", `{"topic":"tenant-*"}`)
		create := func(count int) {
			a := resource.ChangeSet{Salt: "x"}
			for ; len(a.Items) < count; next++ {
				a.Items = append(a.Items, resource.Item{Kind: resource.KindTopic, Name: fmt.Sprint("tenant-", next), Spec: []byte(`{"keep":{"age":"30d"}}`)})
			}
			if _, _, err := n.Host().Meta().ApplyResources(testcluster.Context(t), a); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		measure := func() uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for range 50 {
				create(1)
			}
			runtime.ReadMemStats(&after)
			return (after.Mallocs - before.Mallocs) / 50
		}
		create(10)
		few := measure()
		create(1000)
		create(1000)
		if many := measure(); many > 2*few {
			t.Errorf("creating a topic takes %d allocations among 2,000 topics, and %d among a few", many, few)
		}
	})
}
