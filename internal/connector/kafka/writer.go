package kafka

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// writeTimeout is the delivery timeout for the records of one Write.
const writeTimeout = 30 * time.Second

// Writer writes records without transactions, for brokers that lack them. It is not safe for concurrent use.
type Writer struct {
	client    *kgo.Client
	unbatched *unbatchedRecords
}

// unbatchedRecords counts the records that the library has yet to add to a partition's batch.
type unbatchedRecords struct {
	pending atomic.Int64
	empty   chan struct{}
}

// OnProduceRecordPartitioned implements kgo.HookProduceRecordPartitioned.
func (u *unbatchedRecords) OnProduceRecordPartitioned(*kgo.Record, int32) {
	if u.pending.Add(-1) == 0 {
		select {
		case u.empty <- struct{}{}:
		default:
		}
	}
}

// Write returns a Writer, which connects on first use.
func (c *Cluster) Write(options ...kgo.Opt) (*Writer, error) {
	unbatched := &unbatchedRecords{empty: make(chan struct{}, 1)}
	client, err := c.Client(append([]kgo.Opt{
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(1 << 20), kgo.ProducerBatchMaxBytes(maxBatch),
		kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1), kgo.UnknownTopicRetries(2), kgo.WithHooks(unbatched),
	}, options...)...)
	if err != nil {
		return nil, err
	}
	return &Writer{client, unbatched}, nil
}

// Write writes records. It batches all of them before it flushes, so that none overtakes a rejected one in its
// partition. After an error, some records may have been written, and the Writer must be closed.
func (w *Writer) Write(ctx context.Context, records []*kgo.Record) error {
	ctx, cancel := context.WithTimeoutCause(ctx, writeTimeout, kgo.ErrRecordTimeout) // see timedClient
	defer cancel()
	return withCause(ctx, w.write(ctx, records))
}

func (w *Writer) write(ctx context.Context, records []*kgo.Record) error {
	if len(records) == 0 {
		return nil
	}
	failed := make(chan error, 1) // the first error
	var done sync.WaitGroup
	done.Add(len(records))
	w.unbatched.pending.Store(int64(len(records)))
	for _, r := range records {
		w.client.Produce(ctx, r, func(_ *kgo.Record, err error) {
			defer done.Done()
			if err != nil {
				select {
				case failed <- err:
				default:
				}
			}
		})
	}
	// Records for a topic whose metadata is not loaded yet are batched later. Flushing now would send them one by one.
	select {
	case <-w.unbatched.empty:
	case err := <-failed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	done.Wait()
	select {
	case err := <-failed:
		return err
	default:
		return nil
	}
}

// flush waits until all records have a result. It restarts the library's Flush periodically, because that misses the
// partitions of a topic whose metadata is being stored at the same moment.
func (w *Writer) flush(ctx context.Context) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		err := w.client.Flush(attempt)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
}

// Close discards unsent records and closes the Writer's connections.
func (w *Writer) Close() { w.client.Close() }
