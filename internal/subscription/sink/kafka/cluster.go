package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
)

// Cluster is the subset of kafka.Cluster that a TxSink uses. Tests substitute a simulation.
type Cluster interface {
	TakeOver(ctx context.Context, id string, written []kafka.Partition, options ...kgo.Opt) (*kafka.Producer, kafka.Mark, error)
	Read(topic string, from map[int32]kafka.Position, options ...kgo.Opt) (*kafka.Reader, error)
	Topic(ctx context.Context, name string) (*kafka.Topic, error)
	Create(ctx context.Context, name string, partitions int, settings map[string]string) error
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// optionsOf returns the options for a subscription's producers.
func optionsOf(to *resource.Kafka) []kgo.Opt {
	return []kgo.Opt{kgo.RecordPartitioner(kafka.Partitioner(to.Partitioner)), kgo.ProducerBatchCompression(codecs[to.Compression])}
}
