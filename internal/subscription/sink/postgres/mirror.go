package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// mirrorDialect implements mirror.Dialect. Its plan has no table.
type mirrorDialect struct {
	*dialect
	// schema is the first existing schema of the search path, as of the first connection.
	schema atomic.Pointer[string]
}

var _ mirror.Dialect[*session] = (*mirrorDialect)(nil)

// textFormats makes the server read and write values in the formats that the source uses.
var textFormats = query{sql: `select set_config('datestyle', 'ISO, MDY', true), set_config('timezone', 'UTC', true),
	set_config('intervalstyle', 'postgres', true), set_config('extra_float_digits', '3', true),
	set_config('bytea_output', 'hex', true), set_config('xmloption', 'content', true),
	set_config('client_encoding', 'UTF8', true), set_config('jit', 'off', true),
	case when scale(0::money::numeric) = 2 then set_config('lc_monetary', 'C', true) end`}

// Connect acquires a connection from the pool.
func (d *mirrorDialect) Connect(ctx context.Context) (*session, error) {
	s, err := d.dialect.Connect(ctx)
	if err != nil || d.schema.Load() != nil {
		return s, err
	}
	result, err := s.flush(ctx, query{sql: "select current_schema()"})
	if err == nil && result.Rows[0][0] == nil {
		err = &subscription.Failure{Fault: subscription.FaultSink, Message: fmt.Sprintf(
			"no schema in the search path of role %s exists or is accessible; create one, or grant USAGE on it", d.user())}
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
func (d *mirrorDialect) ConnectReader(ctx context.Context) (*session, error) {
	s, err := d.Connect(ctx)
	if err == nil {
		s.queue(query{sql: "begin isolation level read committed read only"}, textFormats)
	}
	return s, err
}

// LockCheckpoint also queues the settings of the transaction.
func (d *mirrorDialect) LockCheckpoint(ctx context.Context, s *session, lane subscription.Lane,
	meanwhile func()) (*sqlsink.Checkpoint, error) {
	r, err := d.dialect.LockCheckpoint(ctx, s, lane, meanwhile)
	s.queue(textFormats)
	return r, err
}

// Naming returns PostgreSQL's rules for quoted names.
func (d *mirrorDialect) Naming(*session) mirror.Naming {
	return mirror.Naming{DefaultSchema: *d.schema.Load(), MaxBytes: maxNameLength}
}

func quoteName(n mirror.Name) string { return quote(n.Schema) + "." + quote(n.Table) }

func texts(all []string) param {
	var a textArray
	for _, s := range all {
		a.add(s)
	}
	return a.param()
}

// exec sends the queued statements followed by one without parameters.
func exec(ctx context.Context, s *session, sql string) error {
	_, err := s.flush(ctx, query{sql: sql})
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
func (*mirrorDialect) LockSchema(_ context.Context, s *session) error {
	s.queue(query{sql: "select pg_advisory_xact_lock(hashtextextended('gesta', 0))"})
	return nil
}

func hasRecords(ctx context.Context, s *session) (bool, error) {
	result, err := s.flush(ctx, query{sql: "select to_regclass('gesta_tables')"})
	return err == nil && result.Rows[0][0] != nil, err
}

const recordsDDL = "create table if not exists gesta_tables (name text primary key, record text not null)"

// CreateRecords checks for the table first, because an unprivileged user may not run CREATE TABLE IF NOT EXISTS.
func (d *mirrorDialect) CreateRecords(ctx context.Context, s *session) error {
	if exists, err := hasRecords(ctx, s); exists || err != nil {
		return err
	}
	s.queue(begin()...)
	_ = d.LockSchema(ctx, s) // only queues
	s.queue(query{sql: recordsDDL})
	return d.addGrantHint(exec(ctx, s, "commit"))
}

// CheckMirror creates the missing internal tables in a transaction that is never committed. Unless no_create is set, it
// also tries to create another table.
func (d *mirrorDialect) CheckMirror(ctx context.Context, s *session) error {
	s.queue(begin()...)
	have, err := s.flush(ctx, d.internalTablesQuery())
	if err != nil {
		return err
	}
	exists, err := hasRecords(ctx, s)
	if err != nil {
		return err
	}
	if s.queue(d.internalDDL(have)...); !exists {
		s.queue(query{sql: recordsDDL})
	}
	if !d.plan.NoCreate {
		s.queue(query{sql: "create table gesta_check ()"})
	}
	s.queue(query{sql: "update gesta_cursors set counter = counter where false"})
	return d.addGrantHint(exec(ctx, s, "update gesta_tables set record = record where false"))
}

// ReadRecords implements mirror.Records.
func (*mirrorDialect) ReadRecords(ctx context.Context, s *session, name string) (records [][]byte, err error) {
	if exists, err := hasRecords(ctx, s); !exists {
		return nil, err
	}
	q := query{sql: "select record from gesta_tables"}
	if name != "" {
		q = query{sql: q.sql + " where name = $1", params: []param{text(name)}}
	}
	result, err := s.flush(ctx, q)
	if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		records = append(records, row[0])
	}
	return records, nil
}

// SaveRecord queues the statement that writes a record.
func (*mirrorDialect) SaveRecord(_ context.Context, s *session, name string, record []byte) error {
	if record == nil {
		s.queue(query{sql: "delete from gesta_tables where name = $1", params: []param{text(name)}})
		return nil
	}
	s.queue(query{params: []param{text(name), text(string(record))},
		sql: "insert into gesta_tables values ($1, $2) on conflict (name) do update set record = excluded.record"})
	return nil
}
