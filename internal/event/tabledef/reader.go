package tabledef

import "context"

// Value is a column value in the JSON format of row events. SQL NULL is nil, and the JSON document null is "null".
type Value []byte

// Row holds one value for each column of a Table.
type Row []Value

// RowReader reads the current rows of tables from a source or a mirror, in order to compare them. It takes no locks
// that block writes, and is not safe for concurrent use. Each call sees everything that was committed before it, and
// the reader remains usable after an error.
type RowReader interface {
	// Scan calls yield for every row of a table, in any order and with bounded memory. The row is valid only during the
	// call.
	Scan(ctx context.Context, t *Table, yield func(Row) error) error
	// Lookup is like Scan, but reads only the rows with the given keys. Each key has one value for each name in t.Key.
	// It may also yield other rows, such as those whose key is equal under a collation, but yields each row only once.
	Lookup(ctx context.Context, t *Table, keys [][]Value, yield func(Row) error) error
	// Close releases the reader's connections.
	Close()
}

// SourceReader is the RowReader of a source. It reads the rows as a snapshot would.
type SourceReader interface {
	RowReader
	// Tables returns the current definitions of the captured tables from the database's catalog. Version, LastID and
	// the column IDs are zero.
	Tables(ctx context.Context) ([]*Table, error)
}

// MismatchError is returned by the RowReader of a mirror if the target lacks the table or one of its columns.
type MismatchError struct {
	// Reason names what is missing, as in "column price is missing in the target".
	Reason string
}

func (e *MismatchError) Error() string { return e.Reason }
