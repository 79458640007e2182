package integration

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A topic is deleted through one node while its first event is appended through another. In either order, an
// acknowledged event must end up in a topic that every node knows.
func TestTopicDeletionRacesWithAppend(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.PinLeader(1)
		deleted, kept := 0, 0
		for i := range 20 {
			name := fmt.Sprintf("topic-%d", i)
			if _, err := topicsOf(c.Node("n1")).CreateTopic(testcluster.Context(t), &gestav1.CreateTopicRequest{Name: name}); err != nil {
				t.Fatal(err)
			}
			c.Await("n2 knows it", func() bool { _, ok := c.Host("n2").Meta().Topic(name); return ok })
			var both sync.WaitGroup
			var removed, appended error
			both.Go(func() {
				_, removed = topicsOf(c.Node("n1")).DeleteTopic(testcluster.Context(t), &gestav1.DeleteTopicRequest{Name: name})
			})
			both.Go(func() {
				commit := gatewaytest.Commit(event.Expect{}, [2]string{name, "k"})
				commit.NoCreate = true
				_, _, appended = c.Node("n2").Gateway().Append(testcluster.Context(t), gateway.Caller{}, commit)
			})
			both.Wait()
			if (removed == nil) == (appended == nil) {
				t.Fatalf("%s: deleted %v, appended %v", name, removed, appended)
			}
			if removed == nil {
				deleted++
				continue
			}
			if kept++; errs.CodeOf(removed) != errs.Conflict {
				t.Errorf("%s has an event, and its deletion: %v", name, removed)
			}
			c.Await("every node knows "+name+", which has an event", func() bool {
				for _, n := range c.Running() {
					if _, ok := n.Host().Meta().Topic(name); !ok {
						return false
					}
				}
				return true
			})
		}
		t.Logf("%d were deleted, %d kept", deleted, kept)
	})
}

// TestDeleteTopicWithBufferedEvents checks that a subscription drops the buffered events of a deleted topic, even if the
// topic and one of its streams have been recreated.
func TestDeleteTopicWithBufferedEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x, got := newErasureFixture(t), &deliveryLog{}
		x.put("orders", "a", "1", "old")
		x.put("orders", "b", "2", "old")
		_, err := x.db.CreateTopic(t.Context(), "orders-eu") // keeps the lane and its buffer alive
		x.check(err)
		applySubscription(t, x.n, "mails", `{"topic":"orders*","from":"start"}`)
		x.n.Settle()
		_, err = x.db.DeleteTopicWithEvents(t.Context(), "orders", false)
		x.check(err)
		_, err = x.db.CreateTopic(t.Context(), "orders")
		x.check(err)
		x.put("orders", "a", "3", "new")

		leave := subscribe(t, x.db, "mails", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
			got.record(d)
			return nil
		})
		x.n.Settle()
		leave()
		if !slices.Equal(got.done, []string{"a/2"}) {
			t.Errorf("delivered %v, want [a/2]", got.done)
		}
	})
}
