package integration

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const renamedBuyerSchema = `
kind: schema
name: placed
topic: orders
type: Placed
aliases: [Created]
versions:
  0: {json: {type: object}}
  1: {json: {type: object}, migrate: {set: {buyer: 'data.customer + ""'}, drop: [customer]}}
`

// A read of the latest schema version upcasts old events, also from remote shards, and counts the events that cannot be
// migrated.
func TestUpcastingOnAnyNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 4, 1)
		log := c.Client("n1")
		if _, err := log.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(4)); err != nil {
			t.Fatal(err)
		}
		const keys = 12
		for i := range keys {
			e := client.Event{Type: "Created", Data: fmt.Appendf(nil, `{"customer":"Ann %d"}`, i)}
			if i == 7 {
				e.Data = []byte(`{"customer":4111}`)
			}
			if _, err := log.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: fmt.Sprint(i), Events: []client.Event{e}}); err != nil {
				t.Fatal(err)
			}
		}
		applyAt(t, c.Node("n2"), renamedBuyerSchema)
		for _, n := range c.Running() {
			for _, o := range []client.ReadOptions{{}, {Backwards: true}, {ByTime: true}} {
				o.Latest, o.Types, o.Where = true, []string{"Placed"}, `type == "Placed" && schema_version == 1 && data.buyer.startsWith("Ann")`
				r := n.PinnedClient().Read(testcluster.Context(t), client.TopicScope("orders"), o)
				found := 0
				for e, err := range r.All() {
					if err != nil {
						t.Fatal(err)
					}
					if found++; e.Type != "Placed" || e.SchemaVersion != 1 || !strings.HasPrefix(string(e.Data), `{"buyer":"Ann `) {
						t.Errorf("%s, %+v: %+v", n.Name, o, e)
					}
				}
				if count, first := r.Unmigrated(); found != keys-1 || count != 1 || !strings.Contains(first, "orders/7 revision 1") ||
					strings.Contains(first, "4111") {
					t.Errorf("%s, %+v: %d events; not migrated: %d, %s", n.Name, o, found, count, first)
				}
			}
		}
	})
}

// Every HTTP response format reports unmigrated events.
func TestUpcastingOverHTTP(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		for key, data := range map[string]string{"a": `{"customer":"Ann"}`, "b": `{"customer":4111}`} {
			e := client.Event{Type: "Created", Data: []byte(data)}
			if _, err := n.Client().Append(testcluster.Context(t), client.Append{Topic: "orders", Key: key, Events: []client.Event{e}}); err != nil {
				t.Fatal(err)
			}
		}
		applyAt(t, n, renamedBuyerSchema)
		const path = "/v1/topics/orders/events?follow=false&schema="
		for accept, wantText := range map[string]string{
			"application/json":                   `"unmigrated":{"events":1,"first":"schema placed cannot migrate`,
			"application/cloudevents-batch+json": "",
			"application/x-ndjson":               "\n" + `{"unmigrated":{"events":1,"first":"schema placed`,
			"text/event-stream":                  "event: unmigrated\ndata: " + `{"events":1,"first":"schema placed`,
		} {
			stored, _ := readAs(t, n, path+"stored", accept)
			latest, header := readAs(t, n, path+"latest", accept)
			if !strings.Contains(stored, `"customer":"Ann"`) || strings.Contains(stored, "unmigrated") ||
				!strings.Contains(latest, `"buyer":"Ann"`) || !strings.Contains(latest, wantText) {
				t.Errorf("%s:\n%s\n%s", accept, stored, latest)
			}
			if page := strings.HasSuffix(accept, "json") && !strings.HasSuffix(accept, "ndjson"); page && header.Get("Gesta-Unmigrated") != "1" {
				t.Errorf("%s: %v", accept, header)
			}
		}
		if status, body := get(t, n, path+"newest"); status != http.StatusBadRequest || !strings.Contains(body, "stored or latest") {
			t.Errorf("%d %s", status, body)
		}
		if _, header := readAs(t, n, "/v1/streams/orders/a/events?schema=latest", "application/json"); header.Get("ETag") != "" {
			t.Errorf("an upcast read has the stream's ETag: %v", header)
		}
	})
}

// readAs reads over HTTP with the given Accept header.
func readAs(t *testing.T, n *testcluster.Node, path, accept string) (body string, h http.Header) {
	t.Helper()
	q, err := http.NewRequestWithContext(testcluster.Context(t), http.MethodGet, "http://"+n.HTTPAddr()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Accept", accept)
	resp, err := testcluster.HTTPClient(t).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %d %s, %v", path, resp.StatusCode, text, err)
	}
	return string(text), resp.Header
}
