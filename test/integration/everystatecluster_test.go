package integration

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// statesAt returns, for each event of a stock, the revision of the snapshot from which a load at that event starts. It
// equals the event's revision if the log has a snapshot for that event.
func statesAt(t *testing.T, n *testcluster.Node, key string, events uint64) (at []uint64) {
	t.Helper()
	for revision := uint64(1); revision <= events; revision++ {
		l, err := n.Internals().Router.Load(testcluster.Context(t), event.LoadSpec{
			Topic: []byte("stock"), Key: []byte(key), MaxRevision: revision, Accept: event.SnapshotSelector{All: true}, MaxBytes: 1, Barrier: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		at = append(at, l.Base)
	}
	return at
}

// TestEveryStateInCluster runs the handler on a follower and sends commands through every node. While one member runs
// an older release, commits use the format that it can read. Once all are upgraded and a resource is applied, commits
// store the state after each event, and consumers on any node receive it without a handler.
func TestEveryStateInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		const subscription = `{"topic":"stock","where":"key.startsWith(\"new\")","from":"start","with_state":true}`
		names := []string{"n1", "n2", "n3"}
		c := newTestCluster(t, names...)
		c.Node("n3").Options = []node.Option{node.WithFeatureLevel(meta.FeatureAutomatic)}
		c.Start()
		decider := "n1" // not n3, which is restarted
		if c.PinLeader(1) == decider {
			decider = "n2"
		}
		stop := attachService(t, c.Node(decider), client.Service{Name: "stocks", Kinds: []client.Kind{stocks("stock", 1)}})
		c.awaitServed("stock", 1)
		moves := func(age string, wantAt ...uint64) map[string]string {
			t.Helper()
			want := map[string]string{}
			for _, name := range names {
				key := age + " " + name
				moveAll(t, c.Client(name), "stock", key, want)
				if at := statesAt(t, c.Node(name), key, 7); !slices.Equal(at, wantAt) {
					t.Errorf("%s: the log has states at %v, want %v", key, at, wantAt)
				}
			}
			return want
		}
		one := resource.Item{Kind: "subscription", Name: "stocks", Spec: json.RawMessage(subscription)}
		_, _, err := c.Host("n1").Meta().ApplyResources(testcluster.Context(t), resource.ChangeSet{Items: []resource.Item{one}, Salt: "x"})
		if errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "n3") {
			t.Errorf("an apply while an older release is a member: %v", err)
		}
		moves("old", 0, 0, 3, 4, 4, 4, 7)

		c.Stop("n3")
		c.Node("n3").Options = nil
		c.Start("n3")
		c.Await("n3 is upgraded", func() bool { return c.Host("n1").Meta().SupportedFeatureLevel() == meta.MaxFeatureLevel })
		applySubscription(t, c.Node("n1"), "stocks", subscription)
		c.Await("the handler's node has the new feature level", func() bool { return c.Host(decider).FeatureLevel() == meta.FeatureResources })
		want := moves("new", 1, 2, 3, 4, 5, 6, 7)

		stop()
		var got states
		subscribe(t, c.Client("n3"), "stocks", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
			got.take(t, d)
			return nil
		})
		c.Await("all events are delivered", func() bool { return len(got.all()) == len(want) })
		if all := got.all(); !maps.Equal(all, want) {
			t.Errorf("got  %v\nwant %v", all, want)
		}
	})
}
