package kafka

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// BenchmarkBatch builds a batch of plain records of the maximum commit size.
func BenchmarkBatch(b *testing.B) {
	const records = 4095
	f := &feed{connector: &Connector{maxEvents: records, maxBytes: 3 << 20}, converter: converter{target: "clicks", from: "8ZQbVb1ASqqYcM4ZcQ3Jzg"}, at: checkpoint{Partitions: map[int32]*partitionPos{}}}
	came := make([]*kgo.Record, records)
	for i := range came {
		value := fmt.Appendf(nil, `{"id":"%0247d"}`, i)
		came[i] = &kgo.Record{Key: fmt.Append(nil, "customer-", i*7919%100_000), Value: value, Partition: 1, Offset: int64(i), Timestamp: time.Unix(1e9, 0)}
	}
	b.ReportAllocs()
	for b.Loop() {
		f.fetched, f.at.Partitions[1] = came, positionAt(0)
		if got, _, err := f.batch(b.Context()); err != nil || len(got.Events) != records {
			b.Fatal(len(got.Events), err)
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*records), "ns/record")
}
