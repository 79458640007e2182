package kafka

import (
	"hash/crc32"
	"hash/fnv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Partitioners maps the partitioner names used in resources to their hash functions. All of them place keyless records
// arbitrarily.
var Partitioners = map[string]kgo.PartitionerHasher{
	"java":       nil, // murmur2, as in the Java producer, franz-go and most others
	"librdkafka": kgo.SaramaHasher(crc32.ChecksumIEEE),
	"sarama":     kgo.SaramaCompatHasher(fnv1a),
}

func fnv1a(key []byte) uint32 {
	h := fnv.New32a()
	_, _ = h.Write(key) // never fails
	return h.Sum32()
}

// ForcePartition returns the Record.Partition value that forces a record into the given partition, regardless of its
// key. A Record.Partition of 0 leaves the choice to the partitioner.
func ForcePartition(partition int32) int32 { return -1 - partition }

// Partitioner returns the named partitioner. It honors partitions that were set with ForcePartition.
func Partitioner(name string) kgo.Partitioner {
	return partitioner{kgo.StickyKeyPartitioner(Partitioners[name])}
}

type partitioner struct{ byKey kgo.Partitioner }

func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &topicPartitioner{TopicPartitioner: p.byKey.ForTopic(topic)}
}

type topicPartitioner struct {
	kgo.TopicPartitioner
	// last is the most recent record with a forced partition. The library asks again if the record needs a new batch,
	// and has overwritten Record.Partition by then.
	last *kgo.Record
	at   int32
}

// OnNewBatch lets keyless records move to another partition with each batch.
func (o *topicPartitioner) OnNewBatch() {
	if of, is := o.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch); is {
		of.OnNewBatch()
	}
}

func (o *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition < 0 || o.TopicPartitioner.RequiresConsistency(r)
}

func (o *topicPartitioner) Partition(r *kgo.Record, n int) int {
	if r.Partition < 0 {
		o.last, o.at = r, -1-r.Partition
	}
	if r == o.last {
		return int(o.at) % n // the original topic may have had more partitions
	}
	return o.TopicPartitioner.Partition(r, n)
}
