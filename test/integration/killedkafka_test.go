//go:build unix

package integration

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
)

const toKafka = `
kind: subscription
name: orders
topic: orders
to: {kafka: {brokers: ["%[1]s"], topic: orders, partitions: 3}}
---
kind: subscription
name: plain
topic: orders
from: start
to: {kafka: {brokers: ["%[1]s"], topic: plain, partitions: 3, exactly_once: false}}
`

// TestKafkaSinkSurvivesNodeKills kills one node, and then another together with the broker, during appends. Kafka must end up
// with exactly one record per event, in order within each stream. Without transactions, duplicates are allowed but gaps
// are not.
func TestKafkaSinkSurvivesNodeKills(t *testing.T) {
	if config := os.Getenv(killedNode); config != "" {
		runUntilKilled(t, config)
		return
	}
	broker, err := servers.StartKafka()
	servers.Require(t, err)
	t.Cleanup(broker.Stop)
	nodes := members(t, "n1", "n2", "n3")
	c := testcluster.NewClient(t, client.Options{Addrs: []string{nodes[0].GRPC, nodes[1].GRPC, nodes[2].GRPC}})
	defer c.Close()
	if _, err := c.AddShard(testcluster.Context(t), 3); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(2)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Text: fmt.Appendf(nil, toKafka, broker.Addr)}}, client.Force()); err != nil {
		t.Fatal(err)
	}
	stop := appendOrders(t, c)
	for round, n := range nodes[:2] {
		<-time.After(time.Second)
		n.kill()
		if round == 1 {
			broker.Kill()
			if err := broker.Start(); err != nil {
				t.Fatal(err)
			}
		}
		n.start(t)
		n.ready(t)
	}
	stop()
	for _, name := range []string{"orders", "plain"} {
		if err := c.WaitForSubscription(testcluster.Context(t), name, ""); err != nil {
			lanes, _ := c.SubscriptionLanes(testcluster.Context(t), "")
			t.Fatalf("%v\n%+v", err, lanes)
		}
	}
	_, history := foldOrders(t, c)
	once, again := recordsOf(t, broker.Addr, "orders")
	if len(again) > 0 {
		t.Errorf("%d records are duplicates, for example %s", len(again), again[0])
	}
	compare(t, "the topic in Kafka", once.all(t), history)
	plain, again := recordsOf(t, broker.Addr, "plain")
	compare(t, "the topic without transactions", plain.all(t), history)
	t.Logf("%d events; %d duplicates without transactions", len(history), len(again))
}

// recordsOf reads the committed records of a three-partition topic, up to markers that it writes at the ends. again
// describes the duplicates and their producers.
func recordsOf(t *testing.T, address, topic string) (all *orderCheckingSink, again []string) {
	t.Helper()
	k, err := kafka.New(&resource.KafkaCluster{Brokers: []string{address}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	from, marked := map[int32]kafka.Position{}, []kafka.Partition{}
	for p := range int32(3) {
		from[p], marked = kafka.Start, append(marked, kafka.Partition{Topic: topic, Number: p})
	}
	p, mark, err := k.Acquire(testcluster.Context(t), "test-"+topic, marked)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	r, err := k.Read(topic, from)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	all = &orderCheckingSink{}
	for ctx := testcluster.Context(t); len(from) > 0; {
		records, err := r.Next(ctx)
		if err != nil {
			t.Fatalf("%v; remaining partitions: %v", err, from)
		}
		for _, one := range records {
			if one.Attrs.IsControl() {
				if mark.Is(one) {
					delete(from, one.Partition)
				}
				continue
			}
			e, err := kafka.Event(one)
			if err != nil {
				t.Fatal(err)
			}
			before := len(all.events)
			if all.record(string(one.Key), e.Revision, one.Value); len(all.events) == before {
				again = append(again, fmt.Sprintf("%s %d at %d/%d by producer %d in epoch %d",
					one.Key, e.Revision, one.Partition, one.Offset, one.ProducerID, one.ProducerEpoch))
			}
		}
	}
	return all, again
}
