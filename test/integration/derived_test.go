package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const largeItems = `
kind: source
name: large-items
topic: large-items
events:
  topic: orders
  types: [OrderPlaced]
  split: data.items
  where: item.price > 50
  key: item.sku
  type: ItemOrdered
  data: '{"order": key, "n": item.n}'
`

type orderedItem struct {
	SKU   string `json:"sku,omitempty"`
	Order string `json:"order,omitempty"`
	Price int    `json:"price,omitempty"`
	N     int    `json:"n"`
}

// placeOrders appends orders of up to four items until ctx is done. It ignores errors, because the test treats the log
// as the source of truth.
func placeOrders(ctx context.Context, c *client.Client, worker int) {
	for i := 0; ctx.Err() == nil; i++ {
		<-time.After(10 * time.Millisecond)
		var order struct {
			Items []orderedItem `json:"items"`
		}
		for n := range i % 5 {
			order.Items = append(order.Items, orderedItem{SKU: fmt.Sprint("sku-", (i+n)%11), Price: 20 * (1 + (i+n)%5), N: 10*i + n})
		}
		data, _ := json.Marshal(order)
		_, _ = c.Append(ctx, client.Append{
			Topic: "orders", Key: fmt.Sprint("o-", worker, "-", i%3), Events: []client.Event{{Type: "OrderPlaced", Data: data}},
		})
	}
}

// itemsOf computes the expected derived events from the orders: the expensive items, in order, keyed by SKU and order.
func itemsOf(t *testing.T, c *client.Client) (items map[string][]int, total int) {
	t.Helper()
	items = map[string][]int{}
	orders, _ := readAll(t, c, "orders", 0, client.ReadOptions{})
	for _, e := range orders {
		var order struct{ Items []orderedItem }
		if err := json.Unmarshal(e.Data, &order); err != nil {
			t.Fatal(err)
		}
		for _, item := range order.Items {
			if item.Price > 50 {
				of := item.SKU + " of " + e.Key
				items[of], total = append(items[of], item.N), total+1
			}
		}
	}
	return items, total
}

// compareItems waits until the derived topic has the expected number of events, and compares them with the orders.
func compareItems(t *testing.T, c *client.Client) {
	t.Helper()
	var want map[string][]int
	var total int
	var made []*client.Recorded
	testkit.Eventually(t, "all items are derived", func() bool { // an abandoned append may still be committed
		want, total = itemsOf(t, c)
		made, _ = readAll(t, c, "large-items", 0, client.ReadOptions{})
		return len(made) == total
	})
	got := map[string][]int{}
	for _, e := range made {
		var item orderedItem
		if err := json.Unmarshal(e.Data, &item); err != nil || e.Type != "ItemOrdered" {
			t.Fatalf("%s %s: %v", e.Type, e.Data, err)
		}
		of := e.Key + " of " + item.Order
		got[of] = append(got[of], item.N)
	}
	if diff := cmp.Diff(want, got); diff != "" || total == 0 {
		t.Errorf("of %d items: %s", total, diff)
	}
}

// TestDerivedTopicAcrossShards derives a two-shard topic from a three-shard topic, while nodes fail under load.
func TestDerivedTopicAcrossShards(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 3, 3)
		all := c.Client()
		if _, err := all.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(3)); err != nil {
			t.Fatal(err)
		}
		text := "kind: topic\nname: large-items\npartitions: 2\n---" + largeItems
		if _, _, err := all.Apply(testcluster.Context(t), []client.Declarations{{Name: "items.yaml", Text: []byte(text)}}); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var load sync.WaitGroup
		for worker := range 3 {
			load.Go(func() { placeOrders(ctx, all, worker) })
		}
		grows := func() {
			t.Helper()
			var before uint64
			events := func() uint64 {
				found, err := all.Topic(testcluster.Context(t), "large-items")
				if err != nil {
					return 0
				}
				return found.Events
			}
			testkit.Eventually(t, "the topic exists", func() bool { before = events(); return before > 0 })
			testkit.Eventually(t, "the topic grows", func() bool { return events() > before+50 })
		}
		for _, shard := range []uint32{1, 2} {
			grows()
			name := c.Leader(shard)
			c.Crash(name)
			grows()
			c.Launch(name)
		}
		stop()
		load.Wait()
		compareItems(t, all)
		_, shards := readAll(t, all, "large-items", 0, client.ReadOptions{})
		if slices.Sort(shards); len(slices.Compact(shards)) != 2 {
			t.Errorf("the derived topic is on shards %v", shards)
		}
	})
}

// TestDerivedTopicLifecycle previews a derived topic with a dry run, and then creates, changes and deletes it.
func TestDerivedTopicLifecycle(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c := n.Client()
		apply := func(text string, opts ...client.ApplyOption) []string {
			t.Helper()
			effects, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Name: "items.yaml", Text: []byte(text)}}, opts...)
			if err != nil {
				t.Fatal(err)
			}
			return effects[0].Notes
		}
		order := func(data string) {
			t.Helper()
			if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "1", Events: []client.Event{{Type: "OrderPlaced", Data: []byte(data)}}}); err != nil {
				t.Fatal(err)
			}
		}
		types := func(want ...string) {
			t.Helper()
			var got []string
			testkit.Eventually(t, strings.Join(want, " "), func() bool {
				made, _ := readAll(t, c, "large-items", 0, client.ReadOptions{})
				got = nil
				for _, e := range made {
					got = append(got, e.Type)
				}
				return len(got) >= len(want)
			})
			if !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
		order(`{"items":[{"sku":"a","price":51,"n":1}]}`)
		if notes := strings.Join(apply(largeItems, client.DryRun()), "\n"); !strings.Contains(notes, `produces 1, such as large-items/a ItemOrdered {"order":"1","n":1}`) {
			t.Errorf("the dry run reported %q", notes)
		}
		slip := strings.ReplaceAll(largeItems, "topic: orders", "topic: order")
		if notes := strings.Join(apply(slip, client.DryRun()), "\n"); !strings.Contains(notes, "topic order does not exist yet; did you mean orders?") {
			t.Errorf("nonexistent input topic: %q", notes)
		}
		apply(largeItems)
		order(`{"items":[{"sku":"a","price":"much","n":2}]}`)
		types("ItemOrdered", "gesta.refused")
		change := func(text string) { // later events use the new definition
			t.Helper()
			apply(text)
			if err := c.PauseSource(testcluster.Context(t), "large-items", false); err != nil {
				t.Fatal(err)
			}
			if err := c.ResumeSource(testcluster.Context(t), "large-items", false); err != nil {
				t.Fatal(err)
			}
		}
		change(strings.ReplaceAll(largeItems, "ItemOrdered", "ItemSold"))
		order(`{"items":[{"sku":"a","price":52,"n":3}]}`)
		types("ItemOrdered", "gesta.refused", "ItemSold")
		// A newly added input topic is read from its start, although the source's checkpoint is past it.
		if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "offers", Key: "1", Events: []client.Event{{Type: "OrderPlaced", Data: []byte(`{"items":[{"sku":"b","price":60,"n":5}]}`)}}}); err != nil {
			t.Fatal(err)
		}
		order(`{"items":[]}`)
		apply(strings.NewReplacer("topic: orders", "topics: [orders, offers]", "ItemOrdered", "ItemWanted").Replace(largeItems))
		types("ItemOrdered", "gesta.refused", "ItemSold", "ItemWanted")
		if err := c.DeleteResource(testcluster.Context(t), "source", "large-items"); err != nil {
			t.Fatal(err)
		}
		order(`{"items":[{"sku":"a","price":53,"n":4}]}`)
		second := strings.ReplaceAll(largeItems, "ItemOrdered", "ItemAgain")
		_, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Name: "items.yaml", Text: []byte(second)}})
		if err == nil || !strings.Contains(err.Error(), "derived twice") {
			t.Fatalf("applying the deleted source returned %v", err)
		}
		// derived in one commit, which groups events by stream
		apply(second, client.Force())
		types("ItemOrdered", "gesta.refused", "ItemSold", "ItemWanted", "ItemAgain", "ItemAgain", "ItemAgain", "gesta.refused")
	})
}

// TestDerivedTopicOfACrashedNode repeatedly crashes a node that is appending and deriving events. The derived topic must
// end up with each expected event exactly once, in order.
func TestDerivedTopicOfACrashedNode(t *testing.T) {
	testkit.Slow(t, "restarts a node under load")
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		noError(t, applyText(t, n, largeItems))
		for range 3 {
			db := n.Client()
			ctx, stop := context.WithCancel(t.Context())
			var load sync.WaitGroup
			for worker := range 3 {
				load.Go(func() { placeOrders(ctx, db, worker) })
			}
			<-time.After(time.Duration(200+testkit.Random.IntN(500)) * time.Millisecond)
			n.Crash()
			stop()
			load.Wait()
			n.Start()
		}
		compareItems(t, n.Client())
	})
}
