package kafkatest

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// transaction is the coordinator's state for a transactional ID.
type transaction struct {
	producer       int64
	epoch          int16
	state          transactionState
	commit         bool // the decided outcome
	legacyProtocol bool // started with the old protocol
	began          time.Time
	partitions     []kafka.Partition // partitions that have no end marker yet
	markerLost     bool              // a partition will never get its end marker
}

type transactionState uint8

const (
	empty transactionState = iota
	ongoing
	ending // markers are still being written
	ended
)

func (b *Brokers) transactionOf(h Owner) (*transaction, error) {
	switch t := b.ids[h.ID]; {
	case t == nil || t.producer != h.Producer:
		return nil, kerr.InvalidProducerIDMapping
	case t.epoch != h.Epoch:
		return nil, kerr.ProducerFenced
	default:
		return t, nil
	}
}

// Acquire assigns an ID to a new owner. It fails while a transaction is open or completing, and aborts an open one.
func (b *Brokers) Acquire(id string) (Owner, error) {
	t := b.ids[id]
	if t == nil {
		b.producers++
		t = &transaction{producer: b.producers, epoch: -1}
		b.ids[id] = t
	}
	switch t.state {
	case ongoing:
		b.Expire(id)
		return Owner{}, kerr.ConcurrentTransactions
	case ending:
		return Owner{}, kerr.ConcurrentTransactions
	}
	t.epoch++
	t.state = empty
	return Owner{ID: id, Producer: t.producer, Epoch: t.epoch}, nil
}

// Expire aborts an open transaction, which fences its owner.
func (b *Brokers) Expire(id string) {
	t := b.ids[id]
	t.epoch++
	t.state, t.commit = ending, false
}

// State returns the coordinator's name for the state of an ID's latest transaction.
func (b *Brokers) State(id string) string {
	t := b.ids[id]
	switch {
	case t == nil:
		return ""
	case t.state == empty:
		return "Empty"
	case t.state == ongoing:
		return "Ongoing"
	}
	state := map[transactionState]string{ending: "Prepare", ended: "Complete"}[t.state]
	if t.commit {
		return state + "Commit"
	}
	return state + "Abort"
}

// DropMarker makes the coordinator omit a marker. A coordinator that is starting up mistakes leaderless partitions for
// deleted ones.
func (b *Brokers) DropMarker(m Marker) {
	b.ids[m.ID].markerLost = true
	b.done(m)
}

// HasLostMarker reports whether a transaction's outcome is known only to its coordinator. That remains so until a
// producer acquires the ID and ends another transaction with the same outcome.
func (b *Brokers) HasLostMarker() bool {
	for _, t := range b.ids {
		if t.markerLost {
			return true
		}
	}
	return false
}

func (b *Brokers) done(m Marker) {
	t := b.ids[m.ID]
	t.partitions = slices.DeleteFunc(t.partitions, func(p kafka.Partition) bool { return p == m.Partition })
	if len(t.partitions) == 0 {
		t.state = ended
	}
}

// Commit commits a transaction. The markers are written later. A repeated request gets the same response. Since Kafka
// 4.0, the holder continues with the returned epoch.
func (b *Brokers) Commit(h Owner) (Owner, error) { return b.end(h, true) }

// Abort is like Commit, but discards the transaction's records.
func (b *Brokers) Abort(h Owner) (Owner, error) { return b.end(h, false) }

func (b *Brokers) end(h Owner, commit bool) (Owner, error) {
	t := b.ids[h.ID]
	if t == nil || t.producer != h.Producer {
		return h, kerr.InvalidProducerIDMapping
	}
	again := !h.LegacyProtocol && h.Epoch+1 == t.epoch && t.state >= ending
	if h.Epoch != t.epoch && !again {
		return h, kerr.ProducerFenced
	}
	switch {
	case t.state == ongoing:
	case t.state == ending && t.commit == commit:
		return h, kerr.ConcurrentTransactions
	case t.state == ended && t.commit == commit && (h.LegacyProtocol || again):
		h.Epoch = t.epoch
		return h, nil
	case t.state == ending || again || h.LegacyProtocol || commit:
		return h, kerr.InvalidTxnState
	}
	if !h.LegacyProtocol {
		t.epoch++
	}
	t.state, t.commit, t.markerLost = ending, commit, false
	h.Epoch = t.epoch
	return h, nil
}

// PendingMarkers returns the markers that coordinators have yet to write.
func (b *Brokers) PendingMarkers() (missing []Marker) {
	for _, id := range slices.Sorted(maps.Keys(b.ids)) {
		t := b.ids[id]
		if t.state != ending {
			continue
		}
		for _, p := range t.partitions {
			missing = append(missing, Marker{id, p})
		}
		if len(t.partitions) == 0 {
			t.state = ended
		}
	}
	return missing
}

// Marker identifies the end marker of an ID's transaction in one partition.
type Marker struct {
	ID        string
	Partition kafka.Partition
}

// WriteMarker writes a marker.
func (b *Brokers) WriteMarker(m Marker) {
	t := b.ids[m.ID]
	b.partitions[m.Partition].end(t.producer, t.epoch, t.commit, b.now())
	b.done(m)
}

// Settle writes all pending markers.
func (b *Brokers) Settle() {
	for _, m := range b.PendingMarkers() {
		b.WriteMarker(m)
	}
}
