package kafkatest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/servers"
)

// realBroker sends a real broker the individual requests that Brokers models.
type realBroker struct {
	t       *testing.T
	ctx     context.Context
	cluster *kafka.Cluster
	// legacy uses the protocol from before Kafka 4.0.
	legacy, current *kgo.Client
	topic           [16]byte
}

func startReal(t *testing.T) *realBroker {
	k, err := servers.StartKafka("transaction.abort.timed.out.transaction.cleanup.interval.ms=100")
	servers.Require(t, err)
	t.Cleanup(k.Stop)
	r := &realBroker{t: t}
	if r.cluster, err = kafka.New(&resource.KafkaCluster{Brokers: []string{k.Addr}}, nil, nil); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	r.ctx = ctx
	if r.legacy, err = r.cluster.Client(kgo.MaxVersions(kversion.V3_7_0())); err == nil {
		r.current, err = r.cluster.Client()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.legacy.Close)
	t.Cleanup(r.current.Close)
	return r
}

func (r *realBroker) create(topic string) {
	err := r.cluster.Create(r.ctx, topic, 2, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	about, err := r.cluster.Topic(r.ctx, topic)
	if err != nil || about == nil {
		r.t.Fatal(about, err)
	}
	r.topic = about.ID
}

func (r *realBroker) clientFor(h Owner) *kgo.Client {
	if h.LegacyProtocol {
		return r.legacy
	}
	return r.current
}

// settled retries a request until the previous transaction's markers are written, like Brokers.Settle.
func (r *realBroker) settled(req func() (int16, error)) error {
	for {
		code, err := req()
		if err != nil {
			r.t.Fatal(err) // a transport error, not a response
		}
		err = kerr.ErrorForCode(code)
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-r.ctx.Done():
			r.t.Fatal(err)
		}
	}
}

func (r *realBroker) acquire(id string, within time.Duration) (h Owner, err error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, int32(within.Milliseconds())
	err = r.settled(func() (int16, error) {
		resp, err := req.RequestWith(r.ctx, r.legacy)
		if err != nil {
			return 0, err
		}
		h = Owner{ID: id, Producer: resp.ProducerID, Epoch: resp.ProducerEpoch}
		return resp.ErrorCode, nil
	})
	return h, err
}

func (r *realBroker) add(h Owner, p kafka.Partition) error {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = h.ID, h.Producer, h.Epoch
	topic := kmsg.NewAddPartitionsToTxnRequestTopic()
	topic.Topic, topic.Partitions = p.Topic, []int32{p.Number}
	req.Topics = append(req.Topics, topic)
	return r.settled(func() (int16, error) {
		resp, err := req.RequestWith(r.ctx, r.legacy)
		if err != nil {
			return 0, err
		}
		return resp.Topics[0].Partitions[0].ErrorCode, nil
	})
}

func (r *realBroker) produce(h Owner, p kafka.Partition, first int32, value string) (offset int64, err error) {
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = &h.ID, -1, 10_000
	topic, part := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	part.Partition, part.Records = p.Number, encode(h, first, value)
	topic.Topic, topic.TopicID, topic.Partitions = p.Topic, r.topic, append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	err = r.settled(func() (int16, error) {
		resp, err := r.clientFor(h).Broker(1).RetriableRequest(r.ctx, req)
		if err != nil {
			return 0, err
		}
		got := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		offset = got.BaseOffset
		return got.ErrorCode, nil
	})
	return offset, err
}

// encode returns a batch with one record.
func encode(h Owner, first int32, value string) []byte {
	r := kmsg.Record{Value: []byte(value)}
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Magic: 2, PartitionLeaderEpoch: -1, Attributes: 1 << 4, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: h.Producer, ProducerEpoch: h.Epoch, FirstSequence: first, NumRecords: 1, Records: r.AppendTo(nil),
	}
	raw := b.AppendTo(nil)
	const length, sum, summed = 8, 17, 21
	binary.BigEndian.PutUint32(raw[length:], uint32(len(raw)-length-4))
	binary.BigEndian.PutUint32(raw[sum:], crc32.Checksum(raw[summed:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

func (r *realBroker) end(h Owner, commit bool) (Owner, error) {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = h.ID, h.Producer, h.Epoch, commit
	err := r.settled(func() (int16, error) {
		resp, err := req.RequestWith(r.ctx, r.clientFor(h))
		if err != nil {
			return 0, err
		}
		if !h.LegacyProtocol && resp.ErrorCode == 0 {
			h.Producer, h.Epoch = resp.ProducerID, resp.ProducerEpoch
		}
		return resp.ErrorCode, nil
	})
	return h, err
}

// settle waits until a transaction has ended and its markers are written.
func (r *realBroker) settle(id string) {
	for r.ctx.Err() == nil {
		all, err := kadm.NewClient(r.current).DescribeTransactions(r.ctx, id)
		if one := all[id]; err == nil && one.Err == nil && one.State != "Ongoing" && !strings.HasPrefix(one.State, "Prepare") {
			return
		}
	}
	r.t.Fatal(r.ctx.Err())
}

// read returns a partition's committed records and their offsets up to upTo, which must be stable.
func (r *realBroker) read(p kafka.Partition, upTo int64) (all []string) {
	reader, err := r.cluster.Read(p.Topic, map[int32]kafka.Position{p.Number: kafka.Start})
	if err != nil {
		r.t.Fatal(err)
	}
	defer reader.Close()
	for at := int64(0); at < upTo; {
		records, err := reader.Next(r.ctx)
		if err != nil {
			r.t.Fatalf("%v: %s is read up to %d of %d", err, p.Topic, at, upTo)
		}
		for _, one := range records {
			all = append(all, line(one.Offset, one.ProducerEpoch, one.Attrs.IsControl(), string(one.Value)))
			at = one.Offset + 1
		}
	}
	return all
}

func line(offset int64, epoch int16, marker bool, value string) string {
	if marker {
		value = "marker"
	}
	return fmt.Sprintf("%d %s of epoch %d", offset, value, epoch)
}

func (r *realBroker) ends(p kafka.Partition) (stable, end int64) {
	admin := kadm.NewClient(r.current)
	of := func(all kadm.ListedOffsets, err error) int64 {
		one, found := all.Lookup(p.Topic, p.Number)
		if err != nil || !found || one.Err != nil {
			r.t.Fatal(err, one.Err)
		}
		return one.Offset
	}
	return of(admin.ListCommittedOffsets(r.ctx, p.Topic)), of(admin.ListEndOffsets(r.ctx, p.Topic))
}
