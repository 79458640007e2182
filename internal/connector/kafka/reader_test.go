package kafka

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestReaderNeverSkipsRecords checks that a missing position is always an error. The library can reset its position by itself,
// in cases that vary between versions.
func TestReaderNeverSkipsRecords(t *testing.T) {
	const topic = "jumps"
	c := cluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client, err := c.Client(kgo.DefaultProduceTopic(topic), kgo.UnknownTopicRetries(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	write := func(n int) {
		t.Helper()
		for i := range n {
			if err := client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	forget := func(before int64) {
		t.Helper()
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: topic, At: before})
		if _, err := admin.DeleteRecords(ctx, offsets); err != nil {
			t.Fatal(err)
		}
	}
	write(6)
	forget(4)
	for _, at := range []Position{{0, -1}, {3, -1}, {3, 0}, {9, -1}, {9, 0}} {
		r, err := c.Read(topic, map[int32]Position{0: at})
		if err != nil {
			t.Fatal(err)
		}
		records, err := r.Next(ctx)
		var missing *MissingRecordsError
		if !errors.As(err, &missing) || missing.Next != at.Offset {
			t.Errorf("from %+v: %d records, %v", at, len(records), err)
		}
		r.Close()
	}

	// Retention overtakes a slow reader that has already read a record. Each fetch returns one batch, so that a delayed
	// fetch cannot reach the end of the partition.
	r, err := c.Read(topic, map[int32]Position{0: {5, -1}}, kgo.FetchMaxPartitionBytes(1))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if records, err := r.Next(ctx); err != nil || len(records) != 1 {
		t.Fatalf("%d records, %v", len(records), err)
	}
	library := r.client.(timedClient)
	library.PauseFetchTopics(topic)
	write(3)
	forget(9)
	library.ResumeFetchTopics(topic)
	var missing *MissingRecordsError
	for next := int64(6); ; { // a fetch in progress may still arrive
		records, err := r.Next(ctx)
		if err == nil && len(records) > 0 && records[0].Offset == next {
			next = records[len(records)-1].Offset + 1
			continue
		}
		if !errors.As(err, &missing) || missing.Next != next {
			t.Errorf("after retention passed offset %d: %d records, %v", next, len(records), err)
		}
		return
	}
}
