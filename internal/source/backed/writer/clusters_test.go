package writer_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestTwoClustersWriteSameStream lets two clusters increment a counter in the same stream. No number may be used twice, and
// no append may be overtaken.
func TestTwoClustersWriteSameStream(t *testing.T) {
	const each = 2
	k := newKafkaFixture(t)
	var clusters []*client.Client
	for range 2 {
		_, c := start(t)
		_, err := k.applyTopic(c, ", partitions: 2, transactional_id: both")
		must(t, err)
		clusters = append(clusters, c)
	}
	var both sync.WaitGroup
	for n, c := range clusters {
		both.Go(func() {
			var at uint64
			for i := 0; i < each; {
				r, err := k.append(c, "counter", fmt.Sprint(n, "-", i), client.Revision(at))
				switch client.CodeOf(err) {
				case client.CodeConflict:
					head, err := c.Head(testcluster.Context(t), k.topic, "counter")
					if err != nil {
						t.Error(err)
						return
					}
					at = head.Revision
					continue
				case "":
				case client.CodeUnavailable, client.CodeBusy, client.CodeNoLeader, client.CodeUnknownOutcome:
					continue
				default:
					t.Error(err)
					return
				}
				if i++; r.Overtaken {
					t.Errorf("%d-%d was overtaken", n, i)
				}
				at = r.Streams[0].LastRevision
			}
		})
	}
	both.Wait()
	for _, c := range clusters {
		k.expectSame(c)
	}
	if all := k.kafkaRecords(); len(all) != 2*each || len(slices.Compact(slices.Sorted(slices.Values(all)))) != 2*each {
		t.Errorf("%d records: %q", len(all), all)
	}
}

// TestEventReportsKafkaPosition appends an event that requests its partition and offset and has a custom header.
func TestEventReportsKafkaPosition(t *testing.T) {
	k := newKafkaFixture(t)
	k.createTopic(1, "retention.ms=-1")
	_, c := start(t)
	_, err := k.applyTopic(c, "")
	must(t, err)
	k.write("other", "x")
	for range 2 {
		e := client.Event{ID: "a", Type: "Paid", Metadata: map[string]string{"kafka_offset": "", "kafka_headers": `[["order","3"]]`}}
		_, err = c.Append(testcluster.Context(t), client.Append{Topic: k.topic, Key: "7", Events: []client.Event{e}})
		must(t, err)
	}
	r := c.Read(testcluster.Context(t), client.StreamScope(k.topic, "7"), client.ReadOptions{})
	defer r.Close()
	got, err := r.Next()
	must(t, err)
	consumer := k.client(kgo.ConsumeTopics(k.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for {
		for _, record := range consumer.PollFetches(testcluster.Context(t)).Records() {
			if string(record.Key) != "7" {
				continue
			}
			if got.Metadata["kafka_offset"] != fmt.Sprint(record.Offset) || got.Metadata["kafka_partition"] != "0" {
				t.Errorf("the metadata is %v, the offset %d", got.Metadata, record.Offset)
			}
			if !slices.ContainsFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == "order" && string(h.Value) == "3" }) {
				t.Errorf("the headers are %v", record.Headers)
			}
			return
		}
	}
}

// TestKeysInSeveralPartitions scatters each key's records over the partitions. A cluster that reads them all at once must
// order them as one that followed the topic, and must accept appends although no partitioner matches.
func TestKeysInSeveralPartitions(t *testing.T) {
	const partitions, keys, records = 4, 3, 24
	k := newKafkaFixture(t)
	k.createTopic(partitions, "retention.ms=-1")
	_, live := start(t)
	_, err := k.applyTopic(live, "")
	must(t, err)
	_, err = k.append(live, "first", "first", client.None())
	must(t, err)
	producer, random := k.client(kgo.RecordPartitioner(kgo.ManualPartitioner())), rand.New(rand.NewPCG(1, 1))
	written := time.Now()
	for i := range records {
		r := &kgo.Record{Topic: k.topic, Partition: random.Int32N(partitions), Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i)}
		r.Timestamp = written.Add(time.Duration(i+1) * time.Millisecond)
		must(t, producer.ProduceSync(testcluster.Context(t), r).FirstErr())
		testkit.Eventually(t, "the record is ingested", func() bool { return len(k.read(live, client.ReadOptions{})) == i+2 })
	}
	_, late := start(t)
	_, err = k.applyTopic(late, "")
	must(t, err)
	testkit.Eventually(t, "the late cluster has caught up", func() bool { return len(k.read(late, client.ReadOptions{})) == 1+records })
	if got, want := k.read(late, client.ReadOptions{}), k.read(live, client.ReadOptions{}); !slices.Equal(got, want) {
		t.Errorf("the late cluster has %q, the other %q", got, want)
	}
	_, err = k.append(late, "0", "last", client.Revision(records/keys))
	must(t, err)
}
