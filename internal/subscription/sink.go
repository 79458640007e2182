package subscription

import (
	"context"
	"iter"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// MaxConnAge limits how long a sink reuses a connection. Its address may lead to another server by then, while the
// former one still accepts writes. With an idle lane's periodic Verify, a sink follows such a change within a minute.
const MaxConnAge = 30 * time.Second

// Sink is an at-least-once destination. It does not store the checkpoint, so it may receive an event more than once.
type Sink interface {
	// Deliver sends events, preserving the order within each stream. A nil result means that the destination has all of
	// them. After an error, it may have some or none. An error other than a *Failure is treated as FaultUnknown.
	Deliver(ctx context.Context, events []Event) error
	// Close releases connections. It is called once, when no call is in flight.
	Close()
}

// Row is a lane's checkpoint as stored in a TxSink.
type Row struct {
	// Counter is incremented by every transaction that writes the row.
	Counter uint64
	// Cursor is the encoded checkpoint. It is empty in a new row.
	Cursor []byte
	// Paused is set by an operator to prevent new batches.
	Paused bool
	// Lost is set if Load failed with FaultStop. Passing such a row to Commit expresses an operator's decision to
	// continue with the table in its current state.
	Lost bool
}

// TxSink is a transactional sink. It stores the checkpoint in the same transaction as the data, which makes delivery
// exactly-once.
type TxSink interface {
	// Load returns the lane's row, after waiting for any transaction that has locked it, including one of a previous
	// leader. It creates the row and the tables if they are missing and may be created. If the row's table has been
	// dropped or replaced, Load returns a *Failure with FaultStop.
	Load(ctx context.Context, lane Lane) (Row, error)
	// Commit locks the row, writes the events (there may be none) and the next checkpoint, and increments the counter,
	// all in one transaction.
	//
	// It returns ErrCheckpointConflict if the row differs from known, if the row is paused and there are events,
	// or if the table has been dropped or replaced and known.Lost is not set. It returns ErrOutcomeUnknown if the
	// transaction may have committed, in which case Load reveals the outcome. After any error but ErrOutcomeUnknown,
	// nothing was written.
	Commit(ctx context.Context, lane Lane, known Row, next []byte, events []Event) error
	// Pause sets or clears the row's pause flag. It also increments the counter, so that a worker that is unaware of
	// the change detects it.
	Pause(ctx context.Context, lane Lane, paused bool) error
	// Close releases connections. It is called once, when no call is in flight.
	Close()
}

// Mirror is a TxSink that keeps copies of captured tables. Its lane delivers whole source transactions in log order.
// Definitions occur only at the start of a batch, and there is at most one for each table.
type Mirror interface {
	TxSink
	// ReadTables connects to the target in order to compare its tables with the source's. The reader takes the source's
	// current definitions, and returns the values in the source's format.
	ReadTables(ctx context.Context, subscription string) (tabledef.RowReader, error)
	// Postponed returns the schema changes of a lane that have failed and will be retried, ordered by table. It does
	// not block, and may be called concurrently with the other methods.
	Postponed(lane Lane) []PostponedChange
}

// Verifier is a TxSink that can check a checkpoint without writing.
type Verifier interface {
	// Verify returns ErrCheckpointConflict if a Commit without events would.
	Verify(ctx context.Context, lane Lane, known Row) error
}

// PostponedChange is a mirror's schema change that has failed without blocking any rows, such as a new constraint.
type PostponedChange struct {
	Table string
	Cause error
}

// CheckpointLister is a TxSink that can list the checkpoints of all subscriptions that write to its database.
type CheckpointLister interface {
	// ListCheckpoints returns the encoded checkpoints of a shard.
	ListCheckpoints(ctx context.Context, shard uint32) (map[Lane][]byte, error)
}

// RowMatcher is a TxSink that can match the rows of its table with events.
type RowMatcher interface {
	// UnmatchedRows returns a lower bound for the number of rows whose key is not that of any of the events. It reads a
	// snapshot of the table before it starts the iteration, and stops iterating once all rows are matched.
	UnmatchedRows(ctx context.Context, events iter.Seq2[[]Event, error]) (int, error)
}

// KeyMerger is a TxSink whose table can make the keys of different streams equal.
type KeyMerger interface {
	// MergedKeys describes why that may have happened with the keys so far, or returns "". It quotes no key, does not
	// block, and may be called concurrently with the other methods.
	MergedKeys() string
}

// OpenedSink holds an opened sink. Exactly one of its fields is set.
type OpenedSink struct {
	Sink   Sink
	TxSink TxSink
}

// Close closes whichever sink is set.
func (r OpenedSink) Close() {
	if r.Sink != nil {
		r.Sink.Close()
	}
	if r.TxSink != nil {
		r.TxSink.Close()
	}
}

// Factory opens the sink of a subscription. It must not wait for an external system. An error means that the definition
// is invalid or that a secret is missing.
type Factory func(s *resource.Subscription) (OpenedSink, error)
