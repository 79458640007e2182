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
	producer int64
	epoch    int16
	state    transactionState
	commit   bool // the decided outcome
	old      bool // started with the old protocol
	began    time.Time
	parts    []kafka.Partition // partitions that have no end marker yet
	forgot   bool              // a partition will never get its end marker
}

type transactionState uint8

const (
	empty transactionState = iota
	ongoing
	ending // markers are still being written
	ended
)

func (b *Brokers) held(h Holder) (*transaction, error) {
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
func (b *Brokers) Acquire(id string) (Holder, error) {
	t := b.ids[id]
	if t == nil {
		b.producers++
		t = &transaction{producer: b.producers, epoch: -1}
		b.ids[id] = t
	}
	switch t.state {
	case ongoing:
		b.Expire(id)
		return Holder{}, kerr.ConcurrentTransactions
	case ending:
		return Holder{}, kerr.ConcurrentTransactions
	}
	t.epoch++
	t.state = empty
	return Holder{ID: id, Producer: t.producer, Epoch: t.epoch}, nil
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

// Forget makes the coordinator omit a marker. A coordinator that is starting up mistakes leaderless partitions for
// deleted ones.
func (b *Brokers) Forget(m Mark) {
	b.ids[m.ID].forgot = true
	b.done(m)
}

// Forgot reports whether a transaction's outcome is known only to its coordinator. That remains so until a producer
// acquires the ID and ends another transaction with the same outcome.
func (b *Brokers) Forgot() bool {
	for _, t := range b.ids {
		if t.forgot {
			return true
		}
	}
	return false
}

func (b *Brokers) done(m Mark) {
	t := b.ids[m.ID]
	t.parts = slices.DeleteFunc(t.parts, func(p kafka.Partition) bool { return p == m.In })
	if len(t.parts) == 0 {
		t.state = ended
	}
}

// Commit commits a transaction. The markers are written later. A repeated request gets the same response. Since Kafka
// 4.0, the holder continues with the returned epoch.
func (b *Brokers) Commit(h Holder) (Holder, error) { return b.end(h, true) }

// Abort is like Commit, but discards the transaction's records.
func (b *Brokers) Abort(h Holder) (Holder, error) { return b.end(h, false) }

func (b *Brokers) end(h Holder, commit bool) (Holder, error) {
	t := b.ids[h.ID]
	if t == nil || t.producer != h.Producer {
		return h, kerr.InvalidProducerIDMapping
	}
	again := !h.Old && h.Epoch+1 == t.epoch && t.state >= ending
	if h.Epoch != t.epoch && !again {
		return h, kerr.ProducerFenced
	}
	switch {
	case t.state == ongoing:
	case t.state == ending && t.commit == commit:
		return h, kerr.ConcurrentTransactions
	case t.state == ended && t.commit == commit && (h.Old || again):
		h.Epoch = t.epoch
		return h, nil
	case t.state == ending || again || h.Old || commit:
		return h, kerr.InvalidTxnState
	}
	if !h.Old {
		t.epoch++
	}
	t.state, t.commit, t.forgot = ending, commit, false
	h.Epoch = t.epoch
	return h, nil
}

// Marks returns the markers that coordinators have yet to write.
func (b *Brokers) Marks() (missing []Mark) {
	for _, id := range slices.Sorted(maps.Keys(b.ids)) {
		t := b.ids[id]
		if t.state != ending {
			continue
		}
		for _, p := range t.parts {
			missing = append(missing, Mark{id, p})
		}
		if len(t.parts) == 0 {
			t.state = ended
		}
	}
	return missing
}

// Mark identifies the end marker of an ID's transaction in one partition.
type Mark struct {
	ID string
	In kafka.Partition
}

// Mark writes a marker.
func (b *Brokers) Mark(m Mark) {
	t := b.ids[m.ID]
	b.partitions[m.In].end(t.producer, t.epoch, t.commit, b.now())
	b.done(m)
}

// Settle writes all pending markers.
func (b *Brokers) Settle() {
	for _, m := range b.Marks() {
		b.Mark(m)
	}
}
