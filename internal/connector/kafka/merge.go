package kafka

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxMergeBytes is the size of the queued records above which a Merger stops fetching the partitions that have some.
const maxMergeBytes = 32 << 20

// Fetcher is the part of a Reader that a Merger uses.
type Fetcher interface {
	Next(ctx context.Context) ([]*kgo.Record, error)
	// Suspend stops fetching the given partitions and resumes all others.
	Suspend(partitions []int32)
}

// Merger returns a topic's records in an order that does not depend on how they were fetched. It keeps the order of
// each partition, and otherwise returns the record with the earliest timestamp first. A reader that catches up
// therefore orders the records of a key as a reader that followed the topic did, even if they are in several
// partitions.
//
// It works in rounds. Each round lists the partitions' end offsets and returns all records below them, so the Merger
// knows which partitions to wait for.
type Merger struct {
	fetcher Fetcher
	list    func(context.Context) (map[int32]int64, error)
	queues  []*mergeQueue
	byID    map[int32]*mergeQueue
	bytes   int
	stale   bool // records have been fetched since the end offsets were listed
}

// mergeQueue holds the fetched records of one partition.
type mergeQueue struct {
	partition int32
	records   []*kgo.Record
	next      int64 // offset after the last fetched record
	end       int64 // end offset at the last listing
}

// NewMerger merges the partitions that fetcher reads from the given positions. list returns the last stable offset of
// each partition.
func NewMerger(fetcher Fetcher, from map[int32]Position, list func(context.Context) (map[int32]int64, error)) *Merger {
	m := &Merger{fetcher: fetcher, list: list, byID: map[int32]*mergeQueue{}}
	for partition, at := range from {
		q := &mergeQueue{partition: partition, next: at.Offset}
		m.queues, m.byID[partition] = append(m.queues, q), q
	}
	return m
}

// Next waits for records. It returns the errors of Reader.Next.
func (m *Merger) Next(ctx context.Context) ([]*kgo.Record, error) {
	for {
		if records := m.take(); len(records) > 0 {
			return records, nil
		}
		step := m.fetch
		if m.stale && !m.behind() {
			step = m.listEnds
		}
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
}

// awaited reports whether the partition has a record below its end offset that has not been fetched and could be next.
func (q *mergeQueue) awaited() bool { return len(q.records) == 0 && q.next < q.end }

// behind reports whether the next record cannot be chosen without another fetch.
func (m *Merger) behind() bool {
	return slices.ContainsFunc(m.queues, (*mergeQueue).awaited)
}

// take removes and returns the records whose place in the order is certain.
func (m *Merger) take() (records []*kgo.Record) {
	for {
		var first *mergeQueue
		for _, q := range m.queues {
			if q.awaited() {
				return records
			}
			if len(q.records) > 0 && q.records[0].Offset < q.end && (first == nil || precedes(q.records[0], first.records[0])) {
				first = q
			}
		}
		if first == nil {
			return records
		}
		r := first.records[0]
		first.records[0], first.records = nil, first.records[1:]
		m.bytes -= recordSize(r)
		records = append(records, r)
	}
}

// precedes orders the first records of two partitions. A control record has no key to order, and its timestamp comes
// from the broker's clock, so it is never held back.
func precedes(a, b *kgo.Record) bool {
	if a.Attrs.IsControl() != b.Attrs.IsControl() {
		return a.Attrs.IsControl()
	}
	return cmp.Or(a.Timestamp.Compare(b.Timestamp), cmp.Compare(a.Partition, b.Partition)) < 0
}

func recordSize(r *kgo.Record) int {
	const overhead = 256
	return overhead + len(r.Key) + len(r.Value)
}

func (m *Merger) fetch(ctx context.Context) error {
	var full []int32
	for _, q := range m.queues {
		if m.bytes > maxMergeBytes && len(q.records) > 0 {
			full = append(full, q.partition)
		}
	}
	m.fetcher.Suspend(full)
	records, err := m.fetcher.Next(ctx)
	for _, r := range records {
		q := m.byID[r.Partition]
		q.records, q.next = append(q.records, r), r.Offset+1
		m.bytes += recordSize(r)
		m.stale = m.stale || r.Offset >= q.end
	}
	return err
}

func (m *Merger) listEnds(ctx context.Context) error {
	ends, err := m.list(ctx)
	if err != nil {
		return err
	}
	for _, q := range m.queues {
		q.end = max(ends[q.partition], q.next) // a broker that has just lost the leadership may report an older offset
	}
	m.stale = false
	return nil
}
