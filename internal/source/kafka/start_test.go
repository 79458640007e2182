package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/source"
)

func startingFrom(text string) func(*fakeLog) { return func(j *fakeLog) { j.spec.From = text } }

// TestStartingPoints starts a source at the start, at the end, at a time and at explicit offsets.
func TestStartingPoints(t *testing.T) {
	k := newKafkaFixture(t, 2)
	old := time.Now().Add(-3 * time.Hour)
	k.produce(&kgo.Record{Value: []byte("a"), Timestamp: old}, &kgo.Record{Value: []byte("b"), Timestamp: old.Add(time.Hour)})
	k.produce(&kgo.Record{Value: []byte("c"), Partition: 1, Timestamp: old})
	all := map[string]*fakeLog{}
	wants := map[string]string{
		"": "[a b c d e]", "start": "[a b c d e]", "end": "[d e]", "-150m": "[b d e]", "-1h": "[d e]",
		"time:" + old.Add(time.Minute).UTC().Format(time.RFC3339): "[b d e]", "0:1": "[b c d e]", "0:2,1:1": "[d e]",
	}
	for text := range wants {
		all[text] = k.source(startingFrom(text))
		must(t, all[text].open())
		b, err := all[text].next() // the first batch stores the starting positions
		must(t, err)
		all[text].write(b)
		if len(b.Events) > 0 || !b.ForceCheckpoint {
			t.Errorf("from %q: the starting positions were not written immediately: %+v", text, b)
		}
	}
	k.write(0, "d")
	k.write(1, "e")
	for text, want := range wants {
		j := all[text]
		j.begin()
		must(t, j.open())
		j.expect(strings.Fields(strings.Trim(want, "[]"))...)
	}
	for text, want := range map[string]string{"0:9": "has offsets 0 to 3", "2:0": "has no partition 2"} {
		var stop *source.StopError
		if err := k.source(startingFrom(text)).open(); !errors.As(err, &stop) || !strings.Contains(stop.Message, want) {
			t.Errorf("from %s: %v", text, err)
		}
	}
}

// TestAddedPartitions verifies that added partitions are read from their start, even by a source that started at the
// end.
func TestAddedPartitions(t *testing.T) {
	k := newKafkaFixture(t, 1)
	k.write(0, "a")
	j := k.source(startingFrom("end"))
	j.connector.refreshInterval = 100 * time.Millisecond
	must(t, j.open())
	_, err := k.admin.CreatePartitions(k.context(), 1, k.topic)
	must(t, err)
	kafkatest.AwaitPartitions(t, k.admin, k.topic, 2)
	k.Client = k.client(kgo.RecordPartitioner(kgo.ManualPartitioner())) // a new client sees the added partitions
	k.write(0, "b")
	k.write(1, "c", "d")
	j.expect("b", "c", "d")
	j.close()
	must(t, j.open())
	k.write(1, "e")
	j.expect("e")
}

// TestLargeTopic verifies that a backlog is split into several commits and that the status shows the remainder.
func TestLargeTopic(t *testing.T) {
	const n = 10_000
	k := newKafkaFixture(t, 3)
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Key: fmt.Appendf(nil, "%d", i), Value: make([]byte, 1000), Partition: int32(i % 3)}
	}
	k.produce(records...)
	j := k.source()
	must(t, j.open())
	if s := j.feed.Status(); s.Phase != "reading" || s.Total != n || s.Read != 0 {
		t.Errorf("at the start: %+v", s)
	}
	j.take(n / 2)
	if s := j.feed.Status(); s.Phase != "reading" || s.Read < n/2 || s.Read >= n {
		t.Errorf("while catching up: %+v", s)
	}
	had := len(j.events())
	j.begin() // another leader takes over
	must(t, j.open())
	j.take(n - had)
	for _, b := range j.commits {
		if size := 0; len(b.Events) > 0 {
			for i := range b.Events {
				size += len(b.Events[i].Data)
			}
			if size > j.env.Limits.CommitBytes || len(b.Events) >= j.env.Limits.CommitEvents {
				t.Errorf("a batch has %d events with %d bytes", len(b.Events), size)
			}
		}
	}
	if s := j.feed.Status(); s.Phase != "streaming" || s.Position != fmt.Sprintf("0:%d,1:%d,2:%d", (n+2)/3, (n+1)/3, n/3) {
		t.Errorf("at the end: %+v", s)
	}
}

// TestDrain verifies that Drain covers every record committed before it, including those after an aborted record.
func TestDrain(t *testing.T) {
	k := newKafkaFixture(t, 2)
	w := k.client(kgo.TransactionalID(k.topic), kgo.DefaultProduceTopic(k.topic))
	must(t, w.BeginTransaction())
	must(t, w.ProduceSync(k.context(), kgo.StringRecord("no")).FirstErr())
	must(t, w.EndTransaction(k.context(), kgo.TryAbort))
	j := k.source()
	must(t, j.open())
	k.write(0, "a", "b")
	k.write(1, "c")
	drained := make(chan uint64, 1)
	go func() {
		number, err := j.feed.(source.Drainer).Drain(k.context())
		if err != nil {
			t.Error(err)
		}
		drained <- number
	}()
	j.commits = nil
	for {
		b, err := j.next()
		must(t, err)
		j.write(b)
		if len(j.events()) < 3 {
			continue
		}
		if number := <-drained; number > b.Number {
			t.Errorf("Drain returned batch %d, but the latest is %d", number, b.Number)
		}
		return
	}
}
