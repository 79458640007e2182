package kafka

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/resource"
)

// brokers is an admin client for one topic.
type brokers struct {
	*kadm.Client
	topic string
}

// extent describes the current partitions and offsets of a topic.
type extent struct {
	id    string // empty if the brokers do not support topic IDs
	spans map[int32]span
}

// span is the half-open offset range [first, end) of a partition.
type span struct{ first, end int64 }

func errNoTopic(name string) error {
	return stop("Kafka topic %s not found or not authorized; create it, or grant READ and DESCRIBE on it", name)
}

// fetchExtent returns the topic's current extent.
func (b brokers) fetchExtent(ctx context.Context) (x extent, err error) {
	if x.id, x.spans, err = b.describe(ctx); err != nil {
		return x, err
	}
	starts, err := b.ListStartOffsets(ctx, b.topic)
	if err = cmp.Or(err, starts.Error()); err != nil {
		return x, err
	}
	ends, err := b.ListEndOffsets(ctx, b.topic)
	err = cmp.Or(err, ends.Error())
	for n := range x.spans {
		first, known := starts.Lookup(b.topic, n)
		end, too := ends.Lookup(b.topic, n)
		if err == nil && !(known && too) {
			err = fmt.Errorf("the brokers returned no offsets for partition %d of topic %s", n, b.topic)
		}
		x.spans[n] = span{first.Offset, end.Offset}
	}
	return x, err
}

// stableOffsets returns the offset up to which each partition can be read without waiting for an open transaction.
func (b brokers) stableOffsets(ctx context.Context) (map[int32]int64, error) {
	listed, err := b.ListCommittedOffsets(ctx, b.topic)
	ends := map[int32]int64{}
	listed.Each(func(end kadm.ListedOffset) { ends[end.Partition] = end.Offset })
	return ends, cmp.Or(err, listed.Error())
}

// describe returns the topic's ID and its partitions, without offsets.
func (b brokers) describe(ctx context.Context) (id string, parts map[int32]span, err error) {
	found, err := b.Metadata(ctx, b.topic)
	if err != nil {
		return "", nil, err
	}
	topic := found.Topics[b.topic]
	switch {
	case errors.Is(topic.Err, kerr.UnknownTopicOrPartition):
		return "", nil, errNoTopic(b.topic)
	case topic.Err != nil:
		return "", nil, fmt.Errorf("topic %s: %w", b.topic, topic.Err)
	case topic.ID != kadm.TopicID{}:
		id = base64.RawURLEncoding.EncodeToString(topic.ID[:])
	}
	parts = make(map[int32]span, len(topic.Partitions))
	for n := range topic.Partitions {
		parts[n] = span{}
	}
	return id, parts, nil
}

// startPositions returns the positions at which a new source starts reading.
func (b brokers) startPositions(ctx context.Context, from resource.KafkaFrom, x *extent) (map[int32]*partitionPos, error) {
	at := map[int32]*partitionPos{}
	for n, has := range x.spans {
		next := has.first
		switch offset, ok := from.Offsets[n]; {
		case from.End:
			next = has.end
		case ok && (offset < has.first || offset > has.end):
			return nil, stop("start offset out of range: partition %d of topic %s has offsets %d to %d, but the from field specifies %d", n, b.topic, has.first, has.end, offset)
		case ok:
			next = offset
		}
		at[n] = positionAt(next)
	}
	for n := range from.Offsets {
		if at[n] == nil {
			return nil, stop("topic %s has no partition %d, but the from field specifies an offset for it", b.topic, n)
		}
	}
	since := from.Time
	if from.Ago > 0 {
		since = time.Now().Add(-from.Ago)
	}
	if since.IsZero() {
		return at, nil
	}
	found, err := b.ListOffsetsAfterMilli(ctx, since.UnixMilli(), b.topic)
	for n := range at {
		if o, known := found.Lookup(b.topic, n); known {
			at[n].Next = o.Offset
		}
	}
	return at, cmp.Or(err, found.Error())
}

// epochEnds returns, for each partition, the end offset of the leader epoch of the last record read. No record of that
// epoch remains at or after this offset. Partitions whose brokers no longer know the epoch are omitted.
func (b brokers) epochEnds(ctx context.Context, at *checkpoint, x *extent) (map[int32]int64, error) {
	req := kadm.OffsetForLeaderEpochRequest{}
	for n, p := range at.Partitions {
		if _, exists := x.spans[n]; exists && p.Epoch >= 0 {
			req.Add(b.topic, n, p.Epoch)
		}
	}
	if len(req) == 0 {
		return nil, nil
	}
	resp, err := b.OffsetForLeaderEpoch(ctx, req)
	if err != nil {
		return nil, err
	}
	ends := map[int32]int64{}
	for n, e := range resp[b.topic] {
		if e.Err != nil {
			return nil, fmt.Errorf("topic %s, partition %d: %w", b.topic, n, e.Err)
		}
		if e.EndOffset >= 0 {
			ends[n] = e.EndOffset
		}
	}
	return ends, nil
}
