package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// OpenTransaction is an open transaction. read_committed consumers cannot read past its first record.
type OpenTransaction struct {
	Partition
	Offset   int64 // of the transaction's first record
	Producer int64
}

func (o OpenTransaction) String() string {
	return fmt.Sprintf("partition %d is blocked at offset %d by an open transaction of producer %d; if that producer no longer exists, run: kafka-transactions.sh --bootstrap-server BROKER abort --topic %s --partition %[1]d --start-offset %[2]d",
		o.Number, o.Offset, o.Producer, o.Topic)
}

// OpenTransactions returns the open transactions that block read_committed consumers of a topic.
func (c *Cluster) OpenTransactions(ctx context.Context, topic string) (all []OpenTransaction, err error) {
	client, err := c.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	stable, err := admin.ListCommittedOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	held := kadm.TopicsSet{}
	stable.Each(func(s kadm.ListedOffset) {
		if end, ok := ends.Lookup(topic, s.Partition); ok && s.Err == nil && s.Offset < end.Offset {
			held.Add(topic, s.Partition)
		}
	})
	if len(held) == 0 {
		return nil, nil
	}
	producers, err := admin.DescribeProducers(ctx, held)
	if err != nil {
		return nil, err
	}
	producers.EachProducer(func(p kadm.DescribedProducer) {
		if s, ok := stable.Lookup(topic, p.Partition); ok && p.CurrentTxnStartOffset == s.Offset {
			all = append(all, OpenTransaction{Partition{topic, p.Partition}, s.Offset, p.ProducerID})
		}
	})
	return all, nil
}
