package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/source"
)

// gap opens a feed, expects a gap and returns its message.
func (j *fakeLog) gap() string {
	j.t.Helper()
	var gap *source.GapError
	if err := j.open(); !errors.As(err, &gap) {
		j.t.Fatalf("%v is not a gap", err)
	}
	return gap.Message
}

// accept accepts a gap, as an operator would.
func (j *fakeLog) accept() {
	j.t.Helper()
	merge(j.checkpoint, map[string]any{"resume": "accept"})
	must(j.t, j.open())
}

func continueOnGap(j *fakeLog) { j.spec.Kafka.OnGap = onGapContinue }

// deleteRecords deletes the records before an offset, as retention does.
func (k *kafkaFixture) deleteRecords(partition int32, before int64) {
	k.t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: k.topic, Partition: partition, At: before})
	ce, err := k.admin.DeleteRecords(k.context(), offsets)
	if err == nil {
		err = ce.Error()
	}
	must(k.t, err)
}

// recreate deletes the topic and creates it again.
func (k *kafkaFixture) recreate(partitions int32) {
	k.t.Helper()
	kafkatest.DeleteTopic(k.t, k.admin, k.topic)
	k.Client.PurgeTopicsFromClient(k.topic)
	kafkatest.CreateTopic(k.t, k.admin, k.topic, partitions)
}

// TestRetentionGap verifies that records deleted before they were read are reported, never silently skipped.
func TestRetentionGap(t *testing.T) {
	k := newKafkaFixture(t, 2)
	k.write(0, "a", "b", "c", "d")
	k.write(1, "e")
	stops, continues := k.source(), k.source(continueOnGap)
	for _, j := range []*fakeLog{stops, continues} {
		must(t, j.open())
		j.expect("a", "b", "c", "d", "e")
		j.close()
	}
	k.write(0, "f", "g", "h")
	k.deleteRecords(0, 3) // these were already read
	must(t, stops.open())
	stops.close()
	k.deleteRecords(0, 6)
	if got := stops.gap(); !strings.Contains(got, "partition 0, offsets 4 to 5: Kafka deleted them") {
		t.Error(got)
	}
	stops.begin() // another leader finds the same gap
	stops.gap()
	stops.accept()
	stops.expect("h")
	must(t, stops.open())

	must(t, continues.open())
	all := continues.take(2)
	if g := all[0]; g.Type != typeGap || g.Key != `\N0` || !strings.Contains(string(g.Data), `"partition":0,"from":4,"to":6,`) || string(all[1].Data) != "h" {
		t.Errorf("%+v", all)
	}
}

// TestTopicRecreated verifies that a recreated topic is detected. The old offsets would be valid in it and skip its
// first records.
func TestTopicRecreated(t *testing.T) {
	k := newKafkaFixture(t, 1)
	k.write(0, "a", "b")
	j, running := k.source(), k.source(continueOnGap)
	for _, j := range []*fakeLog{j, running} {
		must(t, j.open())
		j.expect("a", "b")
	}
	running.connector.refreshInterval = 100 * time.Millisecond
	j.close()
	k.recreate(2)
	k.write(0, "c", "d", "e")
	k.write(1, "f")
	if got := j.gap(); !strings.Contains(got, "partition 0, offsets from 2: the topic was recreated") {
		t.Error(got)
	}
	j.accept()
	j.expect("c", "d", "e", "f")

	if b, err := running.next(); err == nil {
		t.Errorf("a feed of the old topic returned %q", valuesOf(b.Events))
	}
	must(t, running.open())
	all := running.take(5)
	// The two partitions may arrive in either order.
	if got := fmt.Sprint(valuesOf(all[1:])); all[0].Type != typeGap || got != "[c d e f]" && got != "[f c d e]" {
		t.Errorf("%+v", all)
	}
}

// TestLostRecords simulates an unclean leader election: the topic either ends before the checkpoint or has a different
// record at that offset.
func TestLostRecords(t *testing.T) {
	for name, c := range map[string]struct {
		change map[string]any
		want   string
	}{
		"shorter":  {map[string]any{"next": 5, "last": 4}, "offsets 3 to 4: they were lost in an unclean leader election"},
		"replaced": {map[string]any{"sum": 1}, "offsets 2 to 2: they were lost in an unclean leader election"},
	} {
		t.Run(name, func(t *testing.T) {
			k := newKafkaFixture(t, 1)
			k.write(0, "a", "b", "c")
			j := k.source()
			must(t, j.open())
			j.expect("a", "b", "c")
			merge(j.checkpoint, map[string]any{"parts": map[string]any{"0": c.change}})
			if name == "replaced" { // detected only by rereading the record
				must(t, j.open())
				if b, err := j.next(); err == nil {
					t.Errorf("%+v came", b)
				}
			}
			if got := j.gap(); !strings.Contains(got, c.want) {
				t.Error(got)
			}
			j.accept()
			k.write(0, "d")
			j.expect("d")
			must(t, j.open())
		})
	}
}

// TestOversizedBatch verifies that a batch which is too large when decompressed is reported as a gap.
func TestOversizedBatch(t *testing.T) {
	k := newKafkaFixture(t, 1)
	k.write(0, "a")
	k.writeWith(k.client(kgo.ProducerBatchMaxBytes(90<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression())), &kgo.Record{Value: make([]byte, 65<<20)})
	k.write(0, "b")
	j, continues := k.source(), k.source(continueOnGap)
	for _, j := range []*fakeLog{j, continues} {
		must(t, j.open())
		j.expect("a")
		if b, err := j.next(); err == nil {
			t.Fatalf("received %d events", len(b.Events))
		}
	}
	if got := j.gap(); !strings.Contains(got, "partition 0, offsets 1 to 1: their batch exceeds") {
		t.Error(got)
	}
	j.accept()
	j.expect("b")
	must(t, continues.open())
	if all := continues.take(2); all[0].Type != typeGap || string(all[1].Data) != "b" {
		t.Errorf("%+v", all)
	}
}

// TestTransactionMarkersAreNotGaps verifies that offsets used by transaction markers and aborted records are not gaps and produce no
// events.
func TestTransactionMarkersAreNotGaps(t *testing.T) {
	k := newKafkaFixture(t, 1)
	w := k.client(kgo.TransactionalID(k.topic), kgo.DefaultProduceTopic(k.topic))
	transaction := func(how kgo.TransactionEndTry, value string) {
		t.Helper()
		must(t, w.BeginTransaction())
		must(t, w.ProduceSync(k.context(), kgo.StringRecord(value)).FirstErr())
		must(t, w.EndTransaction(k.context(), how))
	}
	transaction(kgo.TryCommit, "a")
	transaction(kgo.TryAbort, "no")
	j := k.source()
	must(t, j.open())
	j.expect("a")
	must(t, j.open())
	transaction(kgo.TryAbort, "no")
	transaction(kgo.TryCommit, "b")
	j.expect("b")

	// When idle, the position after the last transaction marker is written before Kafka deletes the earlier records.
	transaction(kgo.TryAbort, "no")
	j.connector.refreshInterval = 10 * time.Millisecond
	for next := 0.0; next < 10; next = j.checkpoint["parts"].(map[string]any)["0"].(map[string]any)["next"].(float64) {
		b, err := j.next()
		must(t, err)
		j.write(b)
	}
	k.deleteRecords(0, 10)
	must(t, j.open())
	transaction(kgo.TryCommit, "c")
	j.expect("c")
}
