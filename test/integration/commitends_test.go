package integration

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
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
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.addShards("n1", 3, 1)
	log := newClient(t, c.nodes["n1"])
	if _, err := log.CreateTopic(testContext(t), "orders", client.Partitioned(3)); err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 1))
	ends := map[string]map[string]bool{"": {}, "A": {}} // by type filter and event ID
	counts := map[string]uint64{}
	for i := range 20 {
		types := []string{"A", "B", "AB", "BA", "AAB", "ABAB"}[random.IntN(6)]
		events := eventsOfTypes(fmt.Sprint(i), types)
		a := client.Append{Topic: "orders", Key: fmt.Sprint(i % 7), Events: events, States: []client.EntityState{{Type: "Order", Data: []byte(`{}`)}}}
		if _, err := log.Append(testContext(t), a); err != nil {
			t.Fatal(err)
		}
		ends[""][events[len(events)-1].ID] = true
		if last := strings.LastIndex(types, "A"); last >= 0 {
			ends["A"][events[last].ID] = true
		}
		counts[""], counts["A"] = counts[""]+uint64(len(types)), counts["A"]+uint64(strings.Count(types, "A"))
	}
	for name, n := range c.nodes {
		reader := newClient(t, n)
		for range 20 {
			typ := []string{"", "A"}[random.IntN(2)]
			o := client.ReadOptions{
				CommitEnds: true, Types: strings.Fields(typ), Limit: random.Uint64N(8), ByTime: random.IntN(2) == 0, WithStates: random.IntN(2) == 0,
			}
			seen := map[string]bool{}
			for before := -1; len(seen) > before; { // resume until a read returns nothing
				before = len(seen)
				r := reader.Read(testContext(t), client.TopicScope("orders"), o)
				for e, err := range r.All() {
					if err != nil {
						t.Fatal(err)
					}
					if e.EndsCommit != ends[typ][e.ID] || seen[e.ID] {
						t.Fatalf("%s, %+v: event %s ends its commit: %v; is a duplicate: %v", name, o, e.ID, e.EndsCommit, seen[e.ID])
					}
					seen[strings.Clone(e.ID)] = true
				}
				if o.Limit > 0 && uint64(len(seen)-before) > o.Limit {
					t.Fatalf("%s, %+v: read %d events", name, o, len(seen)-before)
				}
				o.From = "pos:" + r.Position()
			}
			if uint64(len(seen)) != counts[typ] {
				t.Fatalf("%s, %+v: read %d events, want %d", name, o, len(seen), counts[typ])
			}
		}
	}
}

func TestCommitEndsOverHTTP(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir()), node.WithSink("http", func(s *resource.Subscription) (subscription.OpenedSink, error) {
		sink, err := httpsink.Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
		return subscription.OpenedSink{Sink: sink}, err
	}))
	var mu sync.Mutex
	var requests []string
	done := make(chan struct{})
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	defer hook.Close()
	for _, commit := range [][]client.Append{
		{{Topic: "orders", Key: "a", Events: eventsOfTypes("a", "AB")}, {Topic: "orders", Key: "b", Events: eventsOfTypes("b", "A")}},
		{{Topic: "orders", Key: "c", Events: eventsOfTypes("c", "A")}},
	} {
		if _, err := clientOf(t, n).Commit(testContext(t), commit); err != nil {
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
	backwards := clientOf(t, n).Read(testContext(t), client.TopicScope("orders"), client.ReadOptions{CommitEnds: true, Backwards: true})
	defer backwards.Close()
	if _, err := backwards.Next(); client.CodeOf(err) != client.CodeInvalid {
		t.Errorf("a backward read returned %v", err)
	}

	applyAt(t, n, fmt.Sprintf("{kind: subscription, name: commits, topic: orders, from: start, order: strict, retry: {every: 10ms}, to: {http: {url: %q, per_commit: true}}}", hook.URL))
	select {
	case <-done:
	case <-time.After(testTimeout):
	}
	mu.Lock()
	defer mu.Unlock()
	const first = "[{a-0 false} {a-1 false} {b-0 true}] <nil> true"
	if want := []string{first, first, "[{c-0 true}] <nil> true"}; !slices.Equal(requests, want) {
		t.Errorf("the webhook received %q, want %q", requests, want)
	}
}
