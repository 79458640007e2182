package kafka

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// sampleSize is the number of recent records that are sampled per partition, and sampleTimeout limits the sampling.
	sampleSize    = 200
	sampleTimeout = 5 * time.Second
	// minMatchRatio is the share of records that must match a partitioner. It is below 1, because producers can choose
	// partitions explicitly.
	minMatchRatio = 0.95
)

// DetectPartitioner infers from a topic's recent records which partitioner its producers use. If no record has a key,
// it returns "java". mixed reports that even the best match does not explain where the records are.
func (c *Cluster) DetectPartitioner(ctx context.Context, topic string, partitions int) (name string, mixed bool, err error) {
	records, err := c.newest(ctx, topic)
	if err != nil || partitions < 2 {
		return "java", false, err
	}
	best, bestCount, keyed := "java", 0, 0
	for _, r := range records {
		if len(r.Key) > 0 {
			keyed++
		}
	}
	for _, name := range []string{"java", "librdkafka", "sarama"} {
		if n := countMatches(records, name, topic, partitions); n > bestCount {
			best, bestCount = name, n
		}
	}
	return best, float64(bestCount) < minMatchRatio*float64(keyed), nil
}

// Empty reports whether a topic has never had a record or does not exist.
func (c *Cluster) Empty(ctx context.Context, topic string) (bool, error) {
	found, err := c.Topic(ctx, topic)
	if err != nil || found == nil {
		return true, err
	}
	client, err := c.Client()
	if err != nil {
		return false, err
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	empty := true
	ends.Each(func(end kadm.ListedOffset) { empty = empty && end.Offset == 0 })
	return empty, cmp.Or(err, ends.Error())
}

// countMatches counts the records that the partitioner places in their actual partition, either with the current
// partition count or with the single earlier count that fits best.
func countMatches(records []*kgo.Record, name, topic string, partitions int) (bestCount int) {
	by := Partitioner(name).ForTopic(topic)
	for before := partitions; before > 0; before-- {
		n := 0
		for _, r := range records {
			plain := kgo.Record{Key: r.Key}
			if len(r.Key) > 0 && (by.Partition(&plain, partitions) == int(r.Partition) || by.Partition(&plain, before) == int(r.Partition)) {
				n++
			}
		}
		bestCount = max(bestCount, n)
	}
	return bestCount
}

// newest reads the most recent records of each partition, for up to sampleTimeout.
func (c *Cluster) newest(ctx context.Context, topic string) (all []*kgo.Record, err error) {
	client, err := c.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	ends, err := admin.ListCommittedOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	from, left := map[int32]Position{}, map[int32]int64{}
	ends.Each(func(end kadm.ListedOffset) {
		first, _ := starts.Lookup(topic, end.Partition)
		if end.Err == nil && end.Offset > first.Offset {
			from[end.Partition] = Position{Offset: max(first.Offset, end.Offset-sampleSize), Epoch: -1}
			left[end.Partition] = end.Offset
		}
	})
	if len(from) == 0 {
		return nil, nil
	}
	reader, err := c.Read(topic, from)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	for len(left) > 0 {
		records, err := reader.Next(ctx)
		if ctx.Err() != nil {
			return all, nil // a partial sample is sufficient
		} else if err != nil {
			return nil, err
		}
		for _, r := range records {
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
			if !r.Attrs.IsControl() {
				all = append(all, r)
			}
		}
	}
	return all, nil
}
