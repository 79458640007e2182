package kafka

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTopics(t *testing.T) {
	c := cluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if none, err := c.Topic(ctx, "made"); none != nil || err != nil {
		t.Fatalf("missing topic: %v, %v", none, err)
	}
	if none, err := c.Topic(ctx, "made"); none != nil || err != nil {
		t.Fatalf("describing the topic created it: %v, %v", none, err)
	}
	for range 2 { // the topic exists in the second round
		if err := c.Create(ctx, "made", 3, map[string]string{"cleanup.policy": "compact"}); err != nil {
			t.Fatal(err)
		}
	}
	made, err := c.Topic(ctx, "made")
	if err != nil || made == nil || made.Partitions != 3 || made.Settings["cleanup.policy"] != "compact" || made.ID == [16]byte{} {
		t.Errorf("%+v, %v", made, err)
	}
	if err := c.Create(ctx, "refused", 1, map[string]string{"cleanup.policy": "nothing"}); err == nil {
		t.Error("an invalid setting was accepted")
	}
}

// TestPartitioners checks that keys map to the same partitions as in other clients, unless the partition is forced.
func TestPartitioners(t *testing.T) {
	for name, want := range map[string]int{"java": 6, "librdkafka": 9, "sarama": 9} {
		of := Partitioner(name).ForTopic("t")
		if got := of.Partition(&kgo.Record{Key: []byte("order-1")}, 10); got != want {
			t.Errorf("%s places order-1 in %d, want %d", name, got, want)
		}
		for _, key := range [][]byte{nil, []byte("order-1")} {
			r := &kgo.Record{Key: key, Partition: ForcePartition(7)}
			if !of.RequiresConsistency(r) {
				t.Errorf("%s would place a record for partition 7 elsewhere while that has no leader", name)
			}
			for range 2 { // the library asks again for the first record of a batch
				if got := of.Partition(r, 10); got != 7 {
					t.Errorf("%s places a record for partition 7 in %d", name, got)
				}
				r.Partition = 7
			}
		}
		if got := of.Partition(&kgo.Record{Partition: ForcePartition(7)}, 4); got != 3 {
			t.Errorf("%s places a record for partition 7 of 4 in %d", name, got)
		}
	}
}
