package kafka

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// redirected is a cluster whose bootstrap brokers give another answer about topics.
type redirected struct {
	Cluster
	topic *kafka.Topic
	err   error
}

func (r redirected) Topic(context.Context, string) (*kafka.Topic, error) { return r.topic, r.err }

func TestChangedBootstrapAddress(t *testing.T) {
	s := sharedBroker(t).open("topic: " + uniqueTopic())
	original := s.cluster
	for name, c := range map[string]struct {
		cluster Cluster
		want    error
	}{
		"the same cluster": {original, nil},
		"no answer":        {redirected{original, nil, context.DeadlineExceeded}, nil},
		"an empty cluster": {redirected{original, nil, nil}, subscription.ErrCheckpointConflict},
		"a copy":           {redirected{original, &kafka.Topic{ID: [16]byte{1}}, nil}, subscription.ErrCheckpointConflict},
	} {
		s.cluster = c.cluster
		known := s.TxSink.lane(s.lane).cluster.Load()
		known.checked = known.checked.Add(-subscription.MaxConnAge)
		idle := s.Verify(t.Context(), s.lane, s.row)
		busy := s.try(testEvent{"Paid", "a", "{}"})
		if !errors.Is(idle, c.want) || !errors.Is(busy, c.want) {
			t.Errorf("with %s, Verify returned %v and Commit %v", name, idle, busy)
		}
	}
}

// TestLostEndMarker verifies that an idle lane ends a committed transaction that the broker has left open.
func TestLostEndMarker(t *testing.T) {
	testkit.Long(t, "restarts a broker")
	server, err := servers.StartKafka()
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	if err := waitForTransactions(server.Addr); err != nil {
		t.Fatal(err)
	}
	k, topic := brokerAt(t, server.Addr), uniqueTopic()
	kafkatest.CreateTopic(t, k.admin, topic, 1)
	s := k.open("topic: " + topic)
	verify := func() error {
		known := s.TxSink.lane(s.lane).cluster.Load()
		known.checked = known.checked.Add(-subscription.MaxConnAge)
		return s.Verify(t.Context(), s.lane, s.row)
	}
	s.commit(testEvent{"Paid", "a", "1"}, testEvent{"Paid", "b", "2"})
	want := texts(k.records(topic))
	if err := server.LoseMarker(topic); err != nil {
		t.Fatal(err)
	}

	testkit.Eventually(t, "the lane asks for a reload", func() bool {
		return errors.Is(verify(), subscription.ErrCheckpointConflict)
	})
	testkit.Eventually(t, "the lane has been reloaded", func() bool {
		_, err := s.Load(t.Context(), s.lane)
		return err == nil
	})
	if got := texts(k.records(topic)); got != want || got == "" {
		t.Errorf("consumers read %q, want %q", got, want)
	}
	if err := verify(); err != nil {
		t.Errorf("the repaired lane is not valid: %v", err)
	}
}

// TestLostEndMarkerInEarlierTopic verifies that a lane with computed topics also ends a transaction that is not its last.
func TestLostEndMarkerInEarlierTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		declared := (&testBroker{t: t, address: "nowhere:1"}).subscription(`topic: "{key}"`)
		w := kafkatest.NewSimulation(1, map[string]int32{"a": 1, "b": 1, declared.To.Kafka.Cursors: partitions})
		defer w.Stop()
		process, a := w.Process("leader"), kafka.Partition{Topic: "a"}
		txSink, err := openOn(declared, simulatedCluster{process.Cluster(), w})
		if err != nil {
			t.Fatal(err)
		}
		s := &sink{TxSink: txSink, t: t, lane: simulated}
		run := func(step func() error) { // reloads after a failure, as the lane does
			process.Run(func(ctx context.Context) {
				for step() != nil && ctx.Err() == nil && !t.Failed() {
					if s.row, err = s.Load(ctx, s.lane); err != nil {
						t.Error(err)
					}
				}
			})
		}
		run(func() error { return s.try(testEvent{"Paid", "b", "0"}) })
		// Another producer's transaction hides the lost marker until the lane has moved on to topic b.
		other, _ := w.Acquire("other")
		if _, err := w.Produce(other, a, 0, []kafkatest.Record{{}}); err != nil {
			t.Fatal(err)
		}
		w.Leaderless = map[kafka.Partition]bool{a: true}
		run(func() error { return s.try(testEvent{"Paid", "a", "1"}) })
		w.Leaderless = nil
		run(func() error { return s.try(testEvent{"Paid", "b", "2"}) })
		if _, err := w.Abort(other); err != nil {
			t.Fatal(err)
		}
		w.Settle()

		<-time.After(2 * subscription.MaxConnAge) // in virtual time
		run(func() error { return s.Verify(t.Context(), s.lane, s.row) })
		got := ""
		w.Committed(a, 0, w.End(a), func(_ int64, r *kafkatest.Record) { got += string(r.Value) })
		if got != "1" {
			t.Errorf("consumers of topic a read %q, want 1", got)
		}
	})
}
