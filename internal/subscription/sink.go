package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
)

// Event is an event that is being delivered.
type Event struct {
	// Recorded is the encoded gesta.v1.RecordedEvent, as stored in the log. View provides access to its fields.
	Recorded []byte
	View     eventwire.View
	// Subscription is the permanent ID of the delivering subscription.
	Subscription string
	// Cluster is the bootstrap ID of the cluster that recorded the event.
	Cluster string
	// State is the entity's state after the event, if the subscription requests it. It is nil after a deletion.
	State *event.State
	// Restart is the time of the last restart, or of the last history change that precedes the event in the log, in Unix
	// milliseconds. A sink can discard stale deliveries by tracking the highest pair of restart and revision.
	Restart int64
	// Epoch is like Restart, but includes the history changes that follow the event.
	Epoch int64
	// Rewound is like Restart, but a history change does not affect it. It is set only for commands to entities, which
	// are executed again after a restart, but not after a restore.
	Rewound int64
	// Repeated is set if the event was already delivered before a rewind.
	Repeated bool
	// Late is set if the event was parked individually, so that later events of its stream may have preceded it.
	Late bool
	// Failures is how often the event has already failed on its own.
	Failures int
	// Table is the definition in force for a row event of a captured table, or nil. It is set only for SQL sinks. In an
	// event of type tabledef.EventType, which only a mirror receives, it is the new definition.
	Table *tabledef.Table
	// Commit identifies the commit that contains the event. It is set only for SQL sinks and webhooks, and is equal for
	// two events exactly if they were committed together. A definition has a value of its own. If the events come from a
	// node whose version does not report commits, consecutive commits can have the same value.
	Commit uint64
	// EndsCommit is set only for webhooks. It marks the lane's last event of a commit in strict order, and otherwise
	// each stream's last event of a commit.
	EndsCommit bool

	stored     []byte    // the event as stored, if it may have been migrated
	migrateErr error     // set if the event could not be migrated
	readAt     time.Time // when the event was read from the log
	removal    uint64    // the log's last removal before the event was read; see lastRemoval
	joined     bool      // the event belongs to the same unit as the preceding one
	initial    bool      // the event is a definition that a mirror receives before the events after its checkpoint
}

// Sink is an at-least-once destination. It does not store the checkpoint, so it may receive an event more than once.
type Sink interface {
	// Deliver sends events, preserving the order within each stream. A nil result means that the destination has all of
	// them. After an error, it may have some or none. An error other than a *Failure is treated as FaultUnclear.
	Deliver(ctx context.Context, events []Event) error
	// Close releases connections. It is called once, when no call is in flight.
	Close()
}

// Lane identifies the checkpoint that a worker advances.
type Lane struct {
	// Subscription is the ID under which the checkpoint is stored. It is generated when the subscription is created and
	// is never reused.
	Subscription string
	Shard        uint32
	Number       int // 0 if the subscription has a single lane
	// Name is the subscription's name when the lane started. It does not identify the checkpoint.
	Name string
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
	// It returns ErrMoved if the counter differs from known's, if the row is paused and there are events, or if the
	// table has been dropped or replaced and known.Lost is not set. It returns ErrUnknown if the transaction may have
	// committed, in which case Load reveals the outcome. After any error but ErrUnknown, nothing was written.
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
	// Postponed returns the schema changes of a lane that have failed and will be retried, ordered by table. It does not
	// block, and may be called concurrently with the other methods.
	Postponed(lane Lane) []PostponedChange
}

// Fault classifies a failure by its cause.
type Fault uint8

// The fault classes. A sink must derive them from error codes, never from message text.
const (
	// FaultUnclear means that either the event or the sink is the cause. Another stream's result decides.
	FaultUnclear Fault = iota
	// FaultEvent means that the sink rejected this event but would accept others.
	FaultEvent
	// FaultSink means that the sink currently accepts no events. Nothing is parked.
	FaultSink
	// FaultSize means that a smaller batch may succeed. For a single event, it is equivalent to FaultEvent.
	FaultSize
	// FaultTransient means that a retry should succeed, as after a deadlock or a lost prepared statement. It does not
	// count as an attempt.
	FaultTransient
	// FaultPark means that the sink has examined the event and retrying cannot help. The stream is parked immediately.
	FaultPark
	// FaultStop means that an operator must act as the message describes. The subscription stops until it is resumed.
	FaultStop
)

// Failure describes why a sink did not accept events. Its field names are part of the peer protocol.
type Failure struct {
	Fault Fault
	// Code is the sink's error code, such as an HTTP status or a SQLSTATE. Code, Table and Column are safe to store.
	Code, Table, Column string
	// Message is the sink's own error message. It may quote user data, so it is shown while the worker runs but is never
	// stored.
	Message string `json:"Words"` // peers know it by this name
	// Lost means that the connection to the sink or consumer was lost and nothing else is known. The first such failure
	// is retried immediately. With FaultTransient, all of them are.
	Lost bool
	// Partial qualifies FaultSink: the outage may affect only some streams, so the others are still tried.
	Partial bool `json:",omitempty"`
	// Reason, if set, is stored instead of the code.
	Reason string
	// RetryAfter is the delay that the sink requested, or 0. With FaultEvent, it applies only to the event.
	RetryAfter time.Duration

	// quotes is set if Message may quote events.
	quotes *sensitive.Subject

	panicked error   // the recovered panic that caused the failure, if any
	event    HoldKey // the event of the batch that an operator can skip, if it is known
}
