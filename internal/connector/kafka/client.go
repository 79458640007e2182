package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client is the subset of *kgo.Client that Producer and Reader use.
type Client interface {
	kmsg.Requestor
	ProducerID(ctx context.Context) (id int64, epoch int16, err error)
	BeginTransaction() error
	ProduceSync(ctx context.Context, records ...*kgo.Record) kgo.ProduceResults
	EndTransaction(ctx context.Context, how kgo.TransactionEndTry) error
	PollFetches(ctx context.Context) kgo.Fetches
	Close()
}

// Role describes the purpose of a client to a simulated cluster.
type Role struct {
	// ID is a producer's transactional ID.
	ID string
	// Lost is called when a transactional request gets no response.
	Lost func()
	// Topic is the topic that a reader consumes, and From holds the starting position of each partition.
	Topic string
	From  map[int32]Position
}

// Simulated returns a Cluster without brokers, for tests. connect supplies the clients of its Producers and Readers.
// Package kafkatest provides an implementation.
func Simulated(connect func(Role) (Client, error)) *Cluster { return &Cluster{simulated: connect} }

// errSimulated is returned by operations that need a real client.
var errSimulated = errors.New("a simulated cluster has no Kafka client")

func (c *Cluster) connect(role Role, options ...kgo.Opt) (Client, error) {
	if c.simulated != nil {
		return c.simulated(role)
	}
	client, err := c.Client(options...)
	if err != nil {
		return nil, err // avoids a non-nil interface that holds a nil pointer
	}
	return timedClient{client}, nil
}

// timedClient limits how long ProduceSync waits. The library's own RecordDeliveryTimeout is unusable, because it counts
// from a record's timestamp, which can be arbitrarily old.
type timedClient struct{ *kgo.Client }

// ProduceSync fails the records that cannot be sent before the brokers would abort their transaction.
func (c timedClient) ProduceSync(ctx context.Context, records ...*kgo.Record) kgo.ProduceResults {
	ctx, cancel := context.WithTimeoutCause(ctx, transactionTimeout, kgo.ErrRecordTimeout)
	defer cancel()
	results := c.Client.ProduceSync(ctx, records...)
	for i := range results {
		results[i].Err = withCause(ctx, results[i].Err)
	}
	return results
}

// withCause replaces ctx's error with its cause, and returns any other error unchanged.
func withCause(ctx context.Context, err error) error {
	if err != nil && errors.Is(err, ctx.Err()) {
		return context.Cause(ctx)
	}
	return err
}
