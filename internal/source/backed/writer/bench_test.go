package writer_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

// callers is the number of concurrent appenders, each with one append in flight.
const callers = 256

// data is the payload of each event or record.
var data = []byte(`{"order":"0123456789","total":12.5,"lines":[{"sku":"a-1","n":2},{"sku":"b-2","n":1}],"note":"` + string(benchPayload()) + `"}`)

func benchPayload() []byte {
	b := make([]byte, 128)
	for i := range b {
		b[i] = 'a' + byte(i%26)
	}
	return b
}

// BenchmarkAppend measures concurrent appends to a Kafka-backed topic.
func BenchmarkAppend(b *testing.B) {
	k := newKafkaFixture(b)
	k.topic += fmt.Sprint(b.N)
	_, c := start(b, node.WithFS(vfs.OS()))
	if _, err := k.applyTopic(c, ", partitions: 3"); err != nil {
		b.Fatal(err)
	}
	if _, err := k.append(c, "first", "first", client.None()); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(data)))
	b.ResetTimer()
	runConcurrently(b.N, func(i int) error {
		_, err := c.Append(context.Background(), client.Append{Topic: k.topic, Key: fmt.Sprint(i % 100_000), Events: []client.Event{{Type: "Paid", Data: data}}})
		return err
	}, b)
}

// BenchmarkFranz measures the library's own transactional producer as a baseline. It uses transactions with the records
// of all callers and of half of them. Appends behave like the latter: one half is written while the other is read back.
func BenchmarkFranz(b *testing.B) {
	for _, size := range []int{callers, callers / 2} {
		b.Run(fmt.Sprint(size), func(b *testing.B) { benchmarkFranz(b, size) })
	}
}

func benchmarkFranz(b *testing.B, size int) {
	k := newKafkaFixture(b)
	k.topic += fmt.Sprint(b.N)
	k.createTopic(3)
	c := k.client(kgo.TransactionalID(k.topic), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	ctx := testcluster.Context(b)
	transact := func(n, from int) {
		must(b, c.BeginTransaction())
		records := make([]*kgo.Record, n)
		for i := range records {
			records[i] = &kgo.Record{Topic: k.topic, Key: fmt.Appendf(nil, "%d", from+i), Value: data}
		}
		must(b, c.ProduceSync(ctx, records...).FirstErr())
		must(b, c.EndTransaction(ctx, kgo.TryCommit))
	}
	transact(1, 0)
	b.SetBytes(int64(len(data)))
	b.ResetTimer()
	for i := 0; i < b.N; i += size {
		transact(min(size, b.N-i), i)
	}
}

func runConcurrently(n int, do func(i int) error, b *testing.B) {
	var all sync.WaitGroup
	var next atomic.Int64
	for range callers {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

// TestLatency measures the latency of a single caller.
func TestLatency(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	_, err := k.applyTopic(c, "")
	must(t, err)
	for i := range 20 {
		began := time.Now()
		_, err := k.append(c, "1", fmt.Sprint(i), client.Any())
		must(t, err)
		t.Log(time.Since(began))
	}
}
