// Package writer connects Kafka-backed topics to Kafka. [Backend] writes each append as one record, whose headers hold
// the event's attributes and expected revision. [Connector] reads the records back.
//
// The exclusive right to write is a Kafka transactional ID. Acquiring it aborts the previous holder's open transaction,
// and the new holder leaves an aborted transaction in every partition as a mark. A record follows its key's
// previous record into the same partition if that is known. Other keys are assigned with the same partitioner as the
// topic's other producers, using the partition count at the time the ID was acquired. If
// partitions are added, the ID is acquired again, so that the log has all records of the old partitions before any
// append is validated.
package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
)

// Backend implements backed.Backend for a Kafka topic.
type Backend struct {
	cluster     *kafka.Cluster
	target      backed.Target
	spec        *resource.KafkaTopic
	partitioner string // empty until it has been detected
	// limitsBatches is set once Kafka has rejected a batch for its size. The retry may be the next writer's.
	limitsBatches atomic.Bool
	acquired      bool // the brokers have granted the transactional ID before
}

// New returns a Backend. It does not connect to Kafka.
func New(
	at backed.Target, of *resource.KafkaTopic, text func(resource.Text) (string, error), logins *login.Registry,
) (*Backend, error) {
	cluster, err := kafka.New(&of.KafkaCluster, text, logins)
	if err != nil {
		return nil, err
	}
	return &Backend{cluster: cluster, target: at, spec: of, partitioner: of.Partitioner}, nil
}

// Acquire implements backed.Backend.
func (t *Backend) Acquire(ctx context.Context) (backed.Writer, []source.Mark, error) {
	n, err := t.inspect(ctx)
	if err != nil {
		return nil, nil, err
	}
	if !t.acquired {
		if err := t.cluster.CheckTransactions(ctx); err != nil {
			return nil, nil, err
		}
	}
	if t.partitioner == "" {
		name, _, err := t.cluster.DetectPartitioner(ctx, t.spec.Topic, n)
		if err != nil {
			return nil, nil, err
		}
		t.partitioner = name
	}
	parts := make([]kafka.Partition, n)
	for i := range parts {
		parts[i] = kafka.Partition{Topic: t.spec.Topic, Number: int32(i)}
	}
	p, mark, err := t.cluster.Acquire(ctx, cmp.Or(t.spec.TransactionalID, t.target.ID), parts, kgo.RecordPartitioner(kafka.Partitioner(t.partitioner)),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()),
		kgo.ConcurrentTransactionsBackoff(transactionBackoff), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return nil, nil, err
	}
	t.acquired = true
	marks := make([]source.Mark, n)
	for i := range marks {
		marks[i] = source.Mark{Partition: int32(i), ProducerID: mark.ProducerID, Epoch: mark.Epoch}
	}
	w := &writer{Producer: p, backend: t, partitions: n, partitioner: kafka.Partitioner(t.partitioner).ForTopic(t.spec.Topic)}
	if t.limitsBatches.Load() {
		w.MaxSendBytes = defaultBatchLimit
	}
	w.stalled = make(chan struct{})
	ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	go w.watch(ctx)
	return w, marks, nil
}

// inspect returns the topic's partition count and verifies that the topic retains all records.
func (t *Backend) inspect(ctx context.Context) (int, error) {
	found, err := describe(ctx, t.cluster, t.spec.Topic)
	if err != nil {
		return 0, err
	}
	if found == nil {
		return 0, errs.New(errs.Unavailable, "Kafka topic %s not found", t.spec.Topic)
	}
	return found.Partitions, CheckRetention(t.spec.Topic, found)
}

// transactionBackoff is the retry delay for a transaction that starts while the previous one is still completing.
const transactionBackoff = 2 * time.Millisecond

// pollInterval is how often the Kafka topic is inspected while in use. Tests shorten it.
var pollInterval = 10 * time.Second

// writer is the producer that holds the transactional ID.
type writer struct {
	*kafka.Producer
	backend     *Backend
	partitions  int
	partitioner kgo.TopicPartitioner
	changed     atomic.Bool // the topic has changed since the ID was acquired
	stalled     chan struct{}
	cancel      context.CancelFunc
}

// watch polls for hanging transactions, added partitions, and settings that would let Kafka delete records.
func (w *writer) watch(ctx context.Context) {
	defer errs.Contain(ctx)
	ticks := time.NewTicker(pollInterval)
	defer ticks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks.C:
		}
		if w.Hanging(ctx) {
			close(w.stalled)
			return
		}
		var known *errs.Error
		if n, err := w.backend.inspect(ctx); err == nil && n != w.partitions || errors.As(err, &known) {
			w.changed.Store(true)
		}
	}
}

// Expired implements backed.Writer.
func (w *writer) Expired() bool { return w.Producer.Expired() || w.changed.Load() }

// Stalled implements backed.Writer.
func (w *writer) Stalled() <-chan struct{} { return w.stalled }

// Close implements backed.Writer.
func (w *writer) Close() {
	w.cancel()
	w.Producer.Close()
}

// Write implements backed.Writer.
func (w *writer) Write(all []*event.Commit) error {
	err := w.write(all)
	if tooLarge(err) && len(all) > 1 && w.MaxSendBytes == 0 && !w.Expired() {
		w.MaxSendBytes = defaultBatchLimit
		w.backend.limitsBatches.Store(true)
		err = w.write(all)
	}
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.InvalidTxnState) {
		err = fmt.Errorf("%w: %w", backed.ErrFenced, err)
	}
	switch {
	case err == nil:
		w.Settled() // appends that arrive meanwhile join the next transaction
		return nil
	case errors.Is(err, kafka.ErrOutcomeUnknown):
		return fmt.Errorf("%w: %w", backed.ErrOutcomeUnknown, err)
	case errs.CodeOf(err) == errs.Invalid:
		return err
	case tooLarge(err):
		return errs.New(errs.TooLarge, "the event is too large for Kafka topic %s; nothing was written: raise the topic's max.message.bytes", w.backend.spec.Topic).With("limit", "max.message.bytes")
	}
	return errs.New(errs.Unavailable, "failed to write the event to Kafka; nothing was written: %w", err)
}

// defaultBatchLimit is slightly below Kafka's default limit for a record batch. The limit applies after compression, so
// the writer sends larger batches until one is rejected.
const defaultBatchLimit = 1_000_000

func tooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

func (w *writer) write(all []*event.Commit) error {
	records := make([]*kgo.Record, len(all))
	store := make([]kgo.Record, len(all))
	for i, c := range all {
		if err := w.record(&store[i], &c.Streams[0]); errors.Is(err, errPrevious) {
			return errors.New(err.Error()) // Write reports it as unavailable, whatever its code
		} else if err != nil {
			return errs.New(errs.Invalid, "cannot convert the event to a Kafka record; nothing was written: %w", err)
		}
		records[i] = &store[i]
	}
	return w.Commit(records)
}

// record converts an event into a record. A header holds the expected revision, so that consumers can detect an
// interleaved write.
func (w *writer) record(r *kgo.Record, s *event.Append) error {
	of := eventwire.Recorded{Topic: w.backend.target.Topic, Key: string(s.Key)}
	if err := eventwire.DecodeEvent(s.Events[0].Bytes, &of.Event); err != nil {
		return err
	}
	headers, err := headersOf(&of)
	if err != nil {
		return err
	}
	r.Topic, r.Value = w.backend.spec.Topic, kafka.Value(&of.Event)
	r.Headers = append(headers, kgo.RecordHeader{Key: "ce_" + kafka.ExpectedRevisionName, Value: []byte(formatExpect(s.Expect))})
	key, partition := kafka.RecordKey(string(s.Key))
	if r.Key = key; partition < 0 {
		if partition, err = w.partition(r, s); err != nil {
			return err
		}
	}
	r.Partition = kafka.ForcePartition(partition)
	return w.checkReadBack(r, partition, &of)
}

// partition returns the partition of the key's previous record if its event states it, so that Kafka keeps the two in
// order whichever partitioner placed that record. Otherwise the topic's partitioner decides.
func (w *writer) partition(r *kgo.Record, s *event.Append) (int32, error) {
	if w.partitions > 1 && w.backend.target.Newest != nil && s.Expect.Kind != event.None {
		previous, err := w.backend.target.Newest(s.Key)
		if err != nil {
			return 0, fmt.Errorf("%w: %w", errPrevious, err)
		}
		_, located := previous.Metadata[kafka.OffsetName] // an appender may have copied kafka_partition from another event
		if n, err := strconv.Atoi(previous.Metadata[kafka.PartitionName]); located && err == nil && n >= 0 && n < w.partitions {
			return int32(n), nil
		}
	}
	return int32(w.partitioner.Partition(r, w.partitions)), nil
}

var errPrevious = errors.New("cannot read the stream's newest event")

// checkReadBack returns an error if a record would be read back into another stream or with another source. Its append
// would then never complete, and would block the stream.
func (w *writer) checkReadBack(r *kgo.Record, partition int32, of *eventwire.Recorded) error {
	if int(partition) >= w.partitions {
		return fmt.Errorf("key %s stands for the records without a key in partition %d, but the Kafka topic has no such partition", of.Key, partition)
	}
	if key := kafka.StreamKey(r.Key, partition); key != of.Key {
		return fmt.Errorf("key %s has an unescaped backslash; use the key %s, which is written to Kafka as %[1]s", of.Key, key)
	}
	if of.Source == "" {
		return nil
	}
	decoded, err := kafka.Event(r)
	if err == nil && decoded.Source != of.Source {
		err = fmt.Errorf("source %s is reserved for events without a source; omit it", of.Source)
	}
	return err
}

// headersOf returns the headers for the event's attributes, plus the headers listed in its metadata. It drops listed
// headers that are CloudEvents attributes, because they would change the event's identity and the append would not be
// recognized when it is read back.
func headersOf(of *eventwire.Recorded) ([]kgo.RecordHeader, error) {
	if _, taken := of.Metadata[kafka.ExpectedRevisionName]; taken {
		return nil, fmt.Errorf("metadata key %s is reserved; remove it", kafka.ExpectedRevisionName)
	}
	headers, err := kafka.Headers(make([]kgo.RecordHeader, 0, 16), of)
	list := of.Metadata[kafka.HeadersName]
	if err != nil || list == "" {
		return headers, err
	}
	more, err := kafka.ParseHeaders(nil, list)
	return append(headers, slices.DeleteFunc(more, func(h kgo.RecordHeader) bool { return kafka.IsAttribute(&h) })...), err
}

// formatExpect formats an expected revision as a header value.
func formatExpect(e event.Expect) string {
	switch e.Kind {
	case event.None:
		return "0"
	case event.Exact:
		return strconv.FormatUint(e.Revision, 10)
	case event.Exists:
		return "exists"
	}
	return "any"
}
