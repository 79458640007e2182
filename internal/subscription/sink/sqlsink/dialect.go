package sqlsink

import (
	"context"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Dialect is the database-specific part of a Sink. It is safe for concurrent use. C is its connection type.
type Dialect[C Conn] interface {
	Database[C]
	Target[C]
	Rebuilds[C]
}

// Database provides connections and checkpoints.
type Database[C Conn] interface {
	// Connect returns a connection with no open transaction.
	Connect(ctx context.Context) (C, error)
	// Failure classifies an error from any other method. It returns classified errors, including nil, unchanged.
	Failure(err error) error
	// Close releases the dialect's reference to its connection pool.
	Close()

	Checkpoints[C]
}

// Conn is a connection that runs one transaction at a time. To save round trips, it may queue writes until Commit.
type Conn interface {
	// Commit sends the queued statements and commits. It returns subscription.ErrOutcomeUnknown if the outcome is
	// unknown.
	Commit(ctx context.Context) error
	// Rollback discards the queued statements and rolls back any open transaction.
	Rollback()
	// Release rolls back any open transaction and returns the connection to its pool.
	Release()
}

// Checkpoints accesses the table gesta_cursors, which has one row per lane.
type Checkpoints[C Conn] interface {
	// LoadCheckpoint creates the internal tables and the lane's row if they are missing, begins a transaction and locks
	// the row. It waits for another transaction's lock.
	LoadCheckpoint(ctx context.Context, c C, lane subscription.Lane) (*Checkpoint, error)
	// LockCheckpoint begins a transaction and locks the lane's row for a batch. It may return
	// subscription.ErrCheckpointConflict if there is no row. It calls meanwhile exactly once, either before it takes
	// the lock or while it waits for the server.
	LockCheckpoint(ctx context.Context, c C, lane subscription.Lane, concurrently func()) (*Checkpoint, error)
	// SaveCheckpoint stores the next cursor in the locked row, increments its counter, and records the target table.
	SaveCheckpoint(ctx context.Context, c C, lane subscription.Lane, locked *Checkpoint, next []byte) error
	// ResetCheckpoint clears the cursor and the table of the locked row, and increments its counter.
	ResetCheckpoint(ctx context.Context, c C, lane subscription.Lane) error
	// ListCheckpoints returns the cursors of all subscriptions for a shard. It takes no row locks.
	ListCheckpoints(ctx context.Context, c C, shard uint32) (map[subscription.Lane][]byte, error)
	// PauseCheckpoint begins a transaction and sets or clears the pause flag, creating the row if it is missing.
	PauseCheckpoint(ctx context.Context, c C, lane subscription.Lane, paused bool) error
}

// Target is the destination of one Plan: a table, or custom statements. Several targets can write through the same
// connection, and thus in the same transaction.
type Target[C Conn] interface {
	// Name returns the table's name as configured, and quoted as in messages.
	Name() (configured, quoted string)
	// EnsureTable creates the table if that is permitted and its types do not depend on events. loaded is the lane's
	// row. No transaction is open before or after the call.
	EnsureTable(ctx context.Context, c C, loaded *Checkpoint) error
	// Prepare creates the table or columns that a batch needs, if permitted, and returns the batch's writer. It is
	// called in the batch's transaction before any write. If it had to roll that transaction back, ended is true.
	Prepare(ctx context.Context, c C, b *Batch) (w Writer, ended bool, err error)
	// PrepareCalls is like Prepare for custom statements.
	PrepareCalls(ctx context.Context, c C) (run Caller, ended bool, err error)
	// Diagnose examines the classified error of a failed batch, for example by rereading the catalog, and returns the
	// error to report.
	Diagnose(ctx context.Context, c C, w *Work, err error) error
	// Check validates the plan against the database without leaving anything behind.
	Check(ctx context.Context, c C) error
	// ReadKeys begins a transaction in which all queries see the same rows. It returns nil if there is no table.
	ReadKeys(ctx context.Context, c C) (KeyReader, error)
	// ClearCache discards cached catalog data.
	ClearCache()
}

// KeyReader reads the keys of a table's rows. It returns them in a form that is comparable only with its other results.
type KeyReader interface {
	// KeyEncoder is the same as in Writer.
	KeyEncoder(columns []string) func(i int, value filter.Result) (string, error)
	// List returns the keys of up to limit rows.
	List(ctx context.Context, limit int) ([][]string, error)
	// Find returns the keys of the rows that have one of the given canonical keys.
	Find(ctx context.Context, keys [][]string) ([][]string, error)
}

// Writer applies one batch to one table. Keys are in the canonical text that KeyEncoder produces.
type Writer interface {
	// KeyEncoder returns a function that encodes a value of the i-th of the given columns, so that values that are
	// equal in the database have equal text.
	KeyEncoder(columns []string) func(i int, value filter.Result) (string, error)
	// Versions returns the versions of the existing and deleted rows among the distinct keys, by MapKey. It excludes
	// other writers of the table until the transaction ends.
	Versions(ctx context.Context, keys [][]string) (map[string]*Version, error)
	// DeleteMatching deletes all rows whose values in the given columns equal one of the keys.
	DeleteMatching(ctx context.Context, columns []string, keys [][]string) error
	// DeleteSiblings deletes the rows of each parent, except those that it keeps. Each keeps at least one.
	DeleteSiblings(ctx context.Context, parents []Parent) error
	// Apply writes the changes. With a version column, it also maintains gesta_deleted.
	Apply(ctx context.Context, changes []*Change) error
}

// Caller runs the custom statements of a batch. It first excludes the subscription's other lanes until the transaction
// ends, so that the statements see the effects of all earlier batches.
type Caller func(ctx context.Context, w *Work) error

// Rebuilds fills a shadow table and copies its rows to the live table.
type Rebuilds[C Conn] interface {
	// Inspect describes the live table for a rebuild. It returns nil if there is no such table.
	Inspect(ctx context.Context, c C) (*Relation, error)
	// TryShadow checks that a shadow table with the given name can be created. It is called after Inspect.
	TryShadow(ctx context.Context, c C, name string) error
	// Syntax returns the lexical rules of custom statements.
	Syntax() Syntax
	// StatementTable returns a table that the custom statements write. name has the form of Plan.Table.
	StatementTable(name string) StatementTable[C]
	// Shadow redirects the target to a shadow table, which is created like the live table. The following methods are
	// called only after it.
	Shadow(name string)
	// Progress reads the checkpoints of the live subscription and the rebuild. If lock is set, they cannot change until
	// the transaction ends. Otherwise, the call does not block the rebuild.
	Progress(ctx context.Context, c C, r *subscription.Replacement, lock bool) (*Progress, error)
	// BlockLive keeps the live subscription from writing, until c commits or is released. It returns false if another
	// node is performing the switch.
	BlockLive(ctx context.Context, c C, r *subscription.Replacement) (blocked bool, err error)
	// Switch makes the live table equal to the shadow table, transfers the checkpoints, pauses those of the rebuild
	// and commits. It returns false if the switch must be attempted again. With custom statements, it copies no rows.
	Switch(ctx context.Context, c C, r *subscription.Replacement) (done bool, err error)
	// DropShadow rolls back any open transaction, and drops the shadow table if it exists.
	DropShadow(ctx context.Context, c C) error
	// Abandon pauses the rebuild's checkpoints and drops the shadow table.
	Abandon(ctx context.Context, c C, subscription string) error
}
