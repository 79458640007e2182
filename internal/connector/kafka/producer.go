package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// initTimeout limits acquiring a transactional ID, which would otherwise block forever if the transaction state
	// topic is missing.
	initTimeout = 10 * time.Second
	// markTimeout limits writing the markers afterwards.
	markTimeout = 5 * time.Second
	// transactionTimeout is the time after which the brokers abort a transaction.
	transactionTimeout = 40 * time.Second
	// linger batches the records of a transaction. The library sends them as soon as it has the last one.
	linger = 50 * time.Millisecond
)

// ErrOutcomeUnknown means that a transaction may have been committed. Its Producer is no longer usable.
var ErrOutcomeUnknown = errors.New("the outcome of the Kafka transaction is unknown")

// Partition identifies a partition of a topic.
type Partition struct {
	Topic  string
	Number int32
}

func (p Partition) compare(other Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Number, other.Number))
}

// Mark identifies the marker that a Producer wrote when it acquired its ID: the end of an empty transaction. A reader
// that has reached it has seen everything that earlier owners of the ID wrote, and knows that they are fenced.
type Mark struct {
	ProducerID int64
	Epoch      int16
}

// Is reports whether r is the marker or a later control record of the same producer. The client must be configured to
// keep control records.
func (m Mark) Is(r *kgo.Record) bool {
	return r.Attrs.IsControl() && r.ProducerID == m.ProducerID && r.ProducerEpoch >= m.Epoch
}

// Producer writes transactions under one transactional ID. It is not safe for concurrent use.
type Producer struct {
	// MaxSendBytes limits the size of the records that are sent together. If it is 0, a whole transaction is sent at
	// once.
	MaxSendBytes int

	client  Client
	id      string
	lost    atomic.Bool // a request got no response
	expired bool
	current Mark // the producer ID and epoch after the last transaction

	unconfirmed   *unconfirmed
	atomicOutcome bool // set by TakeOver
}

// errIDExpired prevents the library from silently reinitializing the ID, because the next records may be based on a
// stale checkpoint.
var errIDExpired = fmt.Errorf("the transactional ID expired on the brokers (by default after a week without transactions), "+
	"and another producer may have used it since: %w", kerr.InvalidProducerIDMapping)

// identity returns the library's current producer ID and epoch.
func (p *Producer) identity() (Mark, error) {
	ctx, cancel := context.WithTimeout(context.Background(), initTimeout)
	defer cancel()
	id, epoch, err := p.client.ProducerID(ctx)
	return Mark{id, epoch}, err
}

// begin starts a transaction, provided that the earlier ones have ended and the producer ID and epoch are unchanged.
func (p *Producer) begin(records []*kgo.Record) error {
	if err := p.awaitMarkers(records); err != nil {
		return err
	}
	if err := p.client.BeginTransaction(); err != nil {
		return err
	}
	now, err := p.identity()
	if err == nil && now != p.current {
		err = errIDExpired
	}
	return err
}

// end commits or aborts the transaction.
func (p *Producer) end(how kgo.TransactionEndTry) error {
	err := p.client.EndTransaction(context.Background(), how)
	if err == nil {
		if now, unknown := p.identity(); unknown == nil {
			p.current = now
		} // otherwise, the next begin fails
	}
	return err
}

// Acquire claims a transactional ID, which fences its previous owner and aborts any open transaction. It writes a
// marker to each of the given partitions. Closing the Producer leaves the ID to the next owner.
func (c *Cluster) Acquire(ctx context.Context, id string, marked []Partition, options ...kgo.Opt) (*Producer, Mark, error) {
	return c.acquire(ctx, id, marked, false, options)
}

// TakeOver is like Acquire for transactions that must be atomic across partitions. written must list every partition
// that the last transaction may have written to. Kafka can lose that transaction's end markers, so TakeOver ends it there
// as its coordinator decided. It also ends the unconfirmed transactions that this Cluster has written under the ID, each
// with its own outcome.
func (c *Cluster) TakeOver(ctx context.Context, id string, written []Partition, options ...kgo.Opt) (*Producer, Mark, error) {
	return c.acquire(ctx, id, written, true, options)
}

func (c *Cluster) acquire(ctx context.Context, id string, marked []Partition, atomicOutcome bool, options []kgo.Opt) (*Producer, Mark, error) {
	ctx, cancel := context.WithTimeout(ctx, initTimeout)
	defer cancel()
	p := &Producer{id: id, unconfirmed: &unconfirmed{}, atomicOutcome: atomicOutcome}
	client, err := c.connect(Role{ID: id, Lost: p.onNoResponse}, append([]kgo.Opt{
		kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout), kgo.ProducerLinger(linger), kgo.WithHooks(noResponseHook(p.onNoResponse)),
		kgo.ProducerBatchMaxBytes(maxBatch), kgo.UnknownTopicRetries(2),
	}, options...)...)
	if err != nil {
		return nil, Mark{}, err
	}
	p.client = client
	m, err := c.marker(id)
	if err != nil {
		client.Close()
		return nil, Mark{}, err
	}
	defer m.Close()
	plan := markerPlan{markers: map[bool][]Partition{false: marked}}
	if atomicOutcome {
		known, _ := c.unconfirmed.LoadOrStore(id, p.unconfirmed)
		p.unconfirmed = known.(*unconfirmed)
		plan, err = p.planMarkers(ctx, m, marked)
	}
	if err == nil {
		p.current.ProducerID, p.current.Epoch, err = client.ProducerID(ctx)
	}
	if err == nil { // the coordinator has now forgotten the last transaction's outcome
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
		defer cancel()
		p.unconfirmed.adopt(plan)
		// The coordinator's outcome comes first, because another process would repeat whichever was written last.
		commit := plan.committed
		if err = m.mark(ctx, p.current, commit, plan.markers[commit]); err == nil {
			err = m.mark(ctx, p.current, !commit, plan.markers[!commit])
		}
	}
	if err == nil {
		p.unconfirmed.finishTakeover()
		err = p.awaitMarkers(nil)
	}
	if err != nil {
		client.Close()
		return nil, Mark{}, errInitTransactionalID(id, err)
	}
	return p, p.current, nil
}

// maxBatch is large enough to leave size checks to the brokers, whose limits apply after compression.
const maxBatch = 64 << 20

func errInitTransactionalID(id string, err error) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kerr.CoordinatorNotAvailable) {
		return fmt.Errorf("cannot initialize transactional ID %s; if the cluster has few brokers, check %s and %s: %w", id, settingReplicas, settingMinInSync, err)
	}
	return err
}

// marker writes the end markers of empty transactions. It uses the protocol from before Kafka 4.0, in which ending a
// transaction does not bump the epoch, because the Producer's own client would not learn of the new epoch.
type marker struct {
	Client
	id   string
	lost atomic.Bool
}

func (c *Cluster) marker(id string) (*marker, error) {
	m := &marker{id: id}
	note := func() { m.lost.Store(true) }
	var err error
	m.Client, err = c.connect(Role{ID: id, Lost: note}, kgo.MaxVersions(kversion.V3_7_0()), kgo.WithHooks(noResponseHook(note)))
	return m, err
}

func (m *marker) mark(ctx context.Context, now Mark, commit bool, all []Partition) error {
	if len(all) == 0 {
		return nil
	}
	if err := m.begin(ctx, now, all); err != nil {
		return err
	}
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = m.id, now.ProducerID, now.Epoch, commit
	err := sendWithRetries(ctx, func() error {
		resp, err := end.RequestWith(ctx, m)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err == nil && m.lost.Load() {
		err = errRequestRetried
	}
	return err
}

func (m *marker) begin(ctx context.Context, now Mark, all []Partition) error {
	begin := kmsg.NewPtrAddPartitionsToTxnRequest()
	begin.TransactionalID, begin.ProducerID, begin.ProducerEpoch = m.id, now.ProducerID, now.Epoch
	for _, p := range all {
		i := slices.IndexFunc(begin.Topics, func(t kmsg.AddPartitionsToTxnRequestTopic) bool { return t.Topic == p.Topic })
		if i < 0 {
			topic := kmsg.NewAddPartitionsToTxnRequestTopic()
			topic.Topic = p.Topic
			i, begin.Topics = len(begin.Topics), append(begin.Topics, topic)
		}
		begin.Topics[i].Partitions = append(begin.Topics[i].Partitions, p.Number)
	}
	return sendWithRetries(ctx, func() (first error) {
		resp, err := begin.RequestWith(ctx, m)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err := kerr.ErrorForCode(p.ErrorCode)
				// reported for every partition but the one that failed
				if err != nil && (first == nil || errors.Is(first, kerr.OperationNotAttempted)) {
					first = fmt.Errorf("%s, partition %d: %w", t.Topic, p.Partition, err)
				}
			}
		}
		return first
	})
}

// errRequestRetried means that the library retried a request. The original could still arrive and end part of the next
// transaction.
var errRequestRetried = errors.New("a broker did not respond while initializing the transactional ID; it must be initialized again")

// retriable lists the errors after which the same request may succeed.
var retriable = []error{kerr.ConcurrentTransactions, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator}

// sendWithRetries repeats a request while the previous transaction is still completing or the coordinator is
// unavailable.
func sendWithRetries(ctx context.Context, send func() error) error {
	for {
		err := send()
		if !slices.ContainsFunc(retriable, func(one error) bool { return errors.Is(err, one) }) {
			return err
		}
		if err := retry.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// Commit writes records in one transaction and sets their partitions and offsets. ErrOutcomeUnknown means that the
// outcome is unknown. After any other error, nothing was committed. The Producer remains usable until Expired reports
// true.
//
// A request without a response makes it unusable, because that request could still take effect until the ID is acquired
// again.
func (p *Producer) Commit(records []*kgo.Record) error {
	if p.expired {
		return errors.New("the producer is no longer usable")
	}
	if err := p.begin(records); err != nil {
		p.expired = true
		return err
	}
	t := &transaction{producer: p}
	err := p.produce(t, records)
	if err != nil || p.lost.Load() {
		defer p.unconfirmed.end(t, false)
		if p.lost.Load() || !isRecordError(err) || p.end(kgo.TryAbort) != nil {
			p.expired = true // the next owner of the ID aborts the transaction
		}
		if err == nil {
			err = errors.New("a broker did not respond; the transaction was not committed")
		}
		return err
	}
	if err := p.end(kgo.TryCommit); err != nil {
		p.expired = true
		if p.lost.Load() || !commitRejected(err) {
			return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
		}
		return err
	}
	if p.lost.Load() { // the response arrived only after the library had retried
		p.expired = true
		return ErrOutcomeUnknown
	}
	p.unconfirmed.end(t, true)
	return nil
}

// produce sends records and waits for their acknowledgment.
func (p *Producer) produce(t *transaction, records []*kgo.Record) error {
	for len(records) > 0 {
		n, size := 1, sizeOf(records[0])
		for ; n < len(records); n++ {
			if size += sizeOf(records[n]); p.MaxSendBytes > 0 && size > p.MaxSendBytes {
				break
			}
		}
		results := p.client.ProduceSync(context.Background(), records[:n]...)
		p.unconfirmed.add(t, results)
		if err := results.FirstErr(); err != nil {
			return err
		}
		records = records[n:]
	}
	return nil
}

// recordFields is the maximum encoding overhead of a record, and headerFields that of a header.
const recordFields, headerFields = 40, 10

func sizeOf(r *kgo.Record) int {
	size := recordFields + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += headerFields + len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return size
}

// isRecordError reports whether the brokers rejected these records but would accept others.
func isRecordError(err error) bool {
	return slices.ContainsFunc([]*kerr.Error{
		kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.CorruptMessage, kerr.PolicyViolation,
		kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition,
		kerr.InvalidTopicException,
	}, func(one *kerr.Error) bool { return errors.Is(err, one) })
}

// commitRejected reports whether the coordinator definitely did not commit.
func commitRejected(err error) bool {
	var resp *kerr.Error
	return errors.As(err, &resp) && !resp.Retriable && !errors.Is(err, kerr.UnknownServerError) &&
		!errors.Is(err, kerr.InvalidTxnState) && !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.ProducerFenced)
}

// Expired reports whether the Producer is unusable, so that a new one must acquire the ID.
func (p *Producer) Expired() bool { return p.expired }

// Close closes the Producer's connections.
func (p *Producer) Close() { p.client.Close() }

// onNoResponse closes the client after a transactional request got no response. The library would otherwise retry until
// the delivery timeout, and a retry could end the following transaction.
func (p *Producer) onNoResponse() {
	if !p.lost.Swap(true) {
		go func() {
			defer errs.Contain(context.Background()) // the caller learns of the failure through p.lost
			p.client.Close()
		}()
	}
}

// noResponseHook is called when a transactional request was sent and got no response.
type noResponseHook func()

var transactionalKeys = []int16{int16(kmsg.Produce), int16(kmsg.EndTxn), int16(kmsg.AddPartitionsToTxn)}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (u noResponseHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if e.Err() != nil && slices.Contains(transactionalKeys, key) {
		u()
	}
}
