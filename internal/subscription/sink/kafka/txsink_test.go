package kafka

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TestExactlyOnce checks that records and checkpoint are committed together, and that the next worker resumes from the
// checkpoint.
func TestExactlyOnce(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic)
	if s.row.Counter != 0 || len(s.row.Cursor) > 0 {
		t.Errorf("want an empty checkpoint, got %+v", s.row)
	}
	s.commit(testEvent{"Placed", "a", "1"}, testEvent{"Placed", "b", "2"})
	s.commit()
	s.commit(testEvent{"Paid", "a", "3"})
	next := k.openAs(s.lane, "topic: "+topic)
	if string(next.row.Cursor) != "3" || next.row.Counter != 3 {
		t.Errorf("%d %s", next.row.Counter, next.row.Cursor)
	}
	if err := s.try(testEvent{"Late", "a", "4"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Errorf("fenced worker: %v", err)
	}
	next.commit(testEvent{"Paid", "b", "4"})
	if got := texts(k.records(topic)); got != "a=1 b=2 a=3 b=4" {
		t.Error(got)
	}
}

// TestPaused checks that no batch starts while the lane is paused, even from a worker that is unaware of the pause.
func TestPaused(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s, operator := k.open("topic: "+topic), k.txSink("topic: "+topic)
	s.commit(testEvent{"A", "a", "1"})
	pause := func(paused bool) {
		t.Helper()
		if err := operator.Pause(t.Context(), s.lane, paused); err != nil {
			t.Fatal(err)
		}
	}
	pause(false)
	s.commit(testEvent{"A", "a", "2"}) // the ID was not taken over
	pause(true)
	if err := s.try(testEvent{"A", "a", "3"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Errorf("a batch started while paused: %v", err)
	}
	if s.load(); !s.row.Paused || string(s.row.Cursor) != "2" {
		t.Errorf("%+v", s.row)
	}
	if err := s.try(testEvent{"A", "a", "3"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Errorf("a batch started while paused: %v", err)
	}
	pause(false)
	s.load()
	s.commit(testEvent{"A", "a", "3"})
	if got := texts(k.records(topic)); got != "a=1 a=2 a=3" {
		t.Error(got)
	}
}

// TestTopicDeleted checks that the lane stops if its topic is deleted, because the checkpoint no longer describes it.
func TestTopicDeleted(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic)
	s.commit(testEvent{"A", "a", "1"})
	kafkatest.DeleteTopic(t, k.admin, topic)
	if err := s.try(testEvent{"A", "a", "2"}); err == nil {
		t.Error("an event was written to a deleted topic")
	}
	row, err := s.Load(t.Context(), s.lane)
	f := requireStopFailure(t, err)
	if !strings.Contains(f.Message, "topic "+topic+" was deleted and recreated") || string(row.Cursor) != "1" {
		t.Errorf("%s; %s", f.Message, row.Cursor)
	}
	s.row = row
	if err := s.try(testEvent{"A", "a", "2"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Errorf("the lane continued without a resume: %v", err)
	}
	s.row.Lost = true
	s.commit(testEvent{"A", "a", "2"})
	s.load()
	s.commit(testEvent{"A", "a", "3"})
	if got := texts(k.records(topic)); got != "a=2 a=3" {
		t.Error(got)
	}
}

// TestTopicRecreated checks that the lane also stops if the topic is recreated before the next event.
func TestTopicRecreated(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic)
	s.commit(testEvent{"A", "a", "1"})
	kafkatest.DeleteTopic(t, k.admin, topic)
	kafkatest.CreateTopic(t, k.admin, topic, 1)
	if err := s.try(testEvent{"A", "a", "2"}); err == nil {
		t.Fatal("an event was written to a recreated topic")
	}
	_, err := s.Load(t.Context(), s.lane)
	requireStopFailure(t, err)
}

// TestDeletedComputedTopic checks that with computed topic names, a deleted topic does not block the others.
func TestDeletedComputedTopic(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open(`topic: "` + topic + `-{type}"`)
	s.commit(testEvent{"a", "k", "1"}, testEvent{"b", "k", "2"})
	kafkatest.DeleteTopic(t, k.admin, topic+"-a")
	s.load()
	s.commit(testEvent{"b", "k", "3"})
	if s.next != 3 {
		t.Errorf("the checkpoint is at %d", s.next)
	}
}

func requireStopFailure(t *testing.T, err error) *subscription.Failure {
	t.Helper()
	var f *subscription.Failure
	if !errors.As(err, &f) || f.Fault != subscription.FaultStop {
		t.Fatalf("want FaultStop, got %v", err)
	}
	return f
}

// TestFencing checks that the ID is reacquired once, and that the lane stops if another producer writes again.
func TestFencing(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic)
	s.commit(testEvent{"A", "a", "1"})
	for round := range 2 {
		k.openAs(s.lane, "topic: "+topic).commit(testEvent{"A", "copy", fmt.Sprint(round)})
		if err := s.try(testEvent{"A", "a", "2"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
			t.Errorf("round %d: %v", round, err)
		}
		if round == 0 {
			s.load()
			s.commit(testEvent{"A", "a", "2"})
		}
	}
	_, err := s.Load(t.Context(), s.lane)
	if f := requireStopFailure(t, err); !strings.Contains(f.Message, "another producer is using transactional ID "+transactionalID(s.lane)) {
		t.Error(f.Message)
	}
}

// TestDeposedLeader checks that a deposed leader's worker stops before it reacquires the ID.
func TestDeposedLeader(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic)
	next := k.openAs(s.lane, "topic: "+topic)
	if err := s.try(testEvent{"A", "a", "1"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(100*time.Millisecond, cancel)
	if _, err := s.Load(ctx, s.lane); err == nil {
		t.Error("the deposed worker reacquired the ID")
	}
	next.commit(testEvent{"A", "a", "1"})
}

// TestOpenTransactions checks that a checkpoint is read only after all earlier transactions in its partition have
// ended.
func TestOpenTransactions(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic)
	s.commit(testEvent{"A", "a", "1"})
	foreign, err := kgo.NewClient(kgo.SeedBrokers(k.address), kgo.TransactionalID("foreign-"+topic), kgo.TransactionTimeout(5*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer foreign.Close()
	if err := foreign.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	record := &kgo.Record{Topic: "gesta-cursors", Partition: partitionOf(s.lane), Key: []byte("somebody else's"), Value: []byte("1")}
	if err := foreign.ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}
	s.commit(testEvent{"A", "a", "2"}) // hidden from read_committed consumers by the open transaction
	read := make(chan *sink, 1)
	go func() { read <- k.openAs(s.lane, "topic: "+topic) }()
	select {
	case early := <-read:
		t.Errorf("the cursor was read although a transaction is open: %+v", early.row)
	case <-time.After(time.Second):
	}
	if err := foreign.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if next := <-read; string(next.row.Cursor) != "2" {
		t.Errorf("%+v", next.row)
	}
}

// TestCheckpointTopicSettings checks that a topic that would lose checkpoints is rejected, and that a missing one is
// created with the right settings.
func TestCheckpointTopicSettings(t *testing.T) {
	k := sharedBroker(t)
	for want, create := range map[string]func(name string){
		"cleanup.policy=delete": func(name string) { kafkatest.CreateTopic(t, k.admin, name, 8) },
		"has 1 partitions":      func(name string) { kafkatest.CreateTopic(t, k.admin, name, 1, "cleanup.policy=compact") },
	} {
		name := uniqueTopic()
		create(name)
		_, err := k.txSink("topic: "+uniqueTopic()+", cursors: "+name).Load(t.Context(), subscription.Lane{Subscription: "a"})
		var f *subscription.Failure
		if !errors.As(err, &f) || f.Fault != subscription.FaultSink || !strings.Contains(f.Message, want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	name := uniqueTopic()
	k.open("topic: " + uniqueTopic() + ", cursors: " + name)
	made, err := k.admin.DescribeTopicConfigs(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range made[0].Configs {
		if want, is := checkpointSettings[c.Key]; is && c.MaybeValue() != want {
			t.Errorf("%s is %s, want %s", c.Key, c.MaybeValue(), want)
		}
	}
}

// TestManyHolds checks that many holds are stored as separate records, and that only the changed ones are written.
func TestManyHolds(t *testing.T) {
	lane := subscription.Lane{Subscription: "a", Shard: 1, Number: 2}
	cursor := subscription.Checkpoint{Position: position.Position{Shard: 1, History: 2, Offset: 3}, Holds: map[subscription.HoldKey]subscription.Hold{}}
	for i := range 1000 {
		cursor.Holds[subscription.HoldKey{Topic: "orders", Key: fmt.Sprint("order/", i)}] = subscription.Hold{Revision: uint64(i), Reason: strings.Repeat("x", 100)}
	}
	now := &checkpoint{}
	var topic []*kgo.Record
	move := func(limit int) {
		t.Helper()
		next, records, err := now.advance(lane, "cursors", "me", cursor.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if len(records) > limit {
			t.Errorf("%d records, want up to %d", len(records), limit)
		}
		for _, r := range records {
			if len(r.Value) > largeCursor {
				t.Errorf("a record has %d bytes", len(r.Value))
			}
		}
		now, topic = next, append(topic, records...)
		read := &checkpoint{}
		for _, r := range topic {
			if err := read.apply(checkpointKey(lane), r); err != nil {
				t.Fatal(err)
			}
		}
		row, err := read.row()
		if err != nil || row.Counter != now.Counter || string(row.Cursor) != string(cursor.Encode()) {
			t.Fatalf("the checkpoint changed in a round trip: %d, %v", row.Counter, err)
		}
		if !reflect.DeepEqual(read, now) && len(now.splitHolds)+len(read.splitHolds) > 0 {
			t.Errorf("cached and stored holds differ: %d and %d streams", len(now.splitHolds), len(read.splitHolds))
		}
	}
	move(1001)
	cursor.Position.Offset++
	move(1)
	delete(cursor.Holds, subscription.HoldKey{Topic: "orders", Key: "order/7"})
	move(2)
	cursor.Holds[subscription.HoldKey{Topic: "orders", Key: "order/8", EventRevision: 5}] = subscription.Hold{Revision: 5}
	move(2)
	clear(cursor.Holds)
	move(1001)
	move(1)
}

// TestOversizedRecord checks that the broker enforces the size limit, and that a rejected batch leaves no records.
func TestOversizedRecord(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic + ", compression: none")
	large := testEvent{"A", "large", strings.Repeat("x", 1<<20)}
	for _, events := range [][]testEvent{{{"A", "a", "1"}, large}, {large}} {
		err := s.try(events...)
		var f *subscription.Failure
		if !errors.As(err, &f) || f.Fault != subscription.FaultSize || f.Code != "10" || !strings.Contains(f.Message, "max.message.bytes") {
			t.Errorf("%v", err)
		}
	}
	s.commit(testEvent{"A", "a", "1"})
	if got := texts(k.records(topic)); got != "a=1" {
		t.Errorf("%.100s", got)
	}
	packed := k.openAs(s.lane, "topic: "+topic) // the limit applies after compression
	packed.commit(large)
}

// TestManyTopics checks that computed topics are created before their batch.
func TestManyTopics(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open(`topic: "` + topic + `.{data.region}", partitions: 2`)
	s.commit(testEvent{"A", "a", `{"region": "eu"}`}, testEvent{"A", "b", `{"region": "us"}`}, testEvent{"A", "c", `{"region": "eu"}`})
	if got := texts(k.records(topic + ".us")); got != `b={"region": "us"}` {
		t.Error(got)
	}
	if got := k.records(topic + ".eu"); len(got) != 2 {
		t.Error(texts(got))
	}
	all, err := k.admin.ListTopics(t.Context(), topic+".eu")
	if err != nil || len(all[topic+".eu"].Partitions) != 2 {
		t.Errorf("%+v, %v", all, err)
	}
}

// TestCompactedTopic checks that a keyless record for a compacted topic is classified as FaultEvent.
func TestCompactedTopic(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	kafkatest.CreateTopic(t, k.admin, topic, 1, "cleanup.policy=compact")
	s := k.open("topic: " + topic)
	events := []subscription.Event{newEvent(t, 1, eventwire.Event{Type: "KafkaRecord"}, `\N0`)}
	err := s.Commit(t.Context(), s.lane, s.row, []byte("1"), events)
	var f *subscription.Failure
	if !errors.As(err, &f) || f.Fault != subscription.FaultEvent || !strings.Contains(f.Message, "requires a record key") {
		t.Errorf("%v", err)
	}
	s.commit(testEvent{"A", "a", "1"})
}
