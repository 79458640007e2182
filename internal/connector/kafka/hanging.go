package kafka

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// markerTimeout is the time after a commit by which the brokers should have written its end markers.
const markerTimeout = 5 * time.Second

// unconfirmed holds each partition's last committed transaction until its end marker is known to exist.
type unconfirmed struct {
	mu   sync.Mutex
	last map[Partition]committedTransaction
}

type committedTransaction struct {
	firstOffset int64
	committedAt time.Time
}

// add records a transaction. Its marker also ends any earlier transaction in the same partition.
func (u *unconfirmed) add(records []*kgo.Record, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.last == nil {
		u.last = map[Partition]committedTransaction{}
	}
	for _, r := range slices.Backward(records) {
		u.last[Partition{r.Topic, r.Partition}] = committedTransaction{r.Offset, now}
	}
}

// committedBefore returns the transactions that were committed before the given time.
func (u *unconfirmed) committedBefore(limit time.Time) map[Partition]committedTransaction {
	u.mu.Lock()
	defer u.mu.Unlock()
	found := maps.Clone(u.last)
	maps.DeleteFunc(found, func(_ Partition, t committedTransaction) bool { return t.committedAt.After(limit) })
	return found
}

// confirm deletes a partition's transaction if it is below the last stable offset.
func (u *unconfirmed) confirm(p Partition, stable int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.last[p].firstOffset < stable {
		delete(u.last, p)
	}
}

// Hanging reports whether a transaction that p has committed still blocks the readers of a partition. Kafka 4.4 does
// not write an end marker to a partition that has no leader at the time, for example after a crash. Acquiring the ID
// again ends such a transaction.
//
// Hanging returns false for a partition that it cannot query, and queries it again in the next call. It may be called
// concurrently with the other methods.
func (p *Producer) Hanging(ctx context.Context) bool {
	overdue := p.unconfirmed.committedBefore(time.Now().Add(-markerTimeout))
	if len(overdue) == 0 {
		return false
	}
	hanging := false
	for partition, stable := range p.stableOffsets(ctx, slices.Collect(maps.Keys(overdue))) {
		// The last stable offset is the first offset of the oldest open transaction.
		hanging = hanging || stable == overdue[partition].firstOffset
		p.unconfirmed.confirm(partition, stable)
	}
	return hanging
}

// stableOffsets returns the last stable offsets of those partitions whose leaders respond.
func (p *Producer) stableOffsets(ctx context.Context, partitions []Partition) map[Partition]int64 {
	const readCommitted, latest = 1, -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = readCommitted
	for _, one := range partitions {
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp = one.Number, latest
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic, topic.Partitions = one.Topic, []kmsg.ListOffsetsRequestTopicPartition{partition}
		req.Topics = append(req.Topics, topic) // the library regroups the partitions by leader and topic
	}
	resp, _ := req.RequestWith(ctx, p.client) // an error can accompany the responses of other leaders
	if resp == nil {
		return nil
	}
	offsets := map[Partition]int64{}
	for _, topic := range resp.Topics {
		for _, one := range topic.Partitions {
			if one.ErrorCode == 0 {
				offsets[Partition{topic.Topic, one.Partition}] = one.Offset
			}
		}
	}
	return offsets
}
