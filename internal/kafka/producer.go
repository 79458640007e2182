package kafka

import (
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

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// takeWithin bounds how long taking an id may last: without the topic for transactions it would never end.
	takeWithin = 10 * time.Second
	// markWithin bounds how long the marks may last after that.
	markWithin = 5 * time.Second
	// transactionTimeout is when the brokers abort a transaction by themselves.
	transactionTimeout = 40 * time.Second
	// gather lets the records of a transaction go out together: the library sends them when it has the last one.
	gather = 50 * time.Millisecond
)

// ErrUnknown says that a transaction may have been committed. Its Producer is of no use any more.
var ErrUnknown = errors.New("the outcome of the Kafka transaction is unknown")

// Partition is one of a topic.
type Partition struct {
	Topic  string
	Number int32
}

// Mark is what a Producer left in a partition when it took its id: the end of an empty transaction. Whoever has read up to it has read
// everything that earlier holders of the id have written, and knows that they write nothing more.
type Mark struct {
	ProducerID int64
	Epoch      int16
}

// Is reports whether a control record, of a client that keeps them, is the mark, or one that came after it.
func (m Mark) Is(r *kgo.Record) bool {
	return r.Attrs.IsControl() && r.ProducerID == m.ProducerID && r.ProducerEpoch >= m.Epoch
}

// Producer writes transactions under an id. It is used by one goroutine at a time.
type Producer struct {
	// AtOnce bounds the bytes of records that go out together; 0: those of a transaction do.
	AtOnce int

	client Client
	id     string
	lost   atomic.Bool // a request had no answer
	over   bool
	now    Mark // who the producer is to the brokers, as the last transaction left it
}

// errForgotten: the library would go on by itself, with what was judged by a cursor that may be old.
var errForgotten = fmt.Errorf("the transactional ID expired on the brokers (by default after a week without transactions), "+
	"and another producer may have used it since: %w", kerr.InvalidProducerIDMapping)

// who asks the library who the producer is to the brokers.
func (p *Producer) who() (Mark, error) {
	ctx, cancel := context.WithTimeout(context.Background(), takeWithin)
	defer cancel()
	id, epoch, err := p.client.ProducerID(ctx)
	return Mark{id, epoch}, err
}

// begin begins a transaction, if the producer is still who it was.
func (p *Producer) begin() error {
	err := p.client.BeginTransaction()
	if err != nil {
		return err
	}
	now, err := p.who()
	if err == nil && now != p.now {
		err = errForgotten
	}
	return err
}

// end ends a transaction.
func (p *Producer) end(how kgo.TransactionEndTry) error {
	err := p.client.EndTransaction(context.Background(), how)
	if err == nil {
		if now, unknown := p.who(); unknown == nil {
			p.now = now
		} // else the next transaction does not begin
	}
	return err
}

// Take takes a transactional id from whoever has it, and aborts what he had begun. It leaves a mark in each of the partitions. Whoever closes
// the Producer leaves the id to the next one.
func (c *Cluster) Take(ctx context.Context, id string, marked []Partition, options ...kgo.Opt) (*Producer, Mark, error) {
	return c.take(ctx, id, marked, false, options)
}

// TakeOver is Take for transactions whose parts must agree, in all partitions that the last one may have written to. Kafka 4.4 gives it no end
// in those that have no leader just then, as after a crash. There it ends now as its coordinator has decided, and not as the next one does.
func (c *Cluster) TakeOver(ctx context.Context, id string, written []Partition, options ...kgo.Opt) (*Producer, Mark, error) {
	return c.take(ctx, id, written, true, options)
}

func (c *Cluster) take(ctx context.Context, id string, marked []Partition, agree bool, options []kgo.Opt) (*Producer, Mark, error) {
	ctx, cancel := context.WithTimeout(ctx, takeWithin)
	defer cancel()
	p := &Producer{id: id}
	client, err := c.connect(Role{ID: id, Lost: p.unanswered}, append([]kgo.Opt{
		kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout), kgo.ProducerLinger(gather), kgo.WithHooks(unanswered(p.unanswered)),
		kgo.ProducerBatchMaxBytes(maxBatch), kgo.RecordDeliveryTimeout(transactionTimeout), kgo.UnknownTopicRetries(2),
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
	commit := false
	if agree {
		commit, err = committed(ctx, m, id)
	}
	if err == nil {
		p.now.ProducerID, p.now.Epoch, err = client.ProducerID(ctx)
	}
	if err == nil { // from here on nobody else knows how the last transaction has ended
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markWithin)
		defer cancel()
		err = m.mark(ctx, p.now, commit, marked)
	}
	if err != nil {
		client.Close()
		return nil, Mark{}, errTaking(id, err)
	}
	return p, p.now, nil
}

// maxBatch leaves it to the brokers to judge sizes: what they allow is counted after compression.
const maxBatch = 64 << 20

func errTaking(id string, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("timed out initializing transactional ID %s; if the cluster has few brokers, check "+
			"transaction.state.log.replication.factor and transaction.state.log.min.isr: %w", id, err)
	}
	return err
}

// marker ends empty transactions. It speaks as clients did before Kafka 4, for which the end of a transaction did not change the epoch: the client
// that goes on does not know of it.
type marker struct {
	Client
	id   string
	lost atomic.Bool
}

func (c *Cluster) marker(id string) (*marker, error) {
	m := &marker{id: id}
	note := func() { m.lost.Store(true) }
	var err error
	m.Client, err = c.connect(Role{ID: id, Lost: note}, kgo.MaxVersions(kversion.V3_7_0()), kgo.WithHooks(unanswered(note)))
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
	err := again(ctx, func() error {
		said, err := end.RequestWith(ctx, m)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(said.ErrorCode)
	})
	if err == nil && m.lost.Load() {
		err = errLate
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
	return again(ctx, func() (first error) {
		said, err := begin.RequestWith(ctx, m)
		if err != nil {
			return err
		}
		for _, t := range said.Topics {
			for _, p := range t.Partitions {
				err := kerr.ErrorForCode(p.ErrorCode)
				if err != nil && (first == nil || errors.Is(first, kerr.OperationNotAttempted)) { // that is said of all beside the one to blame
					first = fmt.Errorf("%s, partition %d: %w", t.Topic, p.Partition, err)
				}
			}
		}
		return first
	})
}

// errLate: the library has asked again, and the first request could still end half of the transaction that comes next.
var errLate = errors.New("a broker did not respond while initializing the transactional ID; it must be initialized again")

// passing are errors after which the same request may succeed.
var passing = []error{kerr.ConcurrentTransactions, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator}

// again repeats what finds the transaction before still being ended, or the coordinator not there yet.
func again(ctx context.Context, ask func() error) error {
	for {
		err := ask()
		if !slices.ContainsFunc(passing, func(one error) bool { return errors.Is(err, one) }) {
			return err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Commit writes records in one transaction; it fills in their partitions and offsets. ErrUnknown: nobody knows whether it was committed. After
// any other error nothing was. The Producer is of use as long as Over does not report otherwise.
//
// It ends when a request has no answer. Such a one could still take effect, until the id is taken anew.
func (p *Producer) Commit(records []*kgo.Record) error {
	if p.over {
		return errors.New("the producer is no longer usable")
	}
	if err := p.begin(); err != nil {
		p.over = true
		return err
	}
	err := p.produce(records)
	if err != nil || p.lost.Load() {
		if p.lost.Load() || !ofRecords(err) || p.end(kgo.TryAbort) != nil {
			p.over = true // whoever takes the id aborts it
		}
		if err == nil {
			err = errors.New("a broker did not respond; the transaction was not committed")
		}
		return err
	}
	if err := p.end(kgo.TryCommit); err != nil {
		p.over = true
		if p.lost.Load() || !refused(err) {
			return fmt.Errorf("%w: %w", ErrUnknown, err)
		}
		return err
	}
	if p.lost.Load() { // an answer came after the library had asked a second time
		p.over = true
		return ErrUnknown
	}
	return nil
}

// produce sends records, and waits until the brokers have them.
func (p *Producer) produce(records []*kgo.Record) error {
	for len(records) > 0 {
		n, size := 1, sizeOf(records[0])
		for ; n < len(records); n++ {
			if size += sizeOf(records[n]); p.AtOnce > 0 && size > p.AtOnce {
				break
			}
		}
		if err := p.client.ProduceSync(context.Background(), records[:n]...).FirstErr(); err != nil {
			return err
		}
		records = records[n:]
	}
	return nil
}

// recordFields is what a record has at most beside its key, value and headers; headerFields is that of a header.
const recordFields, headerFields = 40, 10

func sizeOf(r *kgo.Record) int {
	size := recordFields + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += headerFields + len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return size
}

// ofRecords reports whether the brokers refused records, and would take others.
func ofRecords(err error) bool {
	return slices.ContainsFunc([]*kerr.Error{
		kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.CorruptMessage, kerr.PolicyViolation,
		kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition,
	}, func(one *kerr.Error) bool { return errors.Is(err, one) })
}

// refused reports whether the coordinator has said that it did not commit.
func refused(err error) bool {
	var said *kerr.Error
	return errors.As(err, &said) && !said.Retriable && !errors.Is(err, kerr.UnknownServerError) &&
		!errors.Is(err, kerr.InvalidTxnState) && !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.ProducerFenced)
}

// Over reports whether the id must be taken anew, by another Producer.
func (p *Producer) Over() bool { return p.over }

// Close lets go of the connections.
func (p *Producer) Close() { p.client.Close() }

// unanswered ends the use of the client when a request for a transaction had no answer. The library would ask again for as long as the records
// may take, and could so end the transaction after it.
func (p *Producer) unanswered() {
	if !p.lost.Swap(true) {
		go func() {
			defer errs.Contain(context.Background()) // the caller learns of the failure through p.lost
			p.client.Close()
		}()
	}
}

// unanswered is called when a request for a transaction was sent and had no answer.
type unanswered func()

var ofTransactions = []int16{int16(kmsg.Produce), int16(kmsg.EndTxn), int16(kmsg.AddPartitionsToTxn)}

// OnBrokerE2E is called by the library after every request.
func (u unanswered) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if e.Err() != nil && slices.Contains(ofTransactions, key) {
		u()
	}
}
