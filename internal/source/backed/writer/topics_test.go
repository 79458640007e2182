package writer_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/source/backed/writer"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// setting returns one of the Kafka topic's settings.
func (k *kafkaFixture) setting(name string) string {
	k.t.Helper()
	all, err := k.admin.DescribeTopicConfigs(testcluster.Context(k.t), k.topic)
	must(k.t, err)
	for _, of := range all {
		for _, one := range of.Configs {
			if one.Key == name {
				return one.MaybeValue()
			}
		}
	}
	return ""
}

// TestExistingTopics verifies that a topic with the broker's defaults is ingested from its start and gets unlimited
// retention, and that a compacted topic is rejected. Records without a value become events, and keys use the other
// producers' partitions.
func TestExistingTopics(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	k.createTopic(5, "retention.ms=604800000")
	for i := range 50 {
		k.write(fmt.Sprint("key", i), "1")
	}
	must(t, k.ProduceSync(testcluster.Context(t), &kgo.Record{Topic: k.topic, Key: []byte("key0")}).FirstErr())
	notes, err := k.applyTopic(c, "")
	if must(t, err); !strings.Contains(strings.Join(notes, "\n"), "both will be set to -1") {
		t.Errorf("notes: %q", notes)
	}
	for i := range 50 {
		if _, err := k.append(c, fmt.Sprint("key", i), fmt.Sprint("n", i), client.Exists()); err != nil {
			t.Fatal(err)
		}
	}
	if got := k.setting("retention.ms"); got != "-1" {
		t.Errorf("retention.ms is %s", got)
	}
	k.expectSame(c)
	if r, err := k.append(c, "key0", "last", client.Revision(3)); err != nil || r.Overtaken {
		t.Errorf("the record without a value does not count: %+v, %v", r, err)
	}
	old := k.topic
	k.topic += "-compacted"
	k.createTopic(1, "cleanup.policy=compact")
	if _, err := k.applyTopic(c, ""); client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), "compacted") {
		t.Errorf("%v", err)
	}
	k.topic = old
	if topic, err := c.Topic(testcluster.Context(t), k.topic); err != nil || topic.Kafka != k.topic {
		t.Errorf("%+v, %v", topic, err)
	}
}

// TestAddedPartitions verifies that the old partitions are ingested before anything is written with the new partition
// count.
func TestAddedPartitions(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	_, err := k.applyTopic(c, ", partitions: 1")
	must(t, err)
	const keys = 12
	for i := range keys {
		_, err := k.append(c, fmt.Sprint(i), "a", client.None())
		must(t, err)
	}
	known, err := k.admin.UpdatePartitions(testcluster.Context(t), 4, k.topic)
	must(t, err)
	must(t, known.Error())
	var elsewhere atomic.Int32
	testkit.Eventually(t, "a record is in a new partition", func() bool {
		ends, err := k.admin.ListEndOffsets(testcluster.Context(t), k.topic)
		must(t, err)
		for n := int32(1); n < 4; n++ {
			if o, _ := ends.Lookup(k.topic, n); o.Offset > 1 {
				return true
			}
		}
		i := int(elsewhere.Add(1))
		r, err := k.append(c, fmt.Sprint(i%keys), fmt.Sprint("b", i), client.Revision(uint64(1+i/keys)))
		if i%keys > 0 && err != nil || r.Overtaken {
			t.Fatalf("%d: %+v, %v", i, r, err)
		} else if err != nil && client.CodeOf(err) != client.CodeConflict {
			t.Fatal(err)
		}
		return false
	})
	if here, there := k.read(c, client.ReadOptions{}), k.kafkaRecords(); len(here) != len(there) {
		t.Errorf("%d events in the log, %d records in Kafka", len(here), len(there))
	}
}

// TestOpenTransaction verifies that another producer's open transaction blocks ingestion. The caller gets an unknown
// outcome at its deadline, a retry gets the actual outcome, and the status identifies the blocking producer.
func TestOpenTransaction(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	_, err := k.applyTopic(c, ", partitions: 1")
	must(t, err)
	_, err = k.append(c, "1", "a", client.None())
	must(t, err)
	other := k.client(kgo.TransactionalID(k.topic + "-other"))
	must(t, other.BeginTransaction())
	must(t, other.ProduceSync(testcluster.Context(t), &kgo.Record{Topic: k.topic, Key: []byte("2"), Value: []byte("1")}).FirstErr())
	event := client.Event{ID: "b", Type: "Paid", Data: []byte(`{"id":"b"}`), Metadata: map[string]string{"actor": "ann"}, Tags: []string{"x"}}
	testkit.Eventually(t, "the append is sent to Kafka before its deadline", func() bool {
		soon, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err = c.Append(soon, client.Append{Topic: k.topic, Key: "1", Events: []client.Event{event}, Expect: client.Revision(1)})
		return client.CodeOf(err) != client.CodeBusy
	})
	if client.CodeOf(err) != client.CodeUnknownOutcome {
		t.Errorf("%v", err)
	}
	testkit.Eventually(t, "the status identifies the blocking producer", func() bool {
		all, err := c.Sources(testcluster.Context(t), k.topic)
		must(t, err)
		return len(all) == 1 && strings.Contains(strings.Join(all[0].Warnings, "\n"), "an open transaction")
	})
	must(t, other.EndTransaction(testcluster.Context(t), kgo.TryAbort))
	if r, err := k.append(c, "1", "b", client.Revision(1)); err != nil || r.Streams[0].FirstRevision != 2 {
		t.Errorf("%+v, %v", r, err)
	}
	k.expectSame(c)
}

// TestDeletedKafkaTopic verifies that a topic whose Kafka topic was deleted rejects appends with the reason and remains
// readable.
func TestDeletedKafkaTopic(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	_, err := k.applyTopic(c, "")
	must(t, err)
	_, err = k.append(c, "1", "a", client.None())
	must(t, err)
	kafkatest.DeleteTopic(t, k.admin, k.topic)
	testkit.Eventually(t, "appends are rejected immediately", func() bool {
		soon, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := c.Append(soon, client.Append{Topic: k.topic, Key: "1", Events: []client.Event{{Type: "T"}}})
		if err == nil {
			t.Fatal("the append was written")
		}
		return client.CodeOf(err) == client.CodeUnavailable && strings.Contains(err.Error(), "until an operator resumes")
	})
	if here := k.read(c, client.ReadOptions{}); len(here) != 1 {
		t.Errorf("%q", here)
	}
}

// TestTooLargeForKafka verifies that an event that is too large for Kafka fails without affecting other appends.
func TestTooLargeForKafka(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	k.createTopic(1, "max.message.bytes=20000", "compression.type=uncompressed")
	_, err := k.applyTopic(c, "")
	must(t, err)
	large := make([]byte, 100_000)
	for i := range large {
		large[i] = byte(i * i >> 3)
	}
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			e, want := client.Event{Type: "T", ContentType: "application/octet-stream", Data: []byte("small")}, client.Code("")
			if i%5 == 0 {
				e.Data, want = bytes.Clone(large), client.CodeTooLarge
			}
			_, err := c.Append(testcluster.Context(t), client.Append{Topic: k.topic, Key: fmt.Sprint(i), Events: []client.Event{e}})
			if client.CodeOf(err) != want {
				t.Errorf("%d: %v", i, err)
			}
		})
	}
	all.Wait()
}

// TestLargeTransaction verifies that incompressible events which together exceed the topic's batch limit can still
// share a transaction.
func TestLargeTransaction(t *testing.T) {
	k := newKafkaFixture(t)
	k.createTopic(1, "retention.ms=-1", "retention.bytes=-1")
	of := &resource.KafkaTopic{KafkaCluster: resource.KafkaCluster{Brokers: []string{k.addr}}, Topic: k.topic}
	there, err := writer.New(backed.Target{ID: k.topic, Topic: k.topic}, of, nil, nil)
	must(t, err)
	w, _, err := there.Acquire(testcluster.Context(t))
	must(t, err)
	defer w.Close()
	all := make([]*event.Commit, 40)
	most := limits.Default()
	for i := range all {
		data := make([]byte, 60_000)
		_, _ = rand.Read(data) // never fails
		all[i], err = event.New(&event.CommitSpec{Streams: []event.AppendSpec{{
			Topic: k.topic, Key: "7", Events: []event.Event{{Type: "T", ContentType: "application/octet-stream", Data: data}},
		}}}, &most, func() string { return fmt.Sprint(i) })
		must(t, err)
	}
	must(t, w.Write(all))
	if there := k.kafkaRecords(); len(there) != len(all) {
		t.Errorf("Kafka has %d records of %d", len(there), len(all))
	}
}

// TestBrokerIsKilled verifies that every append acknowledged before or after a broker crash is in both logs exactly
// once.
func TestBrokerIsKilled(t *testing.T) {
	k, broker := newPrivateKafkaFixture(t)
	n, c := start(t)
	_, err := k.applyTopic(c, ", partitions: 2")
	must(t, err)
	var done atomic.Int64
	end, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for w := range 8 {
		writers.Go(func() {
			for i := 0; end.Err() == nil; i++ {
				for { // retry until the outcome is known
					r, err := k.append(c, fmt.Sprint(w), fmt.Sprint(i), client.Revision(uint64(i)))
					if err == nil && (r.Overtaken || r.Streams[0].FirstRevision != uint64(i+1)) {
						t.Errorf("%d, %d: %+v", w, i, r)
					}
					if err == nil {
						break
					}
					if code := client.CodeOf(err); code != client.CodeUnknownOutcome && code != client.CodeUnavailable && code != client.CodeBusy && code != client.CodeNoLeader {
						t.Errorf("%d, %d: %v", w, i, err)
						return
					}
				}
				done.Add(1)
			}
		})
	}
	testkit.Eventually(t, "some appends have completed", func() bool { return done.Load() > 40 })
	broker.Kill()
	must(t, broker.Start())
	was := done.Load()
	testkit.Eventually(t, "appends have resumed", func() bool { return done.Load() > was+40 })
	stop()
	writers.Wait()
	k.expectSame(c)
	n.Crash()
	n.Start()
	c = n.Client()
	k.expectSame(c)
	if here := k.read(c, client.ReadOptions{}); int64(len(here)) != done.Load() {
		t.Errorf("%d appends were acknowledged, but %d are stored", done.Load(), len(here))
	}
}

// TestLostEndMarker verifies that a writer reports a committed transaction that the broker has left open.
func TestLostEndMarker(t *testing.T) {
	testkit.Long(t, "restarts a broker")
	k, broker := newPrivateKafkaFixture(t)
	k.createTopic(1, "retention.ms=-1", "retention.bytes=-1")
	of := &resource.KafkaTopic{KafkaCluster: resource.KafkaCluster{Brokers: []string{k.addr}}, Topic: k.topic}
	backend, err := writer.New(backed.Target{ID: k.topic, Topic: k.topic}, of, nil, nil)
	must(t, err)
	var w backed.Writer
	testkit.Eventually(t, "the writer is acquired", func() bool {
		w, _, err = backend.Acquire(t.Context())
		return err == nil
	})
	defer w.Close()
	defaults := limits.Default()
	spec := event.CommitSpec{Streams: []event.AppendSpec{{Topic: k.topic, Key: "7", Events: []event.Event{{Type: "T"}}}}}
	commit, err := event.New(&spec, &defaults, func() string { return "a" })
	must(t, err)
	must(t, w.Write([]*event.Commit{commit}))
	testkit.Eventually(t, "the record is visible", func() bool { return len(k.kafkaRecords()) == 1 })

	must(t, broker.LoseMarker(k.topic))
	select {
	case <-w.Stalled():
	case <-testcluster.Context(t).Done():
		t.Fatal("the writer did not report its hanging transaction")
	}
}
