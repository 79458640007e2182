//go:build unix

package integration

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/kafka"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
)

// BenchmarkKafkaSource alternates between ingesting a Kafka topic and reading it with the bare client library. The
// ratio metric is the source's throughput relative to the library's, as the median over the rounds. CPU time is
// reported too, because it is more reliable on a busy machine. Node startup and shutdown are not measured.
func BenchmarkKafkaSource(b *testing.B) {
	k, err := servers.StartKafka()
	servers.Require(b, err)
	defer k.Stop()
	const rounds = 5
	for _, size := range []int{256, 1024} {
		b.Run(fmt.Sprintf("bytes=%d", size), func(b *testing.B) {
			topic := fmt.Sprintf("clicks-%d-%d", size, b.N)
			fillTopic(b, k.Addr, topic, size, b.N)
			var library, source, ratios []float64
			used := [2]time.Duration{}
			for round := range rounds {
				var took [2]time.Duration
				for i := range took {
					which := (i + round) % 2
					t, cpu := []func(*testing.B, string, string) (took, used time.Duration){readWithKafkaClient, readIntoLog}[which](b, k.Addr, topic)
					took[which] = t
					used[which] += cpu
				}
				library, source = append(library, float64(b.N)/took[0].Seconds()), append(source, float64(b.N)/took[1].Seconds())
				ratios = append(ratios, took[0].Seconds()/took[1].Seconds())
			}
			for i, name := range []string{"library", "source"} {
				b.ReportMetric(float64(used[i])/float64(rounds*b.N), name+"-cpu-ns/record")
			}
			b.ReportMetric(median(library), "library/s")
			b.ReportMetric(median(source), "source/s")
			b.ReportMetric(median(ratios), "ratio")
		})
	}
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}

func cpuTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // cannot fail for RUSAGE_SELF
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func fillTopic(b *testing.B, addr, topic string, size, n int) {
	b.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic), kgo.UnknownTopicRetries(-1))
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	_, _ = kadm.NewClient(c).CreateTopic(b.Context(), 4, 1, nil, topic) // the topic may already exist
	noise := make([]byte, 1<<20)
	for i := range noise {
		noise[i] = 'a' + byte(rand.IntN(26))
	}
	for range n {
		at := rand.IntN(len(noise) - size)
		value := append(append([]byte(`{"id":"`), noise[at:at+size-9]...), `"}`...)
		c.Produce(b.Context(), kgo.KeySliceRecord(fmt.Appendf(nil, "customer-%d", rand.IntN(100_000)), value), func(_ *kgo.Record, err error) {
			if err != nil {
				b.Error(err)
			}
		})
	}
	if err := c.Flush(b.Context()); err != nil {
		b.Fatal(err)
	}
}

func readWithKafkaClient(b *testing.B, addr, topic string) (took, used time.Duration) {
	began, had := time.Now(), cpuTime()
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	for n := 0; n < b.N; {
		fetches := c.PollFetches(b.Context())
		if err := fetches.Err(); err != nil {
			b.Fatal(err)
		}
		fetches.EachRecord(func(*kgo.Record) { n++ })
	}
	return time.Since(began), cpuTime() - had
}

func readIntoLog(b *testing.B, addr, topic string) (took, used time.Duration) {
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP = b.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.TuneMemory()
	// The fixture's disk never syncs, which would distort the result.
	n := testcluster.NewNode(b, c, node.WithFS(vfs.OS()), node.WithSources(map[string]source.Factory{"kafka": func(at source.Environment, s *resource.Source) (source.Connector, error) {
		return kafka.New(at, s, nil)
	}}))
	n.Start()
	defer n.Stop()
	cl := n.Client()
	defer cl.Close()
	began, had := time.Now(), cpuTime()
	text := fmt.Sprintf("{kind: source, name: clicks, topic: clicks, kafka: {brokers: [%q], topic: %s}}", addr, topic)
	if _, _, err := cl.Apply(b.Context(), []client.Declarations{{Name: "clicks", Text: []byte(text)}}); err != nil {
		b.Fatal(err)
	}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for ingested := uint64(0); ingested < uint64(b.N); <-tick.C {
		if t, err := cl.Topic(b.Context(), "clicks"); err == nil {
			ingested = t.Events
		}
	}
	return time.Since(began), cpuTime() - had
}
