package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// fetchJSON decodes the response to a GET request.
func fetchJSON[T any](t *testing.T, n *testcluster.Node, path string) (v T) {
	t.Helper()
	status, body := get(t, n, path)
	if err := json.Unmarshal([]byte(body), &v); status != http.StatusOK || err != nil {
		t.Fatalf("GET %s: %d %s: %v", path, status, body, err)
	}
	return v
}

// TestConsoleAPI covers the calls of the web console that depend on real shards, handlers and resources.
func TestConsoleAPI(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		config := testcluster.DefaultConfig(t)
		config.Cluster.Name, config.Web.CORSOrigins = "staging", "*"
		n := start(t, config)
		c := n.Client()
		checkStateRanges(t, n, c)
		checkPartitionedSearch(t, n, c)
		checkFlowsAndDeletionPlans(t, n, c)

		status := fetchJSON[map[string]any](t, n, "/v1/status")
		if status["cluster_name"] != "staging" || status["cors_any_origin"] != true {
			t.Errorf("status: %v", status)
		}
		if status, _ := get(t, n, "/console/"); status != http.StatusNotFound {
			t.Errorf("a node without the console's files returned %d", status)
		}
	})
}

// In virtual time, only replication gives an append a latency, so this needs a cluster.
func TestNodeReportsLatencyAndDiskSize(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Options = []node.Option{node.WithFS(vfs.OS())} // no other file system reports its size
		c.Start()
		n := c.Node(c.Leader(1))
		log := dial(t, n)
		c.Await("the node reports its append latency and disk size", func() bool {
			put(t, log, "load", "k")
			self := fetchJSON[map[string]any](t, n, "/v1/cluster/nodes/"+n.Name)
			return self["append_latency_seconds"] != nil && self["disk_total_bytes"] != nil
		})
	})
}

func checkStateRanges(t *testing.T, n *testcluster.Node, c *client.Client) {
	stop := handler(t, n)
	for round := 1; round <= 9; round++ {
		deposits(t, c, round, 1)
	}
	if _, err := c.DeleteEntity(testcluster.Context(t), client.Deletion{Kind: "account", Key: "a0"}); err != nil {
		t.Fatal(err)
	}
	// A slow handler makes the node fall back to snapshots, so wait for the result instead of expecting it at once.
	await := func(query, want string) {
		t.Helper()
		testkit.Eventually(t, "states?"+query+" returns "+want, func() bool {
			page := fetchJSON[struct {
				Handler bool
				States  []struct {
					Revision int
					Origin   string
					State    struct{ Data balance }
				}
			}](t, n, "/v1/entities/account/a0/states?"+query)
			got := fmt.Sprint(page.Handler)
			for _, s := range page.States {
				got += fmt.Sprintf(" %d:%c%d", s.Revision, s.Origin[0], s.State.Data.Sum)
			}
			return got == want
		})
	}
	await("", "true 1:h1 2:h2 3:h3 4:h4 5:h5 6:h6 7:h7 8:h8 9:h9 10:d0")
	await("to=2", "true 1:h1 2:h2")
	await("from=9&to=50", "true 9:h9 10:d0")
	await("from=11", "true")
	stop()
	await("", "false 1:u0 2:u0 3:u0 4:s4 5:u0 6:u0 7:u0 8:s8 9:u0 10:d0")

	// The revisions before the first event of an imported stream are unavailable. They are not a sign of corruption.
	imported := client.Append{Topic: "account", Key: "imported", FirstRevision: 4, Events: []client.Event{{Type: "Imported"}}}
	if _, err := c.Append(testcluster.Context(t), imported); err != nil {
		t.Fatal(err)
	}
	page := fetchJSON[struct{ States []struct{ Origin string } }](t, n, "/v1/entities/account/imported/states")
	if got := fmt.Sprint(page.States); got != "[{unavailable} {unavailable} {unavailable} {unavailable}]" {
		t.Errorf("states of an imported stream: %s", got)
	}
	for path, want := range map[string]int{"none/states": 404, "a0/states?from=2&to=1": 400, "a0/states?from=1&to=101": 413} {
		if status, body := get(t, n, "/v1/entities/account/"+path); status != want {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
}

// searchPage is a page of a bounded search.
type searchPage struct {
	Events []struct {
		Key      string
		Recorded time.Time `json:"recorded_time"`
	}
	Next string
	Scan struct{ Examined int }
}

func checkPartitionedSearch(t *testing.T, n *testcluster.Node, c *client.Client) {
	if _, err := c.AddShard(testcluster.Context(t), 1); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(2)); err != nil {
		t.Fatal(err)
	}
	const events = 20
	for i := range events {
		e := client.Event{Type: "Placed", Data: fmt.Appendf(nil, `{"even":%v}`, i%2 == 0)}
		if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: fmt.Sprint(i), Events: []client.Event{e}}); err != nil {
			t.Fatal(err)
		}
	}
	all := fetchJSON[searchPage](t, n, "/v1/topics/orders/events?order=recorded").Events
	until := "&until=time:" + url.QueryEscape(all[events/2].Recorded.Format(time.RFC3339Nano))
	for direction, want := range map[string][]string{"forwards": {"0", "2", "4", "6", "8", "10"}, "backwards": {"18", "16", "14", "12", "10"}} {
		var got []string
		for next := "/v1/topics/orders/events?where=data.even&max_scan=3&direction=" + direction + until; next != ""; {
			page := fetchJSON[searchPage](t, n, next)
			for _, e := range page.Events {
				got = append(got, e.Key)
			}
			if next = page.Next; page.Scan.Examined > 3 {
				t.Errorf("a page examined %d events", page.Scan.Examined)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: found %v, want %v", direction, got, want)
		}
	}
	if types := fetchJSON[map[string]any](t, n, "/v1/topics/orders/types"); types["sampled"] != float64(events) || types["complete"] != true {
		t.Errorf("types: %v", types)
	}
	testkit.Eventually(t, "the activity covers both partitions", func() bool {
		list := fetchJSON[struct {
			Topics []struct{ Activity struct{ Counts []int } }
		}](t, n, "/v1/topics?prefix=orders&activity=true")
		sum := 0
		for _, count := range list.Topics[0].Activity.Counts {
			sum += count
		}
		return sum == events
	})
}

const flowResources = `
{kind: topic, name: shop.eu}
---
{kind: topic, name: shop.us}
---
{kind: topic, name: big}
---
{kind: source, name: big, topic: big, events: {topic: "shop.*", where: data.total > 100}}
---
{kind: subscription, name: bill, topic: big, types: [Placed], start_paused: true, to: {entity: {kind: "shop.{data.region}", key: key, command: Bill}}}
---
{kind: subscription, name: workers, topics: [shop.us, "later.*"]}
`

func checkFlowsAndDeletionPlans(t *testing.T, n *testcluster.Node, c *client.Client) {
	if _, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(flowResources)}}); err != nil {
		t.Fatal(err)
	}
	type flow struct {
		Name, Type      string
		Paused          bool
		Inputs, Outputs []string
	}
	flows := fetchJSON[struct{ Sources, Subscriptions []flow }](t, n, "/v1/flows")
	const want = "{[{big events false [shop.eu shop.us] [big]}] [{bill entity true [big] [shop.eu shop.us]} {workers consumers false [shop.us] []}]}"
	if got := fmt.Sprint(flows); got != want {
		t.Errorf("flows: %s\nwant   %s", got, want)
	}

	put(t, dial(t, n), "shop.eu", "k")
	for name, obstacles := range map[string]int{"topic/shop.eu": 1, "topic/shop.us": 0, "source/big": 0, "subscription/workers": 0} {
		plan := fetchJSON[struct{ Notes, Obstacles []string }](t, n, "/v1/resources/"+name+"/deletion")
		if len(plan.Notes) == 0 || len(plan.Obstacles) != obstacles {
			t.Errorf("%s: %+v", name, plan)
		}
		// The resource still exists, and applying its YAML changes nothing.
		text := fetchJSON[struct{ Versions []struct{ YAML string } }](t, n, "/v1/resources/"+name+"/versions?yaml=true").Versions[0].YAML
		effects, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(text)}})
		if err != nil || !strings.HasPrefix(text, "kind: ") || effects[0].Action != "unchanged" {
			t.Errorf("%s: applying %q: %+v, %v", name, text, effects, err)
		}
	}
}
