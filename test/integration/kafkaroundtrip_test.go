package integration

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	kafkasource "github.com/gesta-db/gesta/internal/source/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/kafka"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
)

const roundTripResources = `
kind: subscription
name: out
topic: orders
to: {kafka: {brokers: ["%[1]s"], topic: shop}}
---
kind: source
name: back
topic: orders
kafka: {brokers: ["%[1]s"], topic: shop}
---
kind: source
name: copy
topic: copies
kafka: {brokers: ["%[1]s"], topic: shop}
`

// TestKafkaRoundTrip checks that events delivered to Kafka are ingested unchanged into another topic, but not into
// their own. A record from another producer is ingested once, and nothing loops.
func TestKafkaRoundTrip(t *testing.T) {
	t.Parallel()
	broker, err := servers.StartKafka()
	servers.Require(t, err)
	defer broker.Stop()
	plain := func(t resource.Text) (string, error) { return t.Value, nil }
	n := testcluster.StartNode(t,
		node.WithSink("kafka", func(s *resource.Subscription) (subscription.OpenedSink, error) { return sink.Open(s, plain, nil) }),
		node.WithSources(map[string]source.Factory{"kafka": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			return kafkasource.New(at, s, plain)
		}}))
	c := n.Client()
	defer c.Close()
	k, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	kafkatest.CreateTopic(t, kadm.NewClient(k), "shop", 1)
	ours := []client.Event{
		{ID: "1", Type: "Placed", Data: []byte(`{"total": 1.50}`), Time: time.Unix(1, 0), Metadata: map[string]string{"actor": "ada", "X-Odd": "ö"}, Tags: []string{"eu"}},
		{ID: "2", Type: "Signed", ContentType: "application/octet-stream", Data: []byte{0, 0xff}, Time: time.Date(2024, 1, 2, 3, 4, 5, 6000, time.UTC)},
	}
	for _, key := range []string{"a", "ö/c"} {
		if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: key, Events: ours}); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Text: fmt.Appendf(nil, roundTripResources, broker.Addr)}}, client.Force()); err != nil {
		t.Fatal(err)
	}
	copies := awaitEvents(t, c, "copies", 4)
	foreign := &kgo.Record{Topic: "shop", Key: []byte("a"), Value: []byte(`{"from": "somebody"}`)}
	if err := k.ProduceSync(testcluster.Context(t), foreign).FirstErr(); err != nil {
		t.Fatal(err)
	}
	orders := awaitEvents(t, c, "orders", 5)
	for i, e := range copies {
		was := orders[i]
		for _, name := range []string{"gestaorigin", "kafka_partition", "kafka_offset"} {
			if e.Metadata[name] == "" {
				t.Errorf("event %s lacks its %s: %v", e.ID, name, e.Metadata)
			}
			delete(e.Metadata, name)
		}
		if e.Key != was.Key || e.ID != was.ID || e.Type != was.Type || string(e.Data) != string(was.Data) || e.ContentType != was.ContentType ||
			!e.Time.Equal(was.Time) || !maps.Equal(e.Metadata, was.Metadata) || !slices.Equal(e.Tags, was.Tags) {
			t.Errorf("ingested\n%+v, want\n%+v", e, was)
		}
	}
	if e := orders[4]; e.Type != "KafkaRecord" || e.Key != "a" || string(e.Data) != string(foreign.Value) {
		t.Errorf("another producer's record became %+v", e)
	}
	// The ingested record is now an event of the topic, so it is delivered to Kafka again. It must not be ingested a
	// second time.
	awaitEvents(t, c, "copies", 6)
	last := &kgo.Record{Topic: "shop", Key: []byte("last")}
	if err := k.ProduceSync(testcluster.Context(t), last).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if all := awaitEvents(t, c, "orders", 6); all[5].Key != "last" {
		t.Errorf("an event was ingested into its own topic: %+v", all[5])
	}
}

// awaitEvents waits until a topic has n events, and returns them.
func awaitEvents(t *testing.T, c *client.Client, topic string, n int) (all []*client.Recorded) {
	t.Helper()
	for e, err := range c.Read(testcluster.Context(t), client.TopicScope(topic), client.ReadOptions{Follow: true}).All() {
		if err != nil {
			t.Fatalf("%s has %d events of %d: %v", topic, len(all), n, err)
		}
		if all = append(all, e); len(all) == n {
			break
		}
	}
	return all
}
