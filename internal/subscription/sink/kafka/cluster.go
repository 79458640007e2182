package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
)

// Cluster is the subset of Kafka that a TxSink uses. Tests substitute a simulation.
type Cluster interface {
	// TakeOver corresponds to kafka.Cluster.TakeOver.
	TakeOver(ctx context.Context, id string, written []kafka.Partition) (Producer, kafka.Mark, error)
	// Read corresponds to kafka.Cluster.Read.
	Read(topic string, from map[int32]kafka.Position) (Reader, error)
	// Topic corresponds to kafka.Cluster.Topic.
	Topic(ctx context.Context, name string) (*kafka.Topic, error)
	// Create corresponds to kafka.Cluster.Create.
	Create(ctx context.Context, name string, partitions int, settings map[string]string) error
}

// Producer is the subset of kafka.Producer that a TxSink uses. A record's partition derives from its key, unless it was
// set with kafka.ForcePartition. Close may be called during a Commit, which then returns promptly.
type Producer interface {
	Commit(records []*kgo.Record) error
	// Settled waits briefly for the previous transaction to complete.
	Settled()
	Expired() bool
	Close()
}

// Reader is the subset of kafka.Reader that a TxSink uses.
type Reader interface {
	Next(ctx context.Context) ([]*kgo.Record, error)
	Close()
}

// configuredCluster is a Cluster whose producers use the subscription's options.
type configuredCluster struct {
	*kafka.Cluster
	options []kgo.Opt
}

func (d configuredCluster) TakeOver(ctx context.Context, id string, written []kafka.Partition) (Producer, kafka.Mark, error) {
	p, mark, err := d.Cluster.TakeOver(ctx, id, written, d.options...)
	if err != nil {
		return nil, mark, err // avoids a non-nil interface that holds a nil pointer
	}
	return p, mark, nil
}

func (d configuredCluster) Read(topic string, from map[int32]kafka.Position) (Reader, error) {
	r, err := d.Cluster.Read(topic, from)
	if err != nil {
		return nil, err
	}
	return r, nil
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func optionsOf(to *resource.Kafka) []kgo.Opt {
	return []kgo.Opt{kgo.RecordPartitioner(kafka.Partitioner(to.Partitioner)), kgo.ProducerBatchCompression(codecs[to.Compression])}
}
