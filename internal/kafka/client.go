package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client is what a Producer and a Reader use of the library's client, which has all of it.
type Client interface {
	kmsg.Requestor
	ProducerID(ctx context.Context) (id int64, epoch int16, err error)
	BeginTransaction() error
	ProduceSync(ctx context.Context, records ...*kgo.Record) kgo.ProduceResults
	EndTransaction(ctx context.Context, how kgo.TransactionEndTry) error
	PollFetches(ctx context.Context) kgo.Fetches
	Close()
}

// Role is what a client is for.
type Role struct {
	// ID is a producer's transactional id.
	ID string
	// Lost is called when a request for a transaction had no answer.
	Lost func()
	// Topic is what a reader reads, its partitions From their places.
	Topic string
	From  map[int32]Place
}

// Simulated gives a cluster without brokers, for tests: connect plays the clients of its Producers and Readers. The package kafkatest has one.
func Simulated(connect func(Role) (Client, error)) *Cluster { return &Cluster{simulated: connect} }

// errSimulated is for those who need the library itself.
var errSimulated = errors.New("a simulated cluster has no Kafka client")

func (c *Cluster) connect(role Role, options ...kgo.Opt) (Client, error) {
	if c.simulated != nil {
		return c.simulated(role)
	}
	client, err := c.Client(options...)
	if err != nil {
		return nil, err // not an interface that holds nil
	}
	return client, nil
}
