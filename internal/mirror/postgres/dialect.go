package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// dialect implements mirror.Dialect. Its plan has no table.
type dialect struct {
	*sink.Dialect
	// schema is the first existing schema of the search path, as of the first connection.
	schema atomic.Pointer[string]
}

var _ mirror.Dialect[*sink.Session] = (*dialect)(nil)

// Open returns the mirror for a subscription. url is the database URL with its secrets resolved. The mirror connects on
// first use. An error means that the definition is invalid.
func Open(pools *sink.Pools, s *resource.Subscription, url string) (subscription.TxSink, error) {
	d, err := pools.OpenDialect(s, url)
	if err != nil {
		return nil, err
	}
	return mirror.New(&s.To.Postgres.Table, &dialect{Dialect: d}), nil
}

// textFormats makes the server read and write values in the formats that the source uses.
var textFormats = sink.Query{SQL: `select set_config('datestyle', 'ISO, MDY', true), set_config('timezone', 'UTC', true),
	set_config('intervalstyle', 'postgres', true), set_config('extra_float_digits', '3', true),
	set_config('bytea_output', 'hex', true), set_config('xmloption', 'content', true),
	set_config('client_encoding', 'UTF8', true), set_config('jit', 'off', true),
	case when scale(0::money::numeric) = 2 then set_config('lc_monetary', 'C', true) end`}

// Connect acquires a connection from the pool.
func (d *dialect) Connect(ctx context.Context) (*sink.Session, error) {
	s, err := d.Dialect.Connect(ctx)
	if err != nil || d.schema.Load() != nil {
		return s, err
	}
	result, err := s.Flush(ctx, sink.Query{SQL: "select current_schema()"})
	if err == nil && result.Rows[0][0] == nil {
		err = &subscription.Failure{Fault: subscription.FaultSink, Message: fmt.Sprintf(
			"no schema in the search path of role %s exists or is accessible; create one, or grant USAGE on it", d.User())}
	}
	if err != nil {
		s.Release()
		return nil, err
	}
	schema := string(result.Rows[0][0])
	d.schema.Store(&schema)
	return s, nil
}

// ConnectReader returns a connection whose next statement begins a read-only transaction.
func (d *dialect) ConnectReader(ctx context.Context) (*sink.Session, error) {
	s, err := d.Connect(ctx)
	if err == nil {
		s.Queue(sink.Query{SQL: "begin isolation level read committed read only"}, textFormats)
	}
	return s, err
}

// LockCheckpoint also queues the settings of the transaction.
func (d *dialect) LockCheckpoint(ctx context.Context, s *sink.Session, lane subscription.Lane,
	concurrently func()) (*sqlsink.Checkpoint, error) {
	r, err := d.Dialect.LockCheckpoint(ctx, s, lane, concurrently)
	s.Queue(textFormats)
	return r, err
}

// Naming returns PostgreSQL's rules for quoted names.
func (d *dialect) Naming(*sink.Session) mirror.Naming {
	return mirror.Naming{DefaultSchema: *d.schema.Load(), MaxBytes: pgtable.MaxNameLength}
}

func texts(all []string) pgtable.Param {
	var a pgtable.TextArray
	for _, s := range all {
		a.Add(s)
	}
	return a.Param()
}

// exec sends the queued statements followed by one without parameters.
func exec(ctx context.Context, s *sink.Session, sql string) error {
	_, err := s.Flush(ctx, sink.Query{SQL: sql})
	return err
}

// sqlState returns the code of a server error, or "".
func sqlState(err error) string {
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) {
		return dbErr.Code
	}
	return ""
}

// addHint adds a remedy to a server error with the given code.
func addHint(err error, code, format string, args ...any) error {
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && dbErr.Code == code {
		dbErr.Hint = fmt.Sprintf(format, args...)
	}
	return err
}

// LockSchema takes the advisory lock that also serializes the creation of internal tables.
func (*dialect) LockSchema(_ context.Context, s *sink.Session) error {
	s.Queue(sink.Query{SQL: "select pg_advisory_xact_lock(hashtextextended('gesta', 0))"})
	return nil
}

func hasRecords(ctx context.Context, s *sink.Session) (bool, error) {
	result, err := s.Flush(ctx, sink.Query{SQL: "select to_regclass('gesta_tables')"})
	return err == nil && result.Rows[0][0] != nil, err
}

const recordsDDL = "create table if not exists gesta_tables (name text primary key, record text not null)"

// CreateRecords checks for the table first, because an unprivileged user may not run CREATE TABLE IF NOT EXISTS.
func (d *dialect) CreateRecords(ctx context.Context, s *sink.Session) error {
	if exists, err := hasRecords(ctx, s); exists || err != nil {
		return err
	}
	s.Queue(sink.Begin()...)
	_ = d.LockSchema(ctx, s) // only queues
	s.Queue(sink.Query{SQL: recordsDDL})
	return d.AddGrantHint(exec(ctx, s, "commit"))
}

// CheckMirror creates the missing internal tables in a transaction that is never committed. Unless no_create is set, it
// also tries to create another table.
func (d *dialect) CheckMirror(ctx context.Context, s *sink.Session, types ...string) error {
	s.Queue(sink.Begin()...)
	have, err := s.Flush(ctx, d.InternalTablesQuery())
	if err != nil {
		return err
	}
	exists, err := hasRecords(ctx, s)
	if err != nil {
		return err
	}
	if s.Queue(d.InternalDDL(have)...); !exists {
		s.Queue(sink.Query{SQL: recordsDDL})
	}
	if !d.Plan.NoCreate {
		s.Queue(sink.Query{SQL: "create table gesta_check ()"})
	}
	for _, t := range types {
		s.Queue(sink.Query{SQL: "select null::" + t})
	}
	s.Queue(sink.Query{SQL: "update gesta_cursors set counter = counter where false"})
	return d.AddGrantHint(exec(ctx, s, "update gesta_tables set record = record where false"))
}

// ReadRecords implements mirror.Records.
func (*dialect) ReadRecords(ctx context.Context, s *sink.Session, name string) (records [][]byte, err error) {
	if exists, err := hasRecords(ctx, s); !exists {
		return nil, err
	}
	q := sink.Query{SQL: "select record from gesta_tables"}
	if name != "" {
		q = sink.Query{SQL: q.SQL + " where name = $1", Params: []pgtable.Param{pgtable.Text(name)}}
	}
	result, err := s.Flush(ctx, q)
	if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		records = append(records, row[0])
	}
	return records, nil
}

// SaveRecord queues the statement that writes a record.
func (*dialect) SaveRecord(_ context.Context, s *sink.Session, name string, record []byte) error {
	if record == nil {
		s.Queue(sink.Query{SQL: "delete from gesta_tables where name = $1", Params: []pgtable.Param{pgtable.Text(name)}})
		return nil
	}
	s.Queue(sink.Query{Params: []pgtable.Param{pgtable.Text(name), pgtable.Text(string(record))},
		SQL: "insert into gesta_tables values ($1, $2) on conflict (name) do update set record = excluded.record"})
	return nil
}
