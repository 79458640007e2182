package kafka

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestBoundedDecompression checks that a highly compressed response is returned in parts of limited size.
func TestBoundedDecompression(t *testing.T) {
	const topic, partitions, each, size = "packed", 3, 60, 900 << 10
	c := cluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client, err := c.Client(kgo.ProducerBatchMaxBytes(maxBatchBytes+10<<20), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.UnknownTopicRetries(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, partitions, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	write := func(partition int32, values ...[]byte) {
		t.Helper()
		records := make([]*kgo.Record, len(values))
		for i := range values {
			records[i] = &kgo.Record{Topic: topic, Partition: partition, Value: values[i]}
		}
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	value := make([]byte, size)
	for p := range int32(partitions) {
		for range each {
			write(p, value)
		}
	}
	r, err := c.Read(topic, map[int32]Position{0: Start, 1: Start, 2: Start})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	seen := map[int32]int64{}
	for seen[0]+seen[1]+seen[2] < partitions*each {
		records, err := r.Next(ctx)
		if err != nil {
			t.Fatalf("after %v: %v", seen, err)
		}
		held := 0
		for _, one := range records {
			if one.Offset != seen[one.Partition] {
				t.Fatalf("partition %d has offset %d after %d records", one.Partition, one.Offset, seen[one.Partition])
			}
			seen[one.Partition]++
			held += len(one.Value)
		}
		if held > 2*maxDecompressedBytes {
			t.Errorf("received %d MiB in one call", held>>20)
		}
	}

	write(1, make([]byte, maxBatchBytes+1<<20))
	var large *BatchTooLargeError
	for !errors.As(err, &large) {
		if _, err = r.Next(ctx); ctx.Err() != nil {
			t.Fatal(err)
		}
	}
	if *large != (BatchTooLargeError{Partition{topic, 1}, each, each + 1}) {
		t.Errorf("%+v", large)
	}
}
