package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Position is the point at which to resume reading a partition. Epoch is the leader epoch of the preceding record, or
// -1 if it is unknown.
type Position struct {
	Offset int64
	Epoch  int32
}

// Start is the position of a partition's earliest record.
var Start = Position{Offset: -2, Epoch: -1}

// MissingRecordsError is the error for unread records that no longer exist, because of retention or an unclean leader
// election.
type MissingRecordsError struct {
	Partition
	// Next is the first unread offset, or -1 if it is unknown.
	Next int64
	// First is the partition's earliest offset, or -1 if it is unknown.
	First int64
	// Lost is set if the log was truncated, so that other records may now have these offsets.
	Lost bool
}

func (m *MissingRecordsError) Error() string {
	if m.Lost {
		return fmt.Sprintf("topic %s, partition %d lost already consumed records up to offset %d in an unclean leader election", m.Topic, m.Number, m.Next)
	}
	return fmt.Sprintf("topic %s, partition %d no longer contains offset %d", m.Topic, m.Number, m.Next)
}

const (
	// maxFetchBytes limits the compressed data that has been fetched but not consumed. It is divided among up to
	// maxFetches concurrent fetches, so that an idle broker, which responds only after fetchWait, does not delay the
	// others.
	maxFetchBytes, maxFetches = 8 << 20, 8
	// minFetchBytes is the smallest fetch size, used for highly compressible data.
	minFetchBytes = 128 << 10
	fetchWait     = 500 * time.Millisecond
)

// Reader returns a topic's committed records, in order within each partition. It includes control records, so callers
// must track positions rather than data records: a partition may end with a control record. It is not safe for
// concurrent use.
type Reader struct {
	client       Client
	decompressor *boundedDecompressor
	fetch        int32           // current fetch size in bytes
	next         map[int32]int64 // next expected offset of each partition, if known
	err          error           // arrived together with records; returned by the next call
	topic        string
	suspended    []int32
}

// Read returns a Reader that consumes the given partitions from their positions.
func (c *Cluster) Read(topic string, from map[int32]Position, options ...kgo.Opt) (*Reader, error) {
	at, next := map[int32]kgo.Offset{}, map[int32]int64{}
	for partition, p := range from {
		at[partition] = kgo.NewOffset().At(p.Offset)
		if p.Epoch >= 0 {
			at[partition] = at[partition].WithEpoch(p.Epoch)
		}
		if p.Offset >= 0 {
			next[partition] = p.Offset
		}
	}
	fetch := int32(maxFetchBytes / min(max(len(from), 2), maxFetches)) // at most one broker per partition
	decompressor, err := newBoundedDecompressor()
	if err != nil {
		return nil, err
	}
	client, err := c.connect(Role{Topic: topic, From: from}, append([]kgo.Opt{
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: at}), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.WithDecompressor(decompressor),
		kgo.FetchMaxBytes(fetch), kgo.FetchMaxPartitionBytes(fetch), kgo.MaxConcurrentFetches(maxFetches), kgo.FetchMaxWait(fetchWait),
	}, options...)...)
	if err != nil {
		return nil, err
	}
	return &Reader{client: client, decompressor: decompressor, fetch: fetch, next: next, topic: topic}, nil
}

// Next waits for records. After a *MissingRecordsError, the Reader is unusable, because the library may already have
// skipped ahead. After *BatchTooLargeError, that partition yields no more records. All other errors are transient.
func (r *Reader) Next(ctx context.Context) ([]*kgo.Record, error) {
	if err := r.err; err != nil {
		r.err = nil
		return nil, err
	}
	fetches := r.client.PollFetches(ctx)
	if r.decompressor.reset() {
		r.reduceFetchSize()
	}
	var missing *MissingRecordsError
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		errs.Escalate(ctx, f.Err)
		if missingErr := r.follow(&f); missingErr != nil {
			missing = missingErr
		} else if f.Err != nil && !errors.Is(f.Err, ctx.Err()) && !errors.Is(f.Err, errBufferFull) {
			r.err = convertError(f.Err)
		}
	})
	if missing != nil {
		return nil, missing
	}
	records := fetches.Records()
	if len(records) > 0 { // even if ctx is done by now
		return records, nil
	}
	err := r.err
	if r.err = nil; err == nil {
		err = ctx.Err()
	}
	return nil, err
}

// Suspend stops fetching the given partitions and resumes all others.
func (r *Reader) Suspend(partitions []int32) {
	client, is := r.client.(timedClient)
	if !is || slices.Equal(partitions, r.suspended) {
		return
	}
	client.PauseFetchPartitions(map[string][]int32{r.topic: partitions})
	resumed := slices.DeleteFunc(r.suspended, func(n int32) bool { return slices.Contains(partitions, n) })
	client.ResumeFetchPartitions(map[string][]int32{r.topic: resumed})
	r.suspended = partitions
}

// reduceFetchSize halves the fetch size after a fetch could not be decompressed completely.
func (r *Reader) reduceFetchSize() {
	if client, is := r.client.(interface{ UpdateFetchMaxBytes(all, partition int32) }); is && r.fetch > minFetchBytes {
		r.fetch /= 2
		client.UpdateFetchMaxBytes(r.fetch, r.fetch)
	}
}

func convertError(err error) error {
	var large *kgo.ErrDecompressTooLarge
	if errors.As(err, &large) {
		return &BatchTooLargeError{Partition{large.Topic, large.Partition}, large.Offset, large.NextOffset}
	}
	return err
}

// follow advances a partition's expected offset and reports any gap before the fetched records. Offsets can have holes,
// so records count as missing only if the log starts after the expected offset.
func (r *Reader) follow(f *kgo.FetchTopicPartition) *MissingRecordsError {
	at := Partition{f.Topic, f.Partition}
	next, known := r.next[at.Number]
	if !known {
		next = -1
	}
	var loss *kgo.ErrDataLoss
	switch {
	case errors.As(f.Err, &loss):
		return &MissingRecordsError{Partition: at, Next: loss.ConsumedTo, First: -1, Lost: true}
	case errors.Is(f.Err, kerr.OffsetOutOfRange):
		return &MissingRecordsError{Partition: at, Next: next, First: -1}
	}
	first := f.LogStartOffset
	if len(f.Records) > 0 {
		first = min(first, f.Records[0].Offset)
		r.next[at.Number] = f.Records[len(f.Records)-1].Offset + 1
	}
	if known && first > next {
		return &MissingRecordsError{Partition: at, Next: next, First: first}
	}
	return nil
}

// Close closes the Reader's connections.
func (r *Reader) Close() { r.client.Close() }
