package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/errs"
)

// Place is where a partition is read on. Epoch is that of the leader who wrote the record before; −1: unknown.
type Place struct {
	Offset int64
	Epoch  int32
}

// Start is the place of the first record that there is.
var Start = Place{Offset: -2, Epoch: -1}

// Missing says that records are gone which were not read: retention took them, or a leader who lacked them was elected.
type Missing struct {
	Partition
	// Next is the first offset that was not read yet; −1: it is not known.
	Next int64
	// First is the first offset that is there now; −1: it is not known.
	First int64
	// Lost: it was there, and other records may have its place now.
	Lost bool
}

func (m *Missing) Error() string {
	if m.Lost {
		return fmt.Sprintf("topic %s, partition %d lost already consumed records up to offset %d in an unclean leader election", m.Topic, m.Number, m.Next)
	}
	return fmt.Sprintf("topic %s, partition %d no longer contains offset %d", m.Topic, m.Number, m.Next)
}

const (
	// mostFetched bounds what is fetched before it was taken, and is not unpacked: so much from each of so many brokers. A broker without news
	// answers after fetchWait, and others must not wait for that.
	mostFetched, mostFetches = 8 << 20, 8
	// leastFetch is for what is compressed well.
	leastFetch = 128 << 10
	fetchWait  = 500 * time.Millisecond
)

// Reader gives what is committed in a topic, the records of each partition in their order, with the control records between them: compare
// places, not records, since the last thing in a partition may be none. It is used by one goroutine.
type Reader struct {
	client Client
	unpack *unpacker
	fetch  int32           // how much is fetched at once
	next   map[int32]int64 // the offset behind the newest record of each partition, where it is known
	err    error           // came together with records
}

// Read reads partitions of a topic from their places.
func (c *Cluster) Read(topic string, from map[int32]Place, options ...kgo.Opt) (*Reader, error) {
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
	fetch := int32(mostFetched / min(max(len(from), 2), mostFetches)) // no more brokers than partitions
	unpack, err := newUnpacker()
	if err != nil {
		return nil, err
	}
	client, err := c.connect(Role{Topic: topic, From: from}, append([]kgo.Opt{
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: at}), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.WithDecompressor(unpack),
		kgo.FetchMaxBytes(fetch), kgo.FetchMaxPartitionBytes(fetch), kgo.MaxConcurrentFetches(mostFetches), kgo.FetchMaxWait(fetchWait),
	}, options...)...)
	if err != nil {
		return nil, err
	}
	return &Reader{client: client, unpack: unpack, fetch: fetch, next: next}, nil
}

// Next waits for records. After *Missing the Reader is of no use: by then the library may have moved on by itself. After *TooLarge the partition
// gives nothing more. Any other error passes.
func (r *Reader) Next(ctx context.Context) ([]*kgo.Record, error) {
	if err := r.err; err != nil {
		r.err = nil
		return nil, err
	}
	fetches := r.client.PollFetches(ctx)
	if r.unpack.taken() {
		r.fetchLess()
	}
	var missing *Missing
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		errs.Escalate(ctx, f.Err)
		if gone := r.follow(&f); gone != nil {
			missing = gone
		} else if f.Err != nil && !errors.Is(f.Err, ctx.Err()) && !errors.Is(f.Err, errNoRoom) {
			r.err = worded(f.Err)
		}
	})
	if missing != nil {
		return nil, missing
	}
	records := fetches.Records()
	if len(records) > 0 { // also when ctx has ended meanwhile
		return records, nil
	}
	err := r.err
	if r.err = nil; err == nil {
		err = ctx.Err()
	}
	return nil, err
}

// fetchLess halves what is fetched at once, since a part of it was not unpacked.
func (r *Reader) fetchLess() {
	if client, is := r.client.(interface{ UpdateFetchMaxBytes(all, partition int32) }); is && r.fetch > leastFetch {
		r.fetch /= 2
		client.UpdateFetchMaxBytes(r.fetch, r.fetch)
	}
}

func worded(err error) error {
	var large *kgo.ErrDecompressTooLarge
	if errors.As(err, &large) {
		return &TooLarge{Partition{large.Topic, large.Partition}, large.Offset, large.NextOffset}
	}
	return err
}

// follow takes note of what came of a partition, and says what is missing in front of it. Offsets may have holes; records are missing only
// where the first that there is lies behind the next.
func (r *Reader) follow(f *kgo.FetchTopicPartition) *Missing {
	at := Partition{f.Topic, f.Partition}
	next, known := r.next[at.Number]
	if !known {
		next = -1
	}
	var loss *kgo.ErrDataLoss
	switch {
	case errors.As(f.Err, &loss):
		return &Missing{Partition: at, Next: loss.ConsumedTo, First: -1, Lost: true}
	case errors.Is(f.Err, kerr.OffsetOutOfRange):
		return &Missing{Partition: at, Next: next, First: -1}
	}
	first := f.LogStartOffset
	if len(f.Records) > 0 {
		first = min(first, f.Records[0].Offset)
		r.next[at.Number] = f.Records[len(f.Records)-1].Offset + 1
	}
	if known && first > next {
		return &Missing{Partition: at, Next: next, First: first}
	}
	return nil
}

// Close lets go of the connections.
func (r *Reader) Close() { r.client.Close() }
