package mirror

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Dialect is the database-specific part of a Sink. It generates SQL and converts values, and is safe for concurrent
// use. Unless stated otherwise, methods are called in the transaction that LockCheckpoint began. They may queue writes
// until Commit, but must preserve their order, and a read must see all earlier writes.
type Dialect[C sqlsink.Conn] interface {
	sqlsink.Database[C]
	Records[C]
	Schema[C]
	Data[C]
	// CheckMirror verifies that the user may create gesta_cursors and gesta_tables, or that they exist, and that
	// the database has the given types. No transaction is open, and the call leaves nothing behind.
	CheckMirror(ctx context.Context, c C, types ...string) error
	// ConnectReader returns a connection on which Naming, ReadRecords, Describe and Read work without LockCheckpoint,
	// and without blocking writers.
	ConnectReader(ctx context.Context) (C, error)
}

// Records accesses the table gesta_tables (name, record), which has one row per mirrored table. The name is the primary
// key. It has at most 255 characters and is compared exactly. The record is JSON text of any length.
type Records[C sqlsink.Conn] interface {
	// CreateRecords creates gesta_tables if it is missing. No transaction is open before or after the call.
	CreateRecords(ctx context.Context, c C) error
	// ReadRecords returns the record with the given name, if any, or all records if name is empty. On a connection
	// from ConnectReader, a missing gesta_tables has no records.
	ReadRecords(ctx context.Context, c C, name string) ([][]byte, error)
	// SaveRecord inserts or replaces a record, or deletes it if record is nil.
	SaveRecord(ctx context.Context, c C, name string, record []byte) error
}

// Schema reads and changes the definitions of tables.
//
// DDL need not be transactional. The engine saves its intent in a record before each step, and compares that with the
// catalog after a crash. A dialect must only ensure that each step is atomic, and that no step becomes durable before
// the writes that precede it.
type Schema[C sqlsink.Conn] interface {
	// Naming returns the database's rules for names.
	Naming(c C) Naming
	// LockSchema excludes other callers of LockSchema for the same database until c is committed or released, even if
	// DDL ends the transaction earlier.
	LockSchema(ctx context.Context, c C) error
	// Describe reads a table from the catalog. It returns nil if there is no such table.
	Describe(ctx context.Context, c C, name Name) (*Table, error)
	// Identify returns the current Table.ID for each name, or the zero value.
	Identify(ctx context.Context, c C, names []Name) ([]sqlsink.TableID, error)
	// Pin keeps tables from being altered until the transaction ends. For each, it returns a version that changes with
	// the result of Describe. It returns ErrCheckpointConflict if one is missing. It runs for every batch.
	Pin(ctx context.Context, c C, names []Name) (versions []string, err error)
	// ColumnTypes returns the SQL type for each column of a definition, and creates the user-defined types among them.
	// The engine commits before it uses them. It retypes a column whenever the result for that column changes.
	ColumnTypes(ctx context.Context, c C, def *tabledef.Table) ([]string, error)
	// CreateTable creates a table from t's Name, Key, and the Name, Type and NotNull of its columns.
	CreateTable(ctx context.Context, c C, t *Table) error
	// Alter applies one step to t, which is a current result of Describe. It must not change the table's ID.
	Alter(ctx context.Context, c C, t *Table, step Step) error
}

// Data reads and writes rows. A value that the database cannot store exactly is reported as a *ValueError.
type Data[C sqlsink.Conn] interface {
	// SuspendTriggers keeps foreign keys and triggers from acting on the transaction's writes to the given tables. If
	// a table needs that and it is not possible, the error states the remedy. It precedes the first write.
	SuspendTriggers(ctx context.Context, c C, tables []*Table) error
	// Clear deletes all rows of a table, without ending the transaction.
	Clear(ctx context.Context, c C, t *Table) error
	// Insert inserts rows. It overrides identity columns.
	Insert(ctx context.Context, c C, r *Rows) error
	// Upsert inserts rows, or sets the given columns of the rows with the same keys. It is used only if the key is the
	// table's primary key, and the table has no other unique index and no identity column outside the key.
	Upsert(ctx context.Context, c C, r *Rows) error
	// Update is like Upsert, but skips the rows that do not exist. If r has no key, it has one value, which all rows
	// receive. That form is a step of a migration, and may commit like Alter.
	Update(ctx context.Context, c C, r *Rows) error
	// Delete deletes the rows with the given keys, if they exist. r has only key columns.
	Delete(ctx context.Context, c C, r *Rows) error
	// DeleteOne deletes, for each given row, one row that has exactly its values in the given columns, if there is one.
	// NULL matches NULL, and collations do not apply. It is used for tables without a key.
	DeleteOne(ctx context.Context, c C, r *Rows) error
	// Read calls yield for the rows that q selects, with bounded memory. index is the position of the row's key in
	// q.Keys.Values, or 0 without keys. The row is valid only during the call.
	Read(ctx context.Context, c C, q *Query, yield func(index int, row tabledef.Row) error) error
}

// Op is a kind of schema change.
type Op uint8

// The schema changes. Each comment names the fields of Step that apply.
const (
	// AddColumn appends the nullable Column of the given Type, without a default.
	AddColumn Op = iota + 1
	// RenameColumn renames Column to To, which is not in use.
	RenameColumn
	// RetypeColumn converts Column to Type, keeping its nullability. If the values cannot be converted, it returns
	// ErrConversion, changes nothing and leaves the transaction usable.
	RetypeColumn
	// ResetColumn sets Column to NULL in all rows and changes it to Type. The column is nullable, or the table is
	// empty. This step need not be atomic.
	ResetColumn
	// SetNotNull and DropNotNull change the nullability of Column.
	SetNotNull
	DropNotNull
	// DropColumn drops Column, which is not part of the primary key.
	DropColumn
	// DropKey drops the primary key.
	DropKey
	// AddKey adds a primary key on Names, which are NOT NULL columns.
	AddKey
	// AddLabels appends the labels in Names to the enum type of Column. It is used only if Column.Labels is set.
	AddLabels
	// DropTable drops the table.
	DropTable
	// RenameTable changes the table's name to Name.
	RenameTable
)

// Step is one schema change.
type Step struct {
	Op               Op
	Column, To, Type string
	Names            []string
	Name             Name
	// Exact makes RetypeColumn also return ErrConversion if it might round a value.
	Exact bool
}

// ErrConversion reports that the database cannot convert a column's values to another type.
var ErrConversion = errors.New("the column's values cannot be converted")

// ValueError reports a value that the database cannot store. The engine adds the table, the column and the row's key.
type ValueError struct {
	// Row and Column are indexes into Rows.Values and Rows.Columns.
	Row, Column int
	// Reason states the problem and, if there is a specific one, the remedy.
	Reason string
}

func (e *ValueError) Error() string { return e.Reason }
