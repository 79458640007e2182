package integration

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	httpsink "github.com/gesta-db/gesta/internal/subscription/sink/http"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// eventsOfTypes returns an event for each letter, which is its type. The IDs start with prefix.
func eventsOfTypes(prefix, types string) (events []client.Event) {
	for i, typ := range types {
		events = append(events, client.Event{ID: fmt.Sprint(prefix, "-", i), Type: string(typ), Data: []byte(`{}`)})
	}
	return events
}

// Every node marks the last matching event of each commit, regardless of filters, order and limits.
func TestCommitEndsOnAnyNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 3, 1)
		log := c.Client("n1")
		if _, err := log.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(3)); err != nil {
			t.Fatal(err)
		}
		random := rand.New(rand.NewPCG(1, 1))
		ends := map[string]map[string]bool{"": {}, "A": {}} // by type filter and event ID
		counts := map[string]uint64{}
		for i := range 20 {
			types := []string{"A", "B", "AB", "BA", "AAB", "ABAB"}[random.IntN(6)]
			events := eventsOfTypes(fmt.Sprint(i), types)
			a := client.Append{Topic: "orders", Key: fmt.Sprint(i % 7), Events: events, States: []client.EntityState{{Type: "Order", Data: []byte(`{}`)}}}
			if _, err := log.Append(testcluster.Context(t), a); err != nil {
				t.Fatal(err)
			}
			ends[""][events[len(events)-1].ID] = true
			if last := strings.LastIndex(types, "A"); last >= 0 {
				ends["A"][events[last].ID] = true
			}
			counts[""], counts["A"] = counts[""]+uint64(len(types)), counts["A"]+uint64(strings.Count(types, "A"))
		}
		for _, n := range c.Running() {
			reader := n.PinnedClient()
			for range 20 {
				typ := []string{"", "A"}[random.IntN(2)]
				o := client.ReadOptions{
					CommitEnds: true, Types: strings.Fields(typ), Limit: random.Uint64N(8), ByTime: random.IntN(2) == 0, WithStates: random.IntN(2) == 0,
				}
				seen := map[string]bool{}
				for before := -1; len(seen) > before; { // resume until a read returns nothing
					before = len(seen)
					r := reader.Read(testcluster.Context(t), client.TopicScope("orders"), o)
					for e, err := range r.All() {
						if err != nil {
							t.Fatal(err)
						}
						if e.EndsCommit != ends[typ][e.ID] || seen[e.ID] {
							t.Fatalf("%s, %+v: event %s ends its commit: %v; is a duplicate: %v", n.Name, o, e.ID, e.EndsCommit, seen[e.ID])
						}
						seen[strings.Clone(e.ID)] = true
					}
					if o.Limit > 0 && uint64(len(seen)-before) > o.Limit {
						t.Fatalf("%s, %+v: read %d events", n.Name, o, len(seen)-before)
					}
					o.From = "pos:" + r.Position()
				}
				if uint64(len(seen)) != counts[typ] {
					t.Fatalf("%s, %+v: read %d events, want %d", n.Name, o, len(seen), counts[typ])
				}
			}
		}
	})
}

func TestCommitEndsOverHTTP(t *testing.T) {
	testkit.Slow(t, "runs in real time")
	t.Parallel()
	n := testcluster.StartNode(t, node.WithSink("http", func(s *resource.Subscription) (subscription.OpenedSink, error) {
		sink, err := httpsink.Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
		return subscription.OpenedSink{Sink: sink}, err
	}))
	var mu sync.Mutex
	var requests []string
	done := make(chan struct{})
	hook := testcluster.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var events []struct {
			ID  string
			End bool `json:"gestacommitend"`
		}
		err := json.NewDecoder(r.Body).Decode(&events)
		mu.Lock()
		defer mu.Unlock()
		switch requests = append(requests, fmt.Sprint(events, err, r.Header.Get("Idempotency-Key") != "")); len(requests) {
		case 1:
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		case 3:
			close(done)
		}
	}))
	for _, commit := range [][]client.Append{
		{{Topic: "orders", Key: "a", Events: eventsOfTypes("a", "AB")}, {Topic: "orders", Key: "b", Events: eventsOfTypes("b", "A")}},
		{{Topic: "orders", Key: "c", Events: eventsOfTypes("c", "A")}},
	} {
		if _, err := n.Client().Commit(testcluster.Context(t), commit); err != nil {
			t.Fatal(err)
		}
	}

	for query, want := range map[string]int{"": 0, "commit_ends=true": 2, "commit_ends=true&limit=2": 0, "commit_ends=true&limit=3": 1} {
		for accept, mark := range map[string]string{
			"application/json": `"ends_commit":true`, "application/x-ndjson": `"ends_commit":true`, "application/cloudevents-batch+json": `"gestacommitend":true`,
		} {
			if body, _ := readAs(t, n, "/v1/topics/orders/events?"+query, accept); strings.Count(body, mark) != want {
				t.Errorf("%s as %s: want %d marks in %s", query, accept, want, body)
			}
		}
	}
	backwards := n.Client().Read(testcluster.Context(t), client.TopicScope("orders"), client.ReadOptions{CommitEnds: true, Backwards: true})
	defer backwards.Close()
	if _, err := backwards.Next(); client.CodeOf(err) != client.CodeInvalid {
		t.Errorf("a backward read returned %v", err)
	}

	applyAt(t, n, fmt.Sprintf("{kind: subscription, name: commits, topic: orders, from: start, order: strict, retry: {every: 10ms}, to: {http: {url: %q, per_commit: true}}}", hook.URL))
	select {
	case <-done:
	case <-time.After(testkit.Timeout):
	}
	mu.Lock()
	defer mu.Unlock()
	const first = "[{a-0 false} {a-1 false} {b-0 true}] <nil> true"
	if want := []string{first, first, "[{c-0 true}] <nil> true"}; !slices.Equal(requests, want) {
		t.Errorf("the webhook received %q, want %q", requests, want)
	}
}
