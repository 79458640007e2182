package runner

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestLagAfterAddingTopics checks that events from before a topic was added do not count as lag, even while the
// subscription is paused.
func TestLagAfterAddingTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1}, "sent": {2}})
		log := subscriptiontest.NewMemLog()
		m := NewSubscriptions(Options{
			Resources: store.Resources, Topics: topics.List, Logger: slog.New(slog.DiscardHandler),
			ShardState: func(uint32) (uint64, bool) {
				_, end, _ := log.Head(context.Background(), nil, nil)
				return end.Offset, false
			},
		})
		go m.Lead(t.Context(), 2, log)
		subscriptiontest.ApplySubscription(store, "mails", `{"topics":["orders"],"to":{"http":{"url":"http://mail.example"}}}`)
		if err := store.Pause(t.Context(), "subscription", "mails", true); err != nil {
			t.Fatal(err)
		}
		log.Add("sent", "a", "Paid", 5)
		<-time.After(time.Hour)
		_, end, _ := log.Head(t.Context(), nil, nil)
		end.Shard = 2
		wider := resource.Item{
			Kind: "subscription", Name: "mails", Spec: []byte(`{"topics":["orders","sent"],"to":{"http":{"url":"http://mail.example"}}}`),
			Scopes: []resource.Scope{{Topics: []string{"orders"}}, {Topics: []string{"sent"}, From: position.List{end}.String()}},
		}
		if _, _, err := store.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{wider}}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		log.Add("sent", "a", "Paid", 2)
		lanes, err := m.Lanes(t.Context(), "")
		if err != nil || len(lanes) != 2 || lanes[1].Lag() != 2 || lanes[1].State != subscription.Paused {
			t.Errorf("%v %+v", err, lanes)
		}
	})
}

// TestAddedTopicsStartAtScopePosition checks that added topics start at their scope's position, both on a shard that the subscription
// already reads and on a new one.
func TestAddedTopicsStartAtScopePosition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics, sink, table := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}, &subscriptiontest.RejectingSink{}, &subscriptiontest.LaneTables{}
		topics.Set(map[string][]uint32{"orders": {1}, "paid": {1}, "sent": {2}})
		m := NewSubscriptions(Options{
			Resources: store.Resources, Topics: topics.List, Logger: slog.New(slog.DiscardHandler),
			Factories: map[string]subscription.Factory{
				"http": func(*resource.Subscription) (subscription.OpenedSink, error) {
					return subscription.OpenedSink{Sink: sink}, nil
				},
				"postgres": func(*resource.Subscription) (subscription.OpenedSink, error) {
					return subscription.OpenedSink{TxSink: table}, nil
				},
			},
			ShardState: func(uint32) (uint64, bool) { return 0, false },
		})
		logs := map[uint32]*subscriptiontest.MemLog{1: subscriptiontest.NewMemLog(), 2: subscriptiontest.NewMemLog()}
		for shard, log := range logs {
			go m.Lead(t.Context(), shard, log)
		}
		scope := func(topics string, scopes ...resource.Scope) {
			for name, to := range map[string]string{
				"mails": `{"http":{"url":"http://mail.example"}}`, "table": `{"postgres":{"url":"postgres://x/y","table":"t"}}`,
			} {
				spec := `{"topics":[` + topics + `],"to":` + to + `}`
				one := resource.Item{Kind: "subscription", Name: name, Spec: []byte(spec), Scopes: scopes}
				_, _, _ = store.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{one}})
			}
			<-time.After(time.Minute)
		}
		scope(`"orders"`)
		logs[1].Add("orders", "a", "Paid", 3)
		logs[1].Add("paid", "b", "Paid", 5)
		logs[2].Add("sent", "c", "Paid", 5)
		<-time.After(time.Hour)
		var ends position.List
		for _, shard := range []uint32{1, 2} {
			_, end, _ := logs[shard].Head(t.Context(), nil, nil)
			end.Shard = shard
			ends = append(ends, end)
		}
		scope(`"orders", "paid", "sent"`, resource.Scope{Topics: []string{"orders"}},
			resource.Scope{Topics: []string{"paid", "sent"}, From: ends.String()})
		logs[1].Add("paid", "b", "Paid", 1)
		logs[2].Add("sent", "c", "Paid", 1)
		<-time.After(time.Minute)
		if sink.Count("a") != 3 || sink.Count("b") != 1 || sink.Count("c") != 1 || table.Len() != 5 {
			t.Errorf("%v came, and %d rows", sink.Received, table.Len())
		}
	})
}
