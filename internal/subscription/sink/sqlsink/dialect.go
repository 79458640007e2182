package sqlsink

import (
	"context"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Dialect is the database-specific part of a Sink. It shares the Sink's Plan, and is safe for concurrent use. Table
// names have the form of Plan.Table. Unless stated otherwise, methods are called in a transaction.
type Dialect[S Session] interface {
	Database[S]
	Schema[S]
	// Check validates the plan against t, and the missing columns against the database. It must not commit.
	Check(ctx context.Context, s S, t *Table, missing []Definition) error
	// Writer returns the writer for a batch.
	Writer(ctx context.Context, s S, r *Rows) (Writer, error)
	// Call runs the custom statements of a batch. It first excludes the subscription's other lanes until the
	// transaction ends, so that the statements see the effects of all earlier batches.
	Call(ctx context.Context, s S, w *Work) error
	// Diagnose completes the failure of a batch, for example with the column. The transaction has been rolled back.
	Diagnose(ctx context.Context, s S, w *Work, f *subscription.Failure)
	// BlockLive keeps the live subscription from writing, until s commits or is released. It returns false if another
	// node is performing the switch. No transaction is open, and it begins one unless the database is embedded.
	BlockLive(ctx context.Context, s S, r *subscription.Replacement) (blocked bool, err error)
	// BeforeMerge is called before a rebuild changes the rows of a live table.
	BeforeMerge(ctx context.Context, s S, m *Merge) error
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

// Session is a Conn that also runs the portable SQL that this package generates.
type Session interface {
	Conn
	// Begin begins a transaction, and BeginSnapshot one in which all queries see the same rows.
	Begin(ctx context.Context) error
	BeginSnapshot(ctx context.Context) error
	// Exec runs or queues statements in a transaction.
	Exec(ctx context.Context, statements ...string) error
	// Select sends the queued statements, and returns the rows of a query as text. NULL becomes "".
	Select(ctx context.Context, query string) ([][]string, error)
	// RollbackToSavepoint discards the queued statements, and undoes those that were sent after Savepoint.
	RollbackToSavepoint(ctx context.Context) error
}

// Checkpoints accesses the table gesta_cursors, which has one row per lane.
type Checkpoints[C Conn] interface {
	// LoadCheckpoint creates the internal tables and the lane's row if they are missing, begins a transaction and locks
	// the row. It waits for another transaction's lock.
	LoadCheckpoint(ctx context.Context, c C, lane subscription.Lane) (*Checkpoint, error)
	// LockCheckpoint begins a transaction and locks the lane's row for a batch. It may return
	// subscription.ErrCheckpointConflict if there is no row. It calls concurrently exactly once, either before it takes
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

// Schema reads and changes the definitions of tables.
type Schema[S Session] interface {
	// Quote returns a table's name as SQL.
	Quote(table string) string
	// Describe reads a table from the catalog, whether or not it exists.
	Describe(ctx context.Context, s S, table string) (*Table, error)
	// DescribeStatements returns what Call needs to know about the custom statements, as a Table without fields.
	DescribeStatements(ctx context.Context, s S) (*Table, error)
	// CheckTable rejects an existing table that cannot be written exactly once. No transaction need be open.
	CheckTable(ctx context.Context, s S, t *Table) error
	// RelationQuery returns a query that has one row if the table exists. Its columns are the fields of relation.
	RelationQuery(table string) string
	// Define returns the type and comment for a missing column, or for an existing one that must be converted. The
	// type is "" if it is not known yet, or need not change.
	Define(n *Need) (typ, comment string)
	// SameType reports whether a column has the type that the subscription declares for it.
	SameType(declared string, f *Field) bool
	// ChangeTable creates t with the given columns or, if it exists, adds or converts them.
	ChangeTable(ctx context.Context, s S, t *Table, columns []Definition) error
	// CopyTable creates an empty shadow table that gains new columns in the same way as the live table. For custom
	// statements, it must have the live table's keys and defaults.
	CopyTable(ctx context.Context, s S, live string, shadow *Table) error
}

// Writer applies one batch to one table. Keys are in the canonical text that EncodeKey produces.
type Writer interface {
	// EncodeKey encodes a value of a column, so that values that are equal in the database have equal text.
	EncodeKey(f *Field, value filter.Result) (string, error)
	// Find returns the keys of the rows that have one of the given keys, as Syntax.ShowKey selects them.
	Find(ctx context.Context, keys [][]string) ([][]string, error)
	// Versions returns the versions of the existing and deleted rows among the distinct keys, by MapKey. It excludes
	// other writers of the table until the transaction ends.
	Versions(ctx context.Context, keys [][]string) (map[string]*Version, error)
	// DeleteMatching deletes all rows whose values in the given columns equal one of the keys.
	DeleteMatching(ctx context.Context, columns []*Field, keys [][]string) error
	// DeleteSiblings deletes the rows of each parent, except those that it keeps. Each keeps at least one.
	DeleteSiblings(ctx context.Context, parents []Parent) error
	// Apply writes the changes. With a version column, it also maintains gesta_deleted.
	Apply(ctx context.Context, changes []*Change) error
}
