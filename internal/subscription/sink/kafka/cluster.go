package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/resource"
)

// Cluster is what a Ledger needs of Kafka.
type Cluster interface {
	// TakeOver is kafka.Cluster.TakeOver.
	TakeOver(ctx context.Context, id string, written []kafka.Partition) (Producer, kafka.Mark, error)
	// Read is kafka.Cluster.Read.
	Read(topic string, from map[int32]kafka.Place) (Reader, error)
	// Topic is kafka.Cluster.Topic.
	Topic(ctx context.Context, name string) (*kafka.Topic, error)
	// Create is kafka.Cluster.Create.
	Create(ctx context.Context, name string, partitions int, settings map[string]string) error
}

// Producer is what a Ledger needs of kafka.Producer. The partition of a record is its key's, or what kafka.In has
// chosen. Close may come while a Commit is under way, which ends soon then.
type Producer interface {
	Commit(records []*kgo.Record) error
	// Settled waits a moment for the end of the transaction before.
	Settled()
	Over() bool
	Close()
}

// Reader is what a Ledger needs of kafka.Reader.
type Reader interface {
	Next(ctx context.Context) ([]*kgo.Record, error)
	Close()
}

// declared is a cluster whose producers write as a declaration says.
type declared struct {
	*kafka.Cluster
	options []kgo.Opt
}

func (d declared) TakeOver(ctx context.Context, id string, written []kafka.Partition) (Producer, kafka.Mark, error) {
	p, mark, err := d.Cluster.TakeOver(ctx, id, written, d.options...)
	if err != nil {
		return nil, mark, err // not an interface that holds nil
	}
	return p, mark, nil
}

func (d declared) Read(topic string, from map[int32]kafka.Place) (Reader, error) {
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
