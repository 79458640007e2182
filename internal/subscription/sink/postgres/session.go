package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Query is a statement with its parameters.
type Query struct {
	SQL    string
	Params []pgtable.Param
	// custom is nil for a generated statement.
	custom *sqlsink.Statement
	// parse is set if the statement must not run. Its result then has a row with the OID of each parameter's type.
	parse bool
}

// Encode returns the parameters as the driver takes them.
func (q Query) Encode() (values [][]byte, oids []uint32, formats []int16) {
	values, oids, formats = make([][]byte, len(q.Params)), make([]uint32, len(q.Params)), make([]int16, len(q.Params))
	for i, p := range q.Params {
		values[i], oids[i] = p.Value, p.OID
		if p.Binary {
			formats[i] = 1
		}
	}
	return values, oids, formats
}

// Session is a connection that runs one transaction at a time.
type Session struct {
	pooled *login.Pooled[*pgconn.PgConn]
	pool   *pool
	// queued holds the statements that are sent together with COMMIT.
	queued []Query
	// rowSecurity is set if row-level security applied to one of the plan's tables when the checkpoint was locked.
	rowSecurity bool
}

// failedQuery is an error together with the custom statement that caused it, if any.
type failedQuery struct {
	error
	custom *sqlsink.Statement
}

func (f *failedQuery) Unwrap() error { return f.error }

// Run sends statements in one pipeline and returns their results. It stops at the first error.
func (s *Session) Run(ctx context.Context, all ...Query) ([]*pgconn.Result, error) {
	pipeline := s.pooled.Conn.StartPipeline(ctx)
	for _, q := range all {
		if q.parse {
			pipeline.SendPrepare("", q.SQL, nil)
			continue
		}
		values, oids, formats := q.Encode()
		pipeline.SendQueryParams(q.SQL, values, oids, formats, nil)
	}
	results, err := collect(pipeline, all)
	return results, errors.Join(err, ignoreServer(pipeline.Close()))
}

// ignoreServer drops server errors, which collect has already reported.
func ignoreServer(err error) error {
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) {
		return nil
	}
	return err
}

func collect(pipeline *pgconn.Pipeline, all []Query) ([]*pgconn.Result, error) {
	if err := pipeline.Sync(); err != nil {
		return nil, err
	}
	results := make([]*pgconn.Result, len(all))
	for i, q := range all {
		result, err := pipeline.GetResults()
		if err != nil {
			return nil, &failedQuery{err, q.custom}
		}
		switch result := result.(type) {
		case *pgconn.ResultReader:
			results[i] = result.Read()
		case *pgconn.StatementDescription:
			results[i] = &pgconn.Result{}
			for _, oid := range result.ParamOIDs {
				results[i].Rows = append(results[i].Rows, [][]byte{fmt.Append(nil, oid)})
			}
		default:
			return nil, errors.New("the server returned fewer results than expected")
		}
		if results[i].Err != nil {
			return nil, &failedQuery{results[i].Err, q.custom}
		}
	}
	return results, nil
}

// Queue adds statements to those that the next Flush or Commit sends.
func (s *Session) Queue(all ...Query) { s.queued = append(s.queued, all...) }

// send sends the queued statements, then first, then more. It returns the results of more.
func (s *Session) send(ctx context.Context, first []Query, more ...Query) ([]*pgconn.Result, error) {
	all := slices.Concat(s.queued, first, more)
	s.queued = nil
	results, err := s.Run(ctx, all...)
	if err != nil {
		return nil, err
	}
	return results[len(all)-len(more):], nil
}

// Flush sends the queued statements followed by more, and returns the result of the last one.
func (s *Session) Flush(ctx context.Context, more Query) (*pgconn.Result, error) {
	results, err := s.send(ctx, nil, more)
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// stringsOf returns the rows of a result, which may be nil.
func stringsOf(r *pgconn.Result) (rows [][]string) {
	for i := 0; r != nil && i < len(r.Rows); i++ {
		rows = append(rows, make([]string, len(r.Rows[i])))
		for k, value := range r.Rows[i] {
			rows[i][k] = string(value)
		}
	}
	return rows
}

// Select sends the queued statements, and returns the rows of a query.
func (s *Session) Select(ctx context.Context, query string) ([][]string, error) {
	result, err := s.Flush(ctx, Query{SQL: query})
	return stringsOf(result), err
}

// Exec queues statements.
func (s *Session) Exec(_ context.Context, statements ...string) error {
	for _, statement := range statements {
		s.Queue(Query{SQL: statement})
	}
	return nil
}

// Begin queues the start of a transaction.
func (s *Session) Begin(context.Context) error {
	s.Queue(Begin()...)
	return nil
}

// BeginSnapshot queues the start of a read-only transaction with a single snapshot.
func (s *Session) BeginSnapshot(context.Context) error {
	s.Queue(Query{SQL: "begin isolation level repeatable read read only"}, Begin()[1])
	return nil
}

// Direct sends any queued statements, and returns the driver's connection.
func (s *Session) Direct(ctx context.Context) (_ *pgconn.PgConn, err error) {
	if len(s.queued) > 0 {
		_, err = s.Flush(ctx, Query{SQL: "select"})
	}
	return s.pooled.Conn, err
}

// Commit sends the queued statements and COMMIT in one round trip.
func (s *Session) Commit(ctx context.Context) error {
	result, err := s.Flush(ctx, Query{SQL: "commit"})
	switch {
	case err != nil && outcomeUnknown(err):
		return &subscription.UnknownOutcomeError{Reason: s.pool.secrets.Redact(err.Error())}
	case replaced(err):
		return subscription.ErrCheckpointConflict
	case err != nil:
		return err
	}
	if tag := result.CommandTag.String(); tag != "COMMIT" {
		return fmt.Errorf("the transaction was not committed: the server returned %s", tag)
	}
	return nil
}

// RollbackToSavepoint implements sqlsink.Session.
func (s *Session) RollbackToSavepoint(ctx context.Context) error {
	s.queued = nil
	_, err := s.Run(ctx, Query{SQL: "rollback to savepoint " + sqlsink.Savepoint})
	return err
}

// Rollback discards the queued statements and rolls back any open transaction.
func (s *Session) Rollback() {
	s.queued = nil
	if c := s.pooled.Conn; !c.IsClosed() && c.TxStatus() != 'I' {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_, _ = s.Run(ctx, Query{SQL: "rollback"}) // the pool closes a connection that is still in a transaction
	}
}

// Release returns the connection to the pool.
func (s *Session) Release() {
	s.Rollback()
	c := s.pooled.Conn
	s.pooled.Release(!c.IsClosed() && !c.IsBusy() && c.TxStatus() == 'I')
}

// Begin returns the statements that start a transaction and set its local timeouts. A dead leader holds its locks for
// at most 30 s. A lock wait fails with its own error before a statement timeout could make the batch look too large.
func Begin() []Query {
	return []Query{
		{SQL: "begin isolation level read committed read write"},
		{SQL: "select set_config('idle_in_transaction_session_timeout', '30s', true), set_config('lock_timeout', '10s', true)"},
	}
}
