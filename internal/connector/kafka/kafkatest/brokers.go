package kafkatest

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// Brokers models a Kafka cluster as a single broker that is always available.
type Brokers struct {
	partitions map[kafka.Partition]*partition
	ids        map[string]*transaction
	producers  int64
	now        func() time.Time
}

// NewBrokers returns a cluster with the given topics and partition counts.
func NewBrokers(topics map[string]int32) *Brokers {
	b := &Brokers{partitions: map[kafka.Partition]*partition{}, ids: map[string]*transaction{}, now: time.Now}
	for topic, n := range topics {
		for i := range n {
			b.partitions[kafka.Partition{Topic: topic, Number: i}] = &partition{producers: map[int64]*producer{}}
		}
	}
	return b
}

// Owner is the owner of a transactional ID. LegacyProtocol selects the protocol from before Kafka 4.0, in which an
// epoch spans several transactions.
type Owner struct {
	ID             string
	Producer       int64
	Epoch          int16
	LegacyProtocol bool
}

// Add adds partitions to the holder's transaction, starting one if necessary.
func (b *Brokers) Add(h Owner, parts ...kafka.Partition) error {
	t, err := b.transactionOf(h)
	if err != nil {
		return err
	}
	for _, p := range parts {
		if b.partitions[p] == nil {
			return kerr.UnknownTopicOrPartition
		}
	}
	if t.state == ending {
		return kerr.ConcurrentTransactions
	}
	if t.state != ongoing {
		t.state, t.began, t.partitions = ongoing, b.now(), nil
	}
	t.legacyProtocol = h.LegacyProtocol
	for _, p := range parts {
		if !slices.Contains(t.partitions, p) {
			t.partitions = append(t.partitions, p)
		}
	}
	return nil
}

// Produce writes a batch whose first record has sequence number first. With the old protocol, the partition must
// already be part of the transaction.
func (b *Brokers) Produce(h Owner, to kafka.Partition, first int32, records []Record) (offset int64, err error) {
	p := b.partitions[to]
	if p == nil {
		return -1, kerr.UnknownTopicOrPartition
	}
	// otherwise, the partition is known to be in the transaction
	if one := p.producer(h.Producer); one.open < 0 || one.epoch != h.Epoch {
		if err := b.verify(h, to); errors.Is(err, kerr.ProducerFenced) {
			return -1, kerr.InvalidProducerEpoch
		} else if err != nil {
			return -1, err
		}
	}
	return p.append(h.Producer, h.Epoch, first, records)
}

// verify checks with the coordinator that a partition is in the transaction. Since Kafka 4.0, this adds it implicitly.
func (b *Brokers) verify(h Owner, p kafka.Partition) error {
	if !h.LegacyProtocol {
		return b.Add(h, p)
	}
	t, err := b.transactionOf(h)
	if err == nil && (t.state != ongoing || !slices.Contains(t.partitions, p)) {
		err = kerr.InvalidTxnState
	}
	return err
}

// Write appends a record from a non-transactional producer.
func (b *Brokers) Write(to kafka.Partition, r Record) {
	p := b.partitions[to]
	r.Producer = -1
	p.log = append(p.log, r)
}

// Partitions returns a topic's number of partitions.
func (b *Brokers) Partitions(topic string) (n int32) {
	for b.partitions[kafka.Partition{Topic: topic, Number: n}] != nil {
		n++
	}
	return n
}

// Stable returns a partition's last stable offset, past which read_committed consumers cannot read.
func (b *Brokers) Stable(p kafka.Partition) int64 { return b.partitions[p].stable() }

// End returns the offset of a partition's next record.
func (b *Brokers) End(p kafka.Partition) int64 { return int64(len(b.partitions[p].log)) }

// Committed calls yield for each record and marker that a read_committed consumer sees, from an offset up to upTo or
// the last stable offset, whichever is lower.
func (b *Brokers) Committed(of kafka.Partition, from, upTo int64, yield func(offset int64, r *Record)) {
	p := b.partitions[of]
	for i := from; i < min(upTo, p.stable()); i++ {
		if r := &p.log[i]; r.state == committed {
			yield(i, r)
		}
	}
}
