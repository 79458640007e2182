package kafka

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// writeTimeout is the delivery timeout for the records of one Write.
const writeTimeout = 30 * time.Second

// Writer writes records without transactions, for brokers that lack them. It is not safe for concurrent use.
type Writer struct{ client *kgo.Client }

// Write returns a Writer, which connects on first use.
func (c *Cluster) Write(options ...kgo.Opt) (*Writer, error) {
	client, err := c.Client(append([]kgo.Opt{
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(1 << 20), kgo.ProducerBatchMaxBytes(maxBatch), kgo.RecordDeliveryTimeout(writeTimeout),
		kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1), kgo.UnknownTopicRetries(2),
	}, options...)...)
	if err != nil {
		return nil, err
	}
	return &Writer{client}, nil
}

// Write writes records. Those for one partition form a single atomic batch, so that no record overtakes a failed one.
// After an error, some partitions may have been written.
func (w *Writer) Write(ctx context.Context, records []*kgo.Record) error {
	var mu sync.Mutex
	var all []error
	var wait sync.WaitGroup
	wait.Add(len(records))
	for _, r := range records {
		w.client.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				mu.Lock()
				all = append(all, err)
				mu.Unlock()
			}
			wait.Done()
		})
	}
	flushed := w.client.Flush(ctx)
	if flushed != nil {
		w.client.UnsafeAbortBufferedRecords()
	}
	wait.Wait()
	if len(all) > 0 {
		return all[0]
	}
	return flushed
}

// Close closes the Writer's connections.
func (w *Writer) Close() { w.client.Close() }
