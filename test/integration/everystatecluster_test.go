package integration

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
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

// TestEveryStateInCluster runs the handler on a follower and sends commands through every node. Commits
// store the state after each event, and consumers on any node receive it without a handler.
func TestEveryStateInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		const subscription = `{"topic":"stock","from":"start","with_state":true}`
		names := []string{"n1", "n2", "n3"}
		c := newTestCluster(t, names...)
		c.Start()
		decider := "n1"
		if c.PinLeader(1) == decider {
			decider = "n2"
		}
		stop := attachService(t, c.Node(decider), client.Service{Name: "stocks", Kinds: []client.Kind{stocks("stock", 1)}})
		c.awaitServed("stock", 1)
		applySubscription(t, c.Node("n1"), "stocks", subscription)
		want := map[string]string{}
		for _, name := range names {
			moveAll(t, c.Client(name), "stock", name, want)
			if at := statesAt(t, c.Node(name), name, 7); !slices.Equal(at, []uint64{1, 2, 3, 4, 5, 6, 7}) {
				t.Errorf("%s: the log has states at %v, want one for each event", name, at)
			}
		}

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
