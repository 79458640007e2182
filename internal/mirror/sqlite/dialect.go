package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// mirrorSink keeps copies of captured tables in a file.
type mirrorSink struct {
	*mirror.Sink[*sink.Session]
	dialect *sink.Dialect
}

// Open returns the mirror for a subscription. An error means that the definition is invalid or the directory is
// unusable.
func Open(files *sink.Files, s *resource.Subscription) (subscription.TxSink, error) {
	d, err := files.OpenDialect(s)
	if err != nil {
		return nil, err
	}
	return &mirrorSink{mirror.New[*sink.Session](&s.To.SQLite.Table, dialect{d}), d}, nil
}

// Peek is like sink.TxSink.Peek.
func (s *mirrorSink) Peek(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	return s.dialect.Peek(ctx, lane)
}

// Commit is like sink.TxSink.Commit.
func (s *mirrorSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	return s.Sink.Commit(sink.ErasingIfRemoves(ctx, events), lane, known, next, events)
}

// dialect implements mirror.Dialect.
type dialect struct{ *sink.Dialect }

const recordsDDL = "create table if not exists gesta_tables (name text not null primary key, record text not null) strict"

// CheckMirror creates the internal tables in a transaction that is never committed.
func (dialect) CheckMirror(ctx context.Context, s *sink.Session, _ ...string) error {
	if err := s.Begin(ctx); err != nil {
		return err
	}
	return s.Exec(ctx, recordsDDL)
}

// CreateRecords creates gesta_tables if it is missing.
func (d dialect) CreateRecords(ctx context.Context, s *sink.Session) error {
	if err := d.CheckMirror(ctx, s); err != nil {
		return err
	}
	return s.Commit(ctx)
}

// ReadRecords returns the named record, or all records.
func (dialect) ReadRecords(ctx context.Context, s *sink.Session, name string) (records [][]byte, err error) {
	if s.Reader != nil {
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
func (dialect) SaveRecord(ctx context.Context, s *sink.Session, name string, record []byte) (err error) {
	if record == nil {
		_, err = s.Tx.ExecContext(ctx, "delete from gesta_tables where name = ?", name)
	} else {
		_, err = s.Tx.ExecContext(ctx, "replace into gesta_tables (name, record) values (?, ?)", name, string(record))
	}
	return err
}

// Naming returns SQLite's rules for names.
func (dialect) Naming(*sink.Session) mirror.Naming {
	return mirror.Naming{FoldTables: true, FoldColumns: true}
}

// LockSchema does nothing, because the transaction holds the file's write lock.
func (dialect) LockSchema(context.Context, *sink.Session) error { return nil }

// preparer is a transaction or a read-only database.
type preparer interface {
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
}

// prepare compiles a statement, which the caller must close.
func prepare(ctx context.Context, s *sink.Session, statement string) (*sql.Stmt, error) {
	var p preparer = s.Tx
	if s.Reader != nil {
		p = s.Reader
	}
	return p.PrepareContext(ctx, statement)
}
