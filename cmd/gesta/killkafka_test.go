package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/testkit"
	"github.com/gesta-db/gesta/test/servers"
)

const clicksSource = `
kind: source
name: clicks
topic: clicks
kafka: {brokers: ["BROKER"], topic: clicks}
`

// kafkaRounds is how often the server is killed while a topic of Kafka grows; the second time the broker too, which takes seconds to begin again.
const kafkaRounds = 5

// TestKafkaSourceOfAKilledServer kills the real binary and the broker at any moment while a topic of Kafka grows. In the end the log has every
// committed record once, those of each key in their order, and none that was rolled back.
func TestKafkaSourceOfAKilledServer(t *testing.T) {
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("needs a signal that a process cannot catch")
	}
	broker, err := servers.StartKafka()
	servers.Need(t, err)
	defer broker.Stop()
	w := newClicks(t, broker.Addr)
	w.twice(t)
	bin, data := binary(t), filepath.Join(t.TempDir(), "data")
	for round := range kafkaRounds {
		s := serve(t, bin, data)
		if round == 0 {
			declare(t, bin, s.addr, strings.Replace(clicksSource, "BROKER", broker.Addr, 1))
		}
		for until := time.Now().Add(time.Duration(50+testkit.Random.IntN(500)) * time.Millisecond); time.Now().Before(until); {
			w.transaction(t)
		}
		if round == 1 {
			broker.Kill()
		}
		s.end(t, os.Kill)
		if round == 1 {
			if err := broker.Start(); err != nil {
				t.Fatal(err)
			}
			w.Close()
			w.Client = clicksClient(t, broker.Addr)
		}
	}
	w.transaction(t)
	want := committed(t, broker.Addr)
	s := serve(t, bin, data)
	got := clicksHere(t, s.addr, len(want))
	if len(want) == 0 || len(got) != len(want) {
		t.Errorf("%d records in Kafka, %d in the log", len(want), len(got))
	}
	if out, err := exec.Command(bin, "sources", "resync", "clicks", "--addr", s.addr).CombinedOutput(); err == nil || !strings.Contains(string(out), "cannot resync a Kafka source") {
		t.Errorf("to read everything anew gives %v: %s", err, out)
	}
	for place, value := range want {
		if got[place] != value {
			t.Errorf("%s has %q in Kafka and %q in the log", place, value, got[place])
		}
	}
}

// clicks writes transactions, of which some are rolled back.
type clicks struct {
	*kgo.Client
	n int
}

func newClicks(t *testing.T, addr string) *clicks {
	t.Helper()
	w := &clicks{Client: clicksClient(t, addr)}
	if _, err := kadm.NewClient(w.Client).CreateTopic(t.Context(), 3, 1, nil, "clicks"); err != nil {
		t.Fatal(err)
	}
	return w
}

func clicksClient(t *testing.T, addr string) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID("clicks"), kgo.DefaultProduceTopic("clicks"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// twice writes two events that have one id, as producers do that try again.
func (w *clicks) twice(t *testing.T) {
	t.Helper()
	headers := []kgo.RecordHeader{
		{Key: "ce_specversion", Value: []byte("1.0")}, {Key: "ce_id", Value: []byte("1")}, {Key: "ce_source", Value: []byte("/web")}, {Key: "ce_type", Value: []byte("Clicked")},
	}
	w.write(t, true, &kgo.Record{Key: []byte("twice"), Value: []byte("a"), Headers: headers}, &kgo.Record{Key: []byte("twice"), Value: []byte("b"), Headers: headers})
}

func (w *clicks) transaction(t *testing.T) {
	t.Helper()
	records := make([]*kgo.Record, 1+testkit.Random.IntN(100))
	for i := range records {
		w.n++
		records[i] = kgo.KeySliceRecord(fmt.Appendf(nil, "k%d", testkit.Random.IntN(50)), fmt.Appendf(nil, "%d", w.n))
	}
	w.write(t, testkit.Random.IntN(4) > 0, records...)
}

func (w *clicks) write(t *testing.T, commit bool, records ...*kgo.Record) {
	t.Helper()
	if err := w.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := w.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := w.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)); err != nil {
		t.Fatal(err)
	}
}

// committed reads the topic in Kafka to its end: the values by partition and offset.
func committed(t *testing.T, addr string) map[string]string {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics("clicks"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(t.Context(), "clicks")
	if err != nil {
		t.Fatal(err)
	}
	all, left := map[string]string{}, map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})
	for len(left) > 0 {
		fetches := c.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if !r.Attrs.IsControl() {
				all[fmt.Sprint(r.Partition, "/", r.Offset)] = string(r.Value)
			}
			if r.Offset+1 >= left[r.Partition] { // the last one is a transaction's end
				delete(left, r.Partition)
			}
		}
	}
	return all
}

// clicksHere reads so many events of the log, and holds that each comes once and behind those before it with its key.
func clicksHere(t *testing.T, addr string, n int) map[string]string {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	r := c.Read(ctx, client.TopicScope("clicks"), client.ReadOptions{Follow: true})
	defer r.Close()
	all, newest := map[string]string{}, map[string]int{}
	for len(all) < n {
		e, err := r.Next()
		if err != nil {
			t.Fatalf("%d of %d records have come: %v", len(all), n, err)
		}
		partition, offset := e.Metadata["kafka_partition"], 0
		if _, err := fmt.Sscan(e.Metadata["kafka_offset"], &offset); err != nil {
			t.Fatalf("%+v: %v", e, err)
		}
		if before, any := newest[e.Key]; any && offset <= before {
			t.Fatalf("key %s: offset %d comes after %d", e.Key, offset, before)
		}
		if e.Key == "twice" && e.ID != "1" {
			t.Errorf("an event has the id %s", e.ID)
		}
		newest[e.Key] = offset
		all[fmt.Sprint(partition, "/", offset)] = string(e.Data)
	}
	return all
}
