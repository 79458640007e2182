package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestEntityStateProjection projects entity states into a table. The rows must match the handler's states, and a deleted entity
// must have no row. The commits include ones with snapshots, with several events, and from direct appends.
func TestEntityStateProjection(t *testing.T) {
	t.Parallel()
	server, err := servers.StartPostgres()
	servers.Require(t, err)
	defer server.Stop()
	n := testcluster.StartNode(t, databaseSinks())
	conn := connect(t, n)
	attach(t, conn, counterHello())
	entities := gestav1.NewEntitiesClient(conn)
	applySubscription(t, n, "counters", fmt.Sprintf(`{"topic":"counter","with_state":true,"to":{"postgres":{
		"url":%q,"table":"counters","upsert":{"id":"key"},"delete":"state == null",
		"columns":{"n":"state.N","events":"state.Events"}}}}`, server.URL))
	for i := range 40 {
		if _, err := entities.Execute(testcluster.Context(t), addRequest(fmt.Sprint("k", i%5), "", i)); err != nil {
			t.Fatal(err)
		}
	}
	end := &gestav1.ExecuteRequest{Kind: "counter", Key: "k0", Command: "end"}
	if _, err := entities.Execute(testcluster.Context(t), end); err != nil {
		t.Fatal(err)
	}
	added := &gestav1.Event{Type: "added", Data: []byte(`{"By":1000}`)}
	both := []*gestav1.StreamAppend{{Topic: "counter", Key: "k1", Events: []*gestav1.Event{added, added}}}
	if _, err := dial(t, n).Append(testcluster.Context(t), &gestav1.AppendRequest{Streams: both}); err != nil {
		t.Fatal(err)
	}
	all := gestav1.NewSubscriptionsClient(n.Connect())
	if _, err := all.WaitForSubscription(testcluster.Context(t), &gestav1.WaitForSubscriptionRequest{Name: "counters"}); err != nil {
		t.Fatal(err)
	}
	db, err := pgx.Connect(testcluster.Context(t), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(context.Background())
	rows, err := db.Query(testcluster.Context(t), `select id, format('{"N":%s,"Events":%s}', n, events) from counters`)
	if err != nil {
		t.Fatal(err)
	}
	table := map[string]string{}
	for rows.Next() {
		var id, state string
		if err := rows.Scan(&id, &state); err != nil {
			t.Fatal(err)
		}
		table[id] = state
	}
	if rows.Err() != nil || len(table) != 4 {
		t.Fatalf("the table has %v, want four entities (%v)", table, rows.Err())
	}
	for id, row := range table {
		r, err := entities.State(testcluster.Context(t), &gestav1.StateRequest{Kind: "counter", Key: id})
		if err != nil || string(r.State.Data) != row {
			t.Errorf("%s is %s, and in the table %s: %v", id, r.GetState().GetData(), row, err)
		}
	}
}

// TestMisspelledStateField checks that apply has the handler compute the states on which it tests expressions.
func TestMisspelledStateField(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t, databaseSinks())
		conn := connect(t, n)
		attach(t, conn, counterHello())
		if _, err := gestav1.NewEntitiesClient(conn).Execute(testcluster.Context(t), addRequest("a", "", 1)); err != nil {
			t.Fatal(err)
		}
		const text = `{kind: subscription, name: counters, topic: counter, with_state: true,
		to: {sqlite: {file: counters.db, table: t, upsert: {id: key}, columns: {a: state.N, b: state.Evnts}}}}`
		q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(text)}}, DryRun: true}
		r, err := gestav1.NewResourcesClient(n.Gateway().AdminConn(serverCaller)).ApplyResources(testcluster.Context(t), q)
		if err != nil {
			t.Fatal(err)
		}
		notes := strings.Join(r.GetEffects()[0].GetNotes(), "\n")
		expectContains(t, notes, "state.Evnts, which is missing")
		if strings.Contains(notes, "state.N") {
			t.Error(notes)
		}
	})
}

// TestSubscriptionsSendCommands has two subscriptions send commands to a counter entity. A rejected command parks only its
// own stream.
func TestSubscriptionsSendCommands(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		conn := connect(t, n)
		attach(t, conn, counterHello())
		log := gestav1.NewLogClient(conn)
		pay := func(key, id string, by int) {
			t.Helper()
			e := &gestav1.Event{Id: id, Type: "Paid", Data: fmt.Appendf(nil, `{"sum":%d}`, by)}
			e.Metadata = map[string]string{"correlation_id": "c7"}
			one := []*gestav1.StreamAppend{{Topic: "orders", Key: key, Events: []*gestav1.Event{e}}}
			if _, err := log.Append(testcluster.Context(t), &gestav1.AppendRequest{Streams: one}); err != nil {
				t.Fatal(err)
			}
		}
		const to = `{"topic":"orders","from":"start","retry":{"attempts":1,"at_least":"1ms"},"to":{"entity":{
		"kind":"counter","key":"\"all-\" + type","command":"add","data":%q}}}`
		applySubscription(t, n, "sums", fmt.Sprintf(to, `{"By": data.sum}`))
		applySubscription(t, n, "numbers", fmt.Sprintf(to, `{"By": 1000}`))
		for i := range 10 {
			pay(fmt.Sprint("o", i), fmt.Sprint("e", i), i)
		}
		pay("bad", "bad", -1e6)
		pay("o1", "last", 1)
		state := func() string {
			q := &gestav1.StateRequest{Kind: "counter", Key: "all-Paid"}
			r, err := gestav1.NewEntitiesClient(conn).State(testcluster.Context(t), q)
			if err != nil {
				return err.Error()
			}
			return string(r.State.Data)
		}
		const want = `{"N":12046,"Events":23}`
		testkit.Eventually(t, "the counter is "+want, func() bool { return state() == want })
		var held []lane.Held
		testkit.Eventually(t, "the rejected event is parked", func() bool {
			lanes, err := n.Internals().Subscriptions.Lanes(t.Context(), "sums")
			if err != nil || len(lanes) != 1 {
				t.Fatal(lanes, err)
			}
			held = lanes[0].Held
			return len(held) == 1 && held[0].Parked()
		})
		if held[0].Key != "bad" || !strings.Contains(held[0].Reason, "negative") {
			t.Errorf("%+v is parked", held[0])
		}
		r, err := log.Read(testcluster.Context(t), &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: "counter"}})
		if err != nil {
			t.Fatal(err)
		}
		first, err := r.Recv()
		if err != nil {
			t.Fatal(err)
		}
		m := first.GetEvents()[0].GetEvent().GetMetadata()
		if m["correlation_id"] != "c7" || m["causation_id"] == "" || len(m["causation_id"]) > 4 {
			t.Errorf("unexpected causation metadata: %v", m)
		}
	})
}

// TestConsumersReceiveStates checks that a consumer receives each event together with the state after it.
func TestConsumersReceiveStates(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		conn := connect(t, n)
		attach(t, conn, counterHello())
		applySubscription(t, n, "counters", `{"topic":"counter","with_state":true}`)
		entities := gestav1.NewEntitiesClient(conn)
		for i := 1; i <= 4; i++ {
			if _, err := entities.Execute(testcluster.Context(t), addRequest("a", "", i)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := entities.Execute(testcluster.Context(t), &gestav1.ExecuteRequest{Kind: "counter", Key: "a", Command: "end"}); err != nil {
			t.Fatal(err)
		}
		c := n.Client()
		defer c.Close()
		ctx, stop := context.WithCancel(testcluster.Context(t))
		defer stop()
		var states []string
		_ = c.Subscribe(ctx, "counters", func(_ context.Context, d *client.Delivery) error {
			if d.State == nil {
				stop()
				return nil
			}
			states = append(states, string(d.State.Data))
			return nil
		}, client.SubscribeOptions{})
		want := []string{`{"N":1,"Events":1}`, `{"N":3,"Events":2}`, `{"N":6,"Events":3}`, `{"N":10,"Events":4}`}
		if !slices.Equal(states, want) {
			t.Errorf("%s", states)
		}
	})
}
