package audit

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// The client, the handler and the leader are on three nodes. Each path is used before and after a failover.
func TestEveryWritePath(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := startCluster(t)
		leader := c.PinLeader(1)
		followers := others(c, leader)
		ann := login(t, followers[0], "ann")
		bob := login(t, followers[1], "bob")
		bob.serve(accounts, relays)
		later := func(key string) step { return step{ToKind: "account", ToKey: key, Delay: time.Hour, Next: &step{}} }
		ann.send(relays, "early", "", later("early"))
		ann.apply(auditResource,
			"{kind: source, name: copier, topic: shop-copies, events: {topic: plain}}",
			"{kind: subscription, name: feeder, topic: plain, to: {entity: {kind: account, key: key, command: Step}}}")
		ann.send(relays, "pending", "", later("pending"))
		checkWritePaths(t, ann, bob, "1")
		c.Crash(leader)
		checkWritePaths(t, ann, bob, "2")

		noError(t, bob.FireTimer(t.Context(), "relay", "pending", "next"))
		ann.wantCallers("account", "pending", "token:ann timer:relay")
		noError(t, bob.FireTimer(t.Context(), "relay", "early", "next"))
		ann.wantCallers("account", "early", "")
	})
}

func checkWritePaths(t *testing.T, ann, bob user, round string) {
	ctx := t.Context()
	key := "append" + round
	mixed := []client.Append{change("shop-a", key), change("plain", key)}
	mixed[0].Events[0].ID = "a"
	mixed[1].Events[0].ID = "b"
	must(ann.Commit(ctx, mixed))(t)
	must(bob.Commit(ctx, mixed))(t)
	ann.wantCallers("shop-a", key, "token:ann")
	ann.wantCallers("plain", key, "")
	ann.wantCallers("shop-copies", key, "server source:copier")
	ann.wantCallers("account", key, "server subscription:feeder")

	must(ann.DeleteStream(ctx, "shop-a", key, false))(t)
	ann.put("shop-a", key)
	ann.wantCallers("shop-a", key, "token:ann", "token:ann")
	receipts := must(bob.Erase(ctx, "shop-a", []string{key}, client.EraseOptions{}))(t)
	ann.wantCallers("shop-a", key, "token:bob")
	for receipt, err := range ann.Erasures(ctx, "shop-a", key) {
		receipts = append(receipts, must(receipt, err)(t))
	}
	if len(receipts) != 2 || receipts[0].Caller.Subject != "token:bob" || receipts[1].Caller != receipts[0].Caller {
		t.Errorf("receipts: %+v", receipts)
	}

	key = "command" + round
	ann.send(accounts, key, "once", step{})
	bob.send(accounts, key, "once", step{})
	bob.send(accounts, key, "", step{})
	must(ann.DeleteEntity(ctx, client.Deletion{Kind: "account", Key: key}))(t)
	ann.wantCallers("account", key, "token:ann", "token:bob", "token:ann")

	key = "chain" + round
	rejected := step{ToKind: "relay", ToKey: key, Next: &step{Reject: true}}
	timer := step{ToKind: "account", ToKey: key, Delay: time.Second, Next: &rejected}
	must(ann.Transact(ctx, client.Transaction{Commands: []client.Command{
		must(accounts.Command(key, step{}))(t),
		must(relays.Command(key, step{ToKind: "account", ToKey: key, Next: &timer}))(t),
	}}))(t)
	ann.wantCallers("account", key, "token:ann", "token:ann action:relay", "token:ann timer:account", "token:ann action:relay")
	ann.wantCallers("relay", key, "")
}

// Concurrent commands share batches, tasks and log entries on two shards, but never callers.
func TestConcurrentCallersAreNotMixed(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := startCluster(t)
		users := map[string]user{}
		for _, n := range c.Nodes() {
			users["token:"+n.Name] = login(t, n, n.Name)
		}
		first := users["token:n1"]
		must(first.AddShard(t.Context(), 3))(t)
		first.apply(auditResource, "{kind: topic, name: account, partitions: 2}")
		first.serve(accounts)
		random := rand.New(rand.NewPCG(testkit.Seed(), 0))
		const commands = 150
		var wg sync.WaitGroup
		for range commands {
			subject := fmt.Sprint("token:n", 1+random.IntN(3))
			next := step{ToKind: "account", ToKey: fmt.Sprint(random.IntN(6)), Next: &step{}}
			command := must(accounts.Command(fmt.Sprint(random.IntN(6)), next))(t)
			command.Metadata = map[string]string{"actor": subject}
			wg.Go(func() {
				if _, err := users[subject].Execute(t.Context(), command); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		var all []client.Recorded
		c.Await("the actions are delivered", func() bool {
			all = first.read(client.TopicScope("account"), client.ReadOptions{})
			return len(all) == 2*commands
		})
		for _, e := range all {
			if e.Caller.Subject != e.Metadata["actor"] {
				t.Fatalf("an event of %s has the caller %v", e.Metadata["actor"], e.Caller)
			}
		}
	})
}

func TestCallersInQueries(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n, ann := start(t)
		ann.put("shop-a", "1")
		connect(t, n, "").put("shop-a", "2")
		ann.put("plain", "1")
		ann.apply(`{kind: schema, name: s, topic: shop-a, type: Changed,
 versions: {0: {json: {type: object}}, 1: {json: {type: object}, migrate: {set: {m: data.n}}}}}`,
			`{kind: view, name: writers, topic: shop-a, columns: {who: caller.subject, direct: "caller.via == ''"}}`)
		ann.wantCallers("shop-a", "1", "token:ann")
		for _, q := range [][2]string{
			{"select data ->> 'm', _caller, length(_caller_via) from events where topic = 'shop-a'", "[[1 token:ann 0] [1 anonymous 0]]"},
			{"select _caller, _caller_via from events where topic = 'plain'", "[[<nil> <nil>]]"},
			{"select count(*) from events where _CALLER = 'anonymous'", "[[1]]"},
			{"select who from writers where direct order by key", "[[token:ann] [anonymous]]"},
			{"select e._caller from writers w left join events e on e.revision = w.key and e._caller = w.who and e.topic like 'shop%' order by w.key", "[[token:ann] [<nil>]]"},
		} {
			result := must(ann.Query(t.Context(), client.Query{SQL: q[0]}))(t)
			if got := fmt.Sprint(result.Rows); got != q[1] || len(result.Warnings) > 0 {
				t.Errorf("%s: got %s %q, want %s", q[0], got, result.Warnings, q[1])
			}
		}
		star := must(ann.Query(t.Context(), client.Query{SQL: "select * from events where _caller is null"}))(t)
		if last := star.Columns[len(star.Columns)-1]; last.Name != "data" {
			t.Errorf("* ends with %v", last)
		}
		matching := ann.read(client.TopicScope("shop-a"), client.ReadOptions{Where: "caller.subject == 'anonymous'"})
		if len(matching) != 1 || matching[0].Key != "2" {
			t.Errorf("the filter matches %+v", matching)
		}
	})
}

func TestCallersOverHTTP(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n, ann := start(t)
		call := func(method, query, body string) string {
			url := "http://" + n.HTTPAddr() + "/v1/topics/shop-a/events" + query
			q := must(http.NewRequest(method, url, strings.NewReader(body)))(t)
			q.Header.Set("Authorization", "Bearer "+ann.token)
			q.Header.Set("Content-Type", "application/cloudevents+json")
			r := must(testcluster.HTTPClient(t).Do(q))(t)
			defer r.Body.Close()
			return string(must(io.ReadAll(r.Body))(t))
		}
		call("POST", "", `{"specversion": "1.0", "id": "1", "source": "/s", "type": "T", "subject": "1", "gestacaller": "forged"}`)
		for _, query := range []string{"", "?envelope=cloudevents"} { // the writer's attribute is ordinary metadata
			got := call("GET", query, "")
			if !strings.Contains(got, `"gestacaller":"forged"`) || strings.Contains(got, "token:ann") {
				t.Errorf("without with_caller: %s", got)
			}
		}
		forged := change("shop-a", "1")
		forged.Events[0].Metadata = map[string]string{"gestacaller": "forged"}
		must(ann.Append(t.Context(), forged))(t)
		if got := call("GET", "?with_caller=true", ""); strings.Count(got, `"caller":{"subject":"token:ann","via":""}`) != 2 {
			t.Errorf("native events: %s", got)
		}
		got := call("GET", "?with_caller=true&envelope=cloudevents", "")
		if strings.Count(got, `"gestacaller":"token:ann"`) != 2 || strings.Contains(got, `"gestacaller":"forged"`) {
			t.Errorf("CloudEvents: %s", got)
		}

		ann.apply("{kind: subscription, name: group, topics: [shop-a], from: start}")
		url := "http://" + n.HTTPAddr() + "/v1/subscriptions/group/pull"
		r := must(testcluster.HTTPClient(t).Post(url, "application/json", strings.NewReader(`{"wait_seconds": 5}`)))(t)
		defer r.Body.Close()
		if got := string(must(io.ReadAll(r.Body))(t)); !strings.Contains(got, `"gestacaller": "token:ann"`) {
			t.Errorf("pull: %s", got)
		}
	})
}
