package process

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
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

const clicksSource = `
kind: source
name: clicks
topic: clicks
kafka: {brokers: ["BROKER"], topic: clicks}
`

// kafkaRounds is how often the server is killed while a Kafka topic grows. The second round also kills the broker,
// which takes seconds to restart.
const kafkaRounds = 5

// TestKafkaSourceSurvivesKills kills the real binary and the broker at random times while a Kafka topic grows. The
// log must end up with every committed record exactly once, in order per key, and with no aborted record.
func TestKafkaSourceSurvivesKills(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	broker, err := servers.StartKafka()
	servers.Require(t, err)
	defer broker.Stop()
	w := newClicks(t, broker.Addr)
	w.writeDuplicate(t)
	bin, data := testbin.Gesta(t), filepath.Join(t.TempDir(), "data")
	for round := range kafkaRounds {
		s := serve(t, bin, data)
		if round == 0 {
			apply(t, bin, s.addr, strings.Replace(clicksSource, "BROKER", broker.Addr, 1))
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
	got := readClicks(t, s.addr, len(want))
	if len(want) == 0 || len(got) != len(want) {
		t.Errorf("%d records in Kafka, %d in the log", len(want), len(got))
	}
	if out, err := exec.Command(bin, "sources", "resync", "clicks", "--addr", s.addr).CombinedOutput(); err == nil || !strings.Contains(string(out), "cannot resync a Kafka source") {
		t.Errorf("resync returned %v: %s", err, out)
	}
	for place, value := range want {
		if got[place] != value {
			t.Errorf("%s has %q in Kafka and %q in the log", place, value, got[place])
		}
	}
}

// clicks is a Kafka producer that aborts some of its transactions.
type clicks struct {
	*kgo.Client
	n int
}

func newClicks(t *testing.T, addr string) *clicks {
	t.Helper()
	w := &clicks{Client: clicksClient(t, addr)}
	kafkatest.CreateTopic(t, kadm.NewClient(w.Client), "clicks", 3)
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

// writeDuplicate writes two events with the same ID, as a retrying producer would.
func (w *clicks) writeDuplicate(t *testing.T) {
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

// committed reads the whole Kafka topic, and returns the committed values keyed by partition and offset.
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
			if r.Offset+1 >= left[r.Partition] { // the last record is a transaction marker
				delete(left, r.Partition)
			}
		}
	}
	return all
}

// readClicks reads n events from the log, and checks that they are unique and in order per key.
func readClicks(t *testing.T, addr string, n int) map[string]string {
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
			t.Fatalf("received %d of %d records: %v", len(all), n, err)
		}
		partition, offset := e.Metadata["kafka_partition"], 0
		if _, err := fmt.Sscan(e.Metadata["kafka_offset"], &offset); err != nil {
			t.Fatalf("%+v: %v", e, err)
		}
		if before, any := newest[e.Key]; any && offset <= before {
			t.Fatalf("key %s: offset %d comes after %d", e.Key, offset, before)
		}
		if e.Key == "twice" && e.ID != "1" {
			t.Errorf("unexpected event ID %s", e.ID)
		}
		newest[e.Key] = offset
		all[fmt.Sprint(partition, "/", offset)] = string(e.Data)
	}
	return all
}
