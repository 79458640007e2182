package kafka

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/subscription"
)

// BenchmarkTransactions compares the sink with a plain client loop that writes the same records to the same broker.
// They alternate in runs of ten equal transactions. The ratio metric is the sink's throughput relative to the loop.
func BenchmarkTransactions(b *testing.B) {
	k, topic, bare := sharedBroker(b), uniqueTopic(), uniqueTopic()
	s := k.open("topic: " + topic + ", partitions: 6")
	if _, err := k.admin.CreateTopic(b.Context(), 6, 1, nil, bare); err != nil {
		b.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(k.address), kgo.TransactionalID(bare), kgo.DefaultProduceTopic(bare), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	const batch, inRow, rounds = 1000, 10, 6
	elapsed := map[string]time.Duration{}
	count := 0
	loop := func(records []*kgo.Record) error {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		if err := client.ProduceSync(b.Context(), records...).FirstErr(); err != nil {
			return err
		}
		return client.EndTransaction(b.Context(), kgo.TryCommit)
	}
	for b.Loop() {
		for round := range rounds {
			events := make([]subscription.Event, inRow*batch)
			for i := range events {
				s.next++
				data := fmt.Sprintf(`{"customer": "c-%d", "total": %d.50, "items": [{"sku": "a-%d", "n": 1}, {"sku": "b", "n": 2}], "note": "as usual"}`, i, s.next, i)
				events[i] = newEvent(b, s.next, eventwire.Event{Type: "OrderPlaced", ContentType: "application/json", Data: []byte(data)}, fmt.Sprint("order-", i))
			}
			count += len(events)
			records, err := s.builder.records(events, 0, time.Now())
			if err != nil {
				b.Fatal(err)
			}
			for _, r := range records {
				r.Topic = bare
			}
			measure := func(name string, f func() error) {
				begin := time.Now()
				if err := f(); err != nil {
					b.Fatal(name, err)
				}
				elapsed[name] += time.Since(begin)
			}
			turns := []func(){
				func() {
					measure("ledger", func() error {
						for some := range slices.Chunk(events, batch) {
							if err := s.Commit(b.Context(), s.lane, s.row, fmt.Append(nil, s.next), some); err != nil {
								return err
							}
							s.row.Counter++
						}
						return nil
					})
				},
				func() {
					measure("bare", func() error {
						for some := range slices.Chunk(records, batch) {
							if err := loop(some); err != nil {
								return err
							}
						}
						return nil
					})
				},
			}
			for i := range turns { // rotate, since the first pays for the setup's garbage
				turns[(i+round)%len(turns)]()
			}
		}
	}
	for _, name := range []string{"ledger", "bare"} {
		b.ReportMetric(float64(count)/elapsed[name].Seconds(), name+"/s")
	}
	b.ReportMetric(elapsed["bare"].Seconds()/elapsed["ledger"].Seconds(), "ratio")
}

// BenchmarkRecords measures the conversion of events to records.
func BenchmarkRecords(b *testing.B) {
	m, err := newRecordBuilder((&testBroker{t: b, address: "k:9092"}).subscription("topic: t").To.Kafka, false)
	if err != nil {
		b.Fatal(err)
	}
	events := make([]subscription.Event, 1000)
	for i := range events {
		events[i] = newEvent(b, uint64(i+1), eventwire.Event{Type: "OrderPlaced", ContentType: "application/json", Data: []byte(`{"total": 1}`)}, fmt.Sprint("order-", i))
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := m.records(events, 1, time.Time{}); err != nil {
			b.Fatal(err)
		}
	}
}
