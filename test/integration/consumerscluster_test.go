package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Consumers connected to any node continue after the shard's leader is lost. No event is lost, and streams keep their
// order.
func TestConsumersSurviveFailover(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		applySubscription(t, c.Node("n1"), "mails", `{"topic":"orders","from":"start"}`)
		c.appendN("n1", "first", 1)
		leader, all := c.Leader(1), &deliveryLog{}
		left := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(name string) bool { return name == leader })
		for _, name := range []string{leader, left[0]} {
			subscribe(t, c.Client(name, left[1]), "mails", client.SubscribeOptions{Concurrency: 3}, func(_ context.Context, d *client.Delivery) error {
				all.record(d)
				return nil
			})
		}
		const events = 60
		for i := range events {
			if i == events/2 {
				c.Await("some events are processed", func() bool { return all.has(5) })
				c.Crash(leader)
			}
			c.appendN(left[0], fmt.Sprint("k", i%3), 1)
		}
		first := func(k, r int) int {
			all.mu.Lock()
			defer all.mu.Unlock()
			return slices.Index(all.done, fmt.Sprintf("k%d/%d", k, r))
		}
		for k := range 3 {
			for r := 1; r <= events/3; r++ {
				c.Await(fmt.Sprintf("k%d/%d is done", k, r), func() bool { return first(k, r) >= 0 })
				if r > 1 && first(k, r) < first(k, r-1) {
					t.Errorf("k%d/%d was delivered before its predecessor", k, r)
				}
			}
		}
	})
}

// BenchmarkIdleConsumer measures the latency from commit to delivery on an otherwise idle server.
func BenchmarkIdleConsumer(b *testing.B) {
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP = b.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	// The fixture's disk never syncs, which would distort the result.
	n := testcluster.NewNode(b, c, node.WithFS(vfs.OS()))
	n.Start()
	defer n.Stop()
	one := resource.Item{Kind: "subscription", Name: "mails", Spec: json.RawMessage(`{"topic":"orders","from":"start"}`)}
	if _, _, err := n.Host().Meta().ApplyResources(b.Context(), resource.ChangeSet{Items: []resource.Item{one}, Salt: "x"}); err != nil {
		b.Fatal(err)
	}
	cl := n.Client()
	defer cl.Close()
	received := make(chan time.Time, 1)
	go cl.Subscribe(b.Context(), "mails", func(context.Context, *client.Delivery) error {
		received <- time.Now()
		return nil
	}, client.SubscribeOptions{})
	var took []time.Duration
	for i := range b.N {
		if _, err := cl.Append(b.Context(), client.Append{Topic: "orders", Key: fmt.Sprint(i), Events: []client.Event{{Type: "Paid"}}}); err != nil {
			b.Fatal(err)
		}
		committed := time.Now()
		took = append(took, max((<-received).Sub(committed), 0))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "p99-ms")
}
