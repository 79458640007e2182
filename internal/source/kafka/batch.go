package kafka

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// consumed describes the records that a batch covers.
type consumed struct {
	last  map[int32]*kgo.Record // latest record of each partition
	marks []source.Mark
}

// addControl records a mark if a control record ends a transaction. The key of a control record is a version followed
// by a type: 0 for an abort, and 1 for a commit.
func (p *consumed) addControl(r *kgo.Record) {
	if len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) <= 1 {
		p.marks = append(p.marks, source.Mark{Partition: r.Partition, ProducerID: r.ProducerID, Epoch: r.ProducerEpoch, Committed: r.Key[3] == 1})
	}
}

// batchBuilder is a batch under construction.
type batchBuilder struct {
	*feed
	source.Batch
	consumed
	size    int
	order   *orderTracker          // nil if only the order within each stream matters
	seenIDs map[eventIdentity]bool // events whose IDs were assigned by their producers

	// partition is the partition of the latest record, and at is the position in it.
	partition int32
	at        *partitionPos
}

// batch builds a batch from the fetched records, up to the limits of a commit.
func (f *feed) batch(ctx context.Context) (source.Batch, *consumed, error) {
	g := batchBuilder{feed: f, consumed: consumed{last: map[int32]*kgo.Record{}}}
	if f.connector.backed {
		g.order = &orderTracker{}
	}
	for len(f.fetched) > 0 {
		taken, err := g.take(ctx, f.fetched[0])
		if err != nil {
			return g.Batch, &g.consumed, err
		}
		if !taken {
			break
		}
		f.fetched = f.fetched[1:]
	}
	f.lastEvents = len(g.Events)
	if g.Patch = f.checkpointPatch(&g.consumed); f.connector.backed {
		g.Marks, g.ForceCheckpoint = g.marks, len(g.marks) > 0
	}
	return g.Batch, &g.consumed, nil
}

// take consumes a record. It returns false if the record must start the next batch.
func (g *batchBuilder) take(ctx context.Context, r *kgo.Record) (bool, error) {
	if g.at == nil || r.Partition != g.partition {
		g.partition, g.at = r.Partition, g.feed.at.Partitions[r.Partition]
	}
	switch {
	case g.at == nil:
		return false, fmt.Errorf("received a record from unassigned partition %d", r.Partition)
	case r.Offset < g.at.Next:
		return true, g.verifyLast(g.at, r)
	case r.Attrs.IsControl():
		g.addControl(r)
	default:
		e, foreign, err := g.event(ctx, r)
		if err != nil && len(g.last) > 0 {
			return false, nil // the earlier records need not wait for the registry
		}
		if err != nil || !g.add(r, e, foreign) {
			return false, err
		}
	}
	g.at.advance(r)
	g.last[r.Partition] = r
	return true, nil
}

// minBatchCapacity is the minimum number of events to preallocate for a batch.
const minBatchCapacity = 16

// add appends the event for a record. It returns false if the event does not fit in this batch.
func (g *batchBuilder) add(r *kgo.Record, e source.Event, foreign bool) bool {
	if len(g.Events) >= g.connector.maxEvents {
		return false
	}
	if !foreign {
		g.feed.at.Skipped++
		return true
	}
	size, again, duplicate := sizeOf(&e), g.order.reappears(e.Key), g.isDuplicate(r, &e)
	if len(g.Events) > 0 && (again || duplicate || g.size+size > g.connector.maxBytes) {
		return false
	}
	if g.Events == nil { // most batches are about as large as the previous one
		g.Events = make([]source.Event, 0, min(len(g.fetched), g.connector.maxEvents, 2*g.lastEvents+minBatchCapacity))
	}
	g.Events, g.size = append(g.Events, e), g.size+size
	if g.connector.registry == nil && needsRegistry(r) {
		g.feed.at.Undecoded++
	}
	if e.Type != typeRecord && r.Value != nil && kafka.IsStructured(r) {
		g.connector.unwrapped.Store(true)
	}
	return true
}

// eventIdentity identifies an event by its producer-assigned ID.
type eventIdentity struct{ key, source, id string }

// isDuplicate reports whether the batch already has an event with the same ID, which a commit does not allow. Producers
// that retry can write such records.
func (g *batchBuilder) isDuplicate(r *kgo.Record, e *source.Event) bool {
	if !kafka.IsEvent(r) {
		return false
	}
	one := eventIdentity{e.Key, e.Source, e.ID}
	if g.seenIDs[one] {
		return true
	}
	if g.seenIDs == nil {
		g.seenIDs = map[eventIdentity]bool{}
	}
	g.seenIDs[one] = true
	return false
}

// orderTracker preserves the order of records across streams. A commit groups events by stream, so a stream that
// reappears after another one must start a new commit.
type orderTracker struct {
	current string
	seen    map[string]bool
}

func (t *orderTracker) reappears(key string) bool {
	switch {
	case t == nil, t.seen != nil && key == t.current:
		return false
	case t.seen[key]:
		return true
	case t.seen == nil:
		t.seen = map[string]bool{}
	}
	t.current, t.seen[key] = key, true
	return false
}

// verifyLast checks that the last record read earlier is still the record at that offset.
func (f *feed) verifyLast(at *partitionPos, r *kgo.Record) error {
	if r.Offset != at.Last || checksum(r) == at.Checksum {
		return nil
	}
	f.connector.detectedGaps[r.Partition] = missingRange{From: at.Last, To: at.Next, Reason: reasonLost}
	return fmt.Errorf("partition %d has diverged: the record at offset %d differs from the one read earlier", r.Partition, r.Offset)
}

// checkpointPatch returns the checkpoint update for the consumed records.
func (f *feed) checkpointPatch(covered *consumed) json.RawMessage {
	parts := make(map[int32]*partitionPos, len(covered.last))
	for n, r := range covered.last {
		parts[n] = f.at.Partitions[n]
		parts[n].Checksum = checksum(r)
	}
	text, _ := json.Marshal(struct { // cannot fail: it contains only numbers
		Parts     map[int32]*partitionPos `json:"parts"`
		LeftOut   uint64                  `json:"left_out,omitempty"`
		Undecoded uint64                  `json:"undecoded,omitempty"`
	}{parts, f.at.Skipped, f.at.Undecoded})
	return text
}

// eventBytes is the size of an event in a commit, excluding its payload, key and metadata.
const eventBytes = 128

func sizeOf(e *source.Event) int {
	n := eventBytes + len(e.Data) + len(e.Key) + len(e.ID)
	for name, value := range e.Metadata {
		n += len(name) + len(value)
	}
	for _, p := range e.ExtraMetadata {
		n += len(p.Name) + len(p.Value)
	}
	return n
}
