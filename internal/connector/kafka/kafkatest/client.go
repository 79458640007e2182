package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// client mimics the franz-go client. In particular, it automatically retries requests that get no response.
type client struct {
	w      *Simulation
	name   string
	role   kafka.Role
	closed context.Context
	close  context.CancelFunc

	owner         Owner
	acquired      bool
	fatalErr      error // if not nil, no further transaction can begin
	inTransaction bool  // a transaction is open
	tried         bool  // a write was attempted in the open transaction
	mu            sync.Mutex
	added         map[kafka.Partition]bool
	next          map[kafka.Partition]int32

	offsets      map[int32]int64
	stale        bool // the client is reading from a deposed broker
	disconnected bool // the connections are closed, which the client notices on their next use
}

// A request without a response is attempted up to tries times, with a delay of backoff. The odd value ensures that no
// deadline is a multiple of it, because simultaneous timers fire in no defined order.
const (
	backoff     = 250*time.Millisecond + 7*time.Microsecond
	maxAttempts = 4
)

func (p *Process) connect(role kafka.Role) (kafka.Client, error) {
	if p.dead.Err() != nil {
		return nil, errClosed
	}
	c := &client{w: p.w, role: role, added: map[kafka.Partition]bool{}, next: map[kafka.Partition]int32{}, offsets: map[int32]int64{}}
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.clients = append(p.w.clients, c)
	p.clients++
	c.name = fmt.Sprintf("%s, client %d for %s%s:", p.name, p.clients, role.ID, role.Topic)
	c.closed, c.close = context.WithCancel(p.dead)
	if role.Topic != "" {
		for number, place := range role.From {
			c.offsets[number] = max(0, place.Offset)
		}
		p.w.readers = append(p.w.readers, c)
	}
	return c, nil
}

func (c *client) Close() { c.close() }

// requestKind is the kind of a request. All but plain ones are retried while the previous transaction is completing.
// The caller retries plain ones.
type requestKind uint8

const (
	initRequest requestKind = iota
	plainRequest
	writeRequest
)

type result struct {
	owner  Owner
	offset int64
	err    error
}

func (r result) String() string {
	if r.err != nil {
		return r.err.(*kerr.Error).Message
	}
	return "done"
}

// sendWithRetry retries a request that gets no response, as the library does. It calls Role.Lost for each such request,
// unless the request acquires an ID.
func (c *client) sendWithRetry(ctx context.Context, kind requestKind, description string, do func() result) (result, error) {
	for try := 0; ; {
		got, err := c.send(ctx, description, do)
		switch {
		case errors.Is(err, errNoResponse):
			if c.role.Lost != nil && kind != initRequest {
				c.role.Lost()
			}
			if try++; try == maxAttempts {
				return got, err
			}
		case err != nil:
			return got, err
		case !errors.Is(got.err, kerr.ConcurrentTransactions) || kind == plainRequest:
			return got, got.err
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return got, ctx.Err()
		case <-c.closed.Done():
			return got, errClosed
		}
	}
}

// send sends a request once. On closed connections, it gets no response. A client that has not acquired its ID yet
// reconnects.
func (c *client) send(ctx context.Context, description string, do func() result) (got result, err error) {
	c.w.mu.Lock()
	cut := c.disconnected
	c.disconnected = cut && c.acquired
	c.w.mu.Unlock()
	if cut {
		return got, errNoResponse
	}
	return submit(ctx, c, description, nil, do)
}

// ProducerID acquires the transactional ID on the first call, and returns the producer ID and epoch.
func (c *client) ProducerID(ctx context.Context) (int64, int16, error) {
	if !c.acquired {
		got, err := c.sendWithRetry(ctx, initRequest, "takes the id", func() (r result) {
			r.owner, r.err = c.w.Acquire(c.role.ID)
			return r
		})
		if err != nil {
			return -1, -1, err
		}
		c.owner, c.acquired = got.owner, true
		c.owner.LegacyProtocol = c.w.LegacyProtocol
	}
	return c.owner.Producer, c.owner.Epoch, nil
}

// Request handles the requests that end empty transactions with the old protocol, describe an ID's latest transaction,
// and list end offsets.
func (c *client) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	switch r := r.(type) {
	case *kmsg.AddPartitionsToTxnRequest:
		h := Owner{ID: r.TransactionalID, Producer: r.ProducerID, Epoch: r.ProducerEpoch, LegacyProtocol: true}
		resp := kmsg.NewPtrAddPartitionsToTxnResponse()
		var all []kafka.Partition
		for _, t := range r.Topics {
			topic := kmsg.NewAddPartitionsToTxnResponseTopic()
			topic.Topic = t.Topic
			for _, number := range t.Partitions {
				all = append(all, kafka.Partition{Topic: t.Topic, Number: number})
				part := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
				part.Partition = number
				topic.Partitions = append(topic.Partitions, part)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		got, err := c.sendWithRetry(ctx, plainRequest, fmt.Sprint("adds ", all), func() result { return result{err: c.w.Add(h, all...)} })
		for i := range resp.Topics {
			for j := range resp.Topics[i].Partitions {
				resp.Topics[i].Partitions[j].ErrorCode = code(got.err)
			}
		}
		return resp, transportError(got, err)
	case *kmsg.EndTxnRequest:
		h := Owner{ID: r.TransactionalID, Producer: r.ProducerID, Epoch: r.ProducerEpoch, LegacyProtocol: true}
		resp := kmsg.NewPtrEndTxnResponse()
		got, err := c.end(ctx, plainRequest, h, r.Commit)
		resp.ErrorCode = code(got.err)
		return resp, transportError(got, err)
	case *kmsg.ApiVersionsRequest:
		resp := kmsg.NewPtrApiVersionsResponse()
		if !c.w.LegacyProtocol {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(kmsg.DescribeTransactions)})
		}
		return resp, nil
	case *kmsg.DescribeTransactionsRequest:
		resp := kmsg.NewPtrDescribeTransactionsResponse()
		_, err := c.sendWithRetry(ctx, initRequest, "asks how the last transaction has ended", func() result {
			one := kmsg.NewDescribeTransactionsResponseTransactionState()
			one.State = c.w.State(r.TransactionalIDs[0])
			resp.TransactionStates = []kmsg.DescribeTransactionsResponseTransactionState{one}
			return result{}
		})
		return resp, err
	case *kmsg.ListOffsetsRequest:
		always := func() bool { return true }
		got, err := submit(ctx, c, "lists offsets", always, func() endOffsets { return c.endOffsets(r) })
		return got.ListOffsetsResponse, err
	}
	return nil, fmt.Errorf("this cluster does not know %T", r)
}

type endOffsets struct{ *kmsg.ListOffsetsResponse }

func (s endOffsets) String() string { return fmt.Sprint(s.Topics) }

func (c *client) endOffsets(r *kmsg.ListOffsetsRequest) endOffsets {
	resp := kmsg.NewPtrListOffsetsResponse()
	for _, t := range r.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, one := range t.Partitions {
			p := kafka.Partition{Topic: t.Topic, Number: one.Partition}
			part := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Number, Offset: c.w.Stable(p)}
			if r.IsolationLevel == 0 {
				part.Offset = c.w.End(p)
			}
			if c.w.Leaderless[p] {
				part.ErrorCode = kerr.LeaderNotAvailable.Code
			}
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return endOffsets{resp}
}

func transportError(got result, err error) error {
	if got.err != nil {
		return nil
	}
	return err
}

func code(err error) int16 {
	var resp *kerr.Error
	if errors.As(err, &resp) {
		return resp.Code
	}
	return 0
}

func (c *client) end(ctx context.Context, kind requestKind, h Owner, commit bool) (result, error) {
	return c.sendWithRetry(ctx, kind, fmt.Sprintf("ends the transaction of epoch %d, commit %t", h.Epoch, commit), func() (r result) {
		r.owner, r.err = c.w.end(h, commit)
		return r
	})
}

// BeginTransaction starts a transaction locally, without sending a request.
func (c *client) BeginTransaction() error {
	if c.fatalErr != nil || c.inTransaction {
		return fmt.Errorf("no transaction can begin: %w", c.fatalErr)
	}
	c.inTransaction, c.tried = true, false
	return nil
}

// EndTransaction commits or aborts the transaction, if it has started on the brokers.
func (c *client) EndTransaction(ctx context.Context, how kgo.TransactionEndTry) error {
	if !c.inTransaction {
		return nil
	}
	c.inTransaction = false
	if len(c.added) == 0 {
		if c.owner.LegacyProtocol || !c.tried {
			return nil
		}
		how = kgo.TryAbort
	}
	clear(c.added)
	got, err := c.end(ctx, writeRequest, c.owner, bool(how))
	if err != nil {
		c.fatalErr, c.inTransaction = err, true
		return err
	}
	if !c.owner.LegacyProtocol {
		c.owner = got.owner
		clear(c.next)
	}
	return nil
}

// ProduceSync writes one batch to each partition, concurrently.
func (c *client) ProduceSync(ctx context.Context, records ...*kgo.Record) (all kgo.ProduceResults) {
	batches := map[kafka.Partition][]*kgo.Record{}
	for _, r := range records {
		p := kafka.Partition{Topic: r.Topic, Number: c.partition(r)}
		batches[p] = append(batches[p], r)
	}
	parts := slices.SortedFunc(maps.Keys(batches), func(a, b kafka.Partition) int {
		return slices.Compare([]byte(fmt.Sprint(a)), []byte(fmt.Sprint(b)))
	})
	if err := c.add(ctx, parts); err != nil {
		for _, r := range records {
			all = append(all, kgo.ProduceResult{Record: r, Err: err})
		}
		return all
	}
	c.tried = true
	errs := make([]error, len(parts))
	var sent sync.WaitGroup
	for i, p := range parts {
		sent.Go(func() { errs[i] = c.produce(ctx, p, batches[p]) })
	}
	sent.Wait()
	for i, p := range parts {
		for _, r := range batches[p] {
			all = append(all, kgo.ProduceResult{Record: r, Err: errs[i]})
		}
	}
	return all
}

// partition returns the partition that was set with kafka.ForcePartition, or else that of the record's key.
func (c *client) partition(r *kgo.Record) int32 {
	n := c.w.Partitions(r.Topic)
	switch {
	case r.Partition < 0:
		return -1 - r.Partition
	case r.Key == nil || n < 2:
		return 0
	}
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic).Partition(r, int(n)))
}

// add adds partitions to the transaction explicitly, as the protocol requires before Kafka 4.0.
func (c *client) add(ctx context.Context, parts []kafka.Partition) error {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p kafka.Partition) bool { return c.added[p] })
	if !c.owner.LegacyProtocol || len(parts) == 0 {
		return nil
	}
	h := c.owner
	_, err := c.sendWithRetry(ctx, writeRequest, fmt.Sprint("adds ", parts), func() result { return result{err: c.w.Add(h, parts...)} })
	if err == nil {
		for _, p := range parts {
			c.added[p] = true
		}
	}
	return err
}

func (c *client) produce(ctx context.Context, p kafka.Partition, records []*kgo.Record) error {
	batch := make([]Record, len(records))
	for i, r := range records {
		batch[i] = Record{Key: slices.Clone(r.Key), Value: slices.Clone(r.Value), Headers: slices.Clone(r.Headers), Time: time.Now()}
	}
	c.mu.Lock()
	h, first := c.owner, c.next[p]
	c.mu.Unlock()
	got, err := c.sendWithRetry(ctx, writeRequest, fmt.Sprintf("writes %d to %v", len(batch), p), func() (r result) {
		if r.err = c.w.Rejects[p]; r.err == nil {
			r.offset, r.err = c.w.Produce(h, p, first, batch)
		}
		return r
	})
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.added[p], c.next[p] = true, first+int32(len(batch))
	for i, r := range records {
		r.Partition, r.Offset, r.ProducerID, r.ProducerEpoch = p.Number, got.offset+int64(i), h.Producer, h.Epoch
	}
	return nil
}

// PollFetches waits for unread records and returns some of them.
func (c *client) PollFetches(ctx context.Context) kgo.Fetches {
	ready := func() bool {
		if c.stale {
			return false
		}
		for number, at := range c.offsets {
			if at < c.w.Stable(kafka.Partition{Topic: c.role.Topic, Number: number}) {
				return true
			}
		}
		return false
	}
	for {
		got, err := submit(ctx, c, "reads", ready, c.fetch)
		if err == nil {
			return kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: c.role.Topic, Partitions: got}}}}
		} else if !errors.Is(err, errNoResponse) {
			return kgo.NewErrFetch(err)
		}
	}
}

type fetched []kgo.FetchPartition

func (f fetched) String() string {
	var offsets []int64
	for _, p := range f {
		for _, r := range p.Records {
			offsets = append(offsets, r.Offset)
		}
	}
	return fmt.Sprint("offsets ", offsets)
}

// fetch runs on the Simulation's goroutine. The client is blocked meanwhile, so its read positions can be accessed
// safely.
func (c *client) fetch() (all fetched) {
	for _, number := range slices.Sorted(maps.Keys(c.offsets)) {
		from := kafka.Partition{Topic: c.role.Topic, Number: number}
		part := kgo.FetchPartition{Partition: number, HighWatermark: c.w.End(from), LastStableOffset: c.w.Stable(from)}
		upTo := min(part.LastStableOffset, c.offsets[number]+1+c.w.Random.Int64N(8))
		c.w.Committed(from, c.offsets[number], upTo, func(offset int64, r *Record) { part.Records = append(part.Records, record(from, offset, r)) })
		c.offsets[number] = upTo
		all = append(all, part)
	}
	return all
}

func record(from kafka.Partition, offset int64, r *Record) *kgo.Record {
	return &kgo.Record{
		Topic: from.Topic, Partition: from.Number, Offset: offset, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Time,
		ProducerID: r.Producer, ProducerEpoch: r.Epoch, Attrs: kgo.NewRecordAttrs(kgo.RecordAttrsOpts{Control: r.Marker, Transactional: r.Producer >= 0}),
	}
}
