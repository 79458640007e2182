package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
)

// mirrorSink keeps copies of captured tables in a file.
type mirrorSink struct {
	*mirror.Sink[*session]
	dialect *dialect
}

// Peek is like TxSink.Peek.
func (s *mirrorSink) Peek(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	return s.dialect.peek(ctx, lane)
}

// Commit is like TxSink.Commit.
func (s *mirrorSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	return s.Sink.Commit(erasingIfRemoves(ctx, events), lane, known, next, events)
}

// mirrorDialect implements mirror.Dialect.
type mirrorDialect struct{ *dialect }

const recordsDDL = "create table if not exists gesta_tables (name text not null primary key, record text not null) strict"

// CheckMirror creates the internal tables in a transaction that is never committed.
func (mirrorDialect) CheckMirror(ctx context.Context, s *session) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	return s.exec(ctx, recordsDDL)
}

// CreateRecords creates gesta_tables if it is missing.
func (d mirrorDialect) CreateRecords(ctx context.Context, s *session) error {
	if err := d.CheckMirror(ctx, s); err != nil {
		return err
	}
	return s.Commit(ctx)
}

// ReadRecords returns the named record, or all records.
func (mirrorDialect) ReadRecords(ctx context.Context, s *session, name string) (records [][]byte, err error) {
	if s.reader != nil {
		if found, err := queryStrings(ctx, s, "select 1 from sqlite_schema where name = 'gesta_tables'"); len(found) == 0 {
			return nil, err
		}
	}
	query := "select record from gesta_tables where name = ?"
	if name == "" {
		query = "select record from gesta_tables where name <> ?"
	}
	found, err := queryStrings(ctx, s, query, name)
	for _, row := range found {
		records = append(records, []byte(row[0]))
	}
	return records, err
}

// SaveRecord inserts, replaces or deletes a record.
func (mirrorDialect) SaveRecord(ctx context.Context, s *session, name string, record []byte) (err error) {
	if record == nil {
		_, err = s.tx.ExecContext(ctx, "delete from gesta_tables where name = ?", name)
	} else {
		_, err = s.tx.ExecContext(ctx, "replace into gesta_tables (name, record) values (?, ?)", name, string(record))
	}
	return err
}

// Naming returns SQLite's rules for names.
func (mirrorDialect) Naming(*session) mirror.Naming {
	return mirror.Naming{FoldTables: true, FoldColumns: true}
}

// LockSchema does nothing, because the transaction holds the file's write lock.
func (mirrorDialect) LockSchema(context.Context, *session) error { return nil }

// preparer is a transaction or a read-only database.
type preparer interface {
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
}

// prepare compiles a statement, which the caller must close.
func prepare(ctx context.Context, s *session, statement string) (*sql.Stmt, error) {
	var p preparer = s.tx
	if s.reader != nil {
		p = s.reader
	}
	return p.PrepareContext(ctx, statement)
}

// eachRow runs a query and calls yield for each row, which is valid only during the call.
func eachRow(ctx context.Context, query *sql.Stmt, args []any, yield func([]any) error) error {
	found, err := query.QueryContext(ctx, args...)
	if err != nil {
		return err
	}
	defer found.Close()
	columns, err := found.Columns()
	if err != nil {
		return err
	}
	row, into := make([]any, len(columns)), make([]any, len(columns))
	for i := range row {
		into[i] = &row[i]
	}
	for found.Next() {
		if err := found.Scan(into...); err != nil {
			return err
		}
		if err := yield(row); err != nil {
			return err
		}
	}
	return found.Err()
}

// queryStrings returns the result of a query as strings. NULL becomes the empty string.
func queryStrings(ctx context.Context, s *session, query string, args ...any) (rows [][]string, err error) {
	statement, err := prepare(ctx, s, query)
	if err != nil {
		return nil, err
	}
	defer statement.Close()
	err = eachRow(ctx, statement, args, func(row []any) error {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = string(textOf(cell))
		}
		rows = append(rows, cells)
		return nil
	})
	return rows, err
}
