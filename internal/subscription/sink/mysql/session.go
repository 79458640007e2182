package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Session is a connection that runs one transaction at a time. It accepts multi-statement queries.
type Session struct {
	*sql.Conn
	Pool *Pool
	Info *ServerInfo

	pooled *login.Pooled[*sql.Conn]
	// committed is set if the last statement was a COMMIT, so that no rollback is needed.
	committed bool
	// Script holds the queued statements.
	Script Script
	// guarded is set if custom statements have run since the savepoint that detects an implicit commit.
	guarded bool
	// unchecked is set if foreign key checks have been suspended.
	unchecked bool
	// userLock is the name of the user-level lock that the session may hold, as an SQL literal.
	userLock string
	// Detail holds a mirror's state for as long as the session lasts.
	Detail any
}

// Release returns the connection to the pool, or discards it if the pool has been renewed.
func (s *Session) Release() {
	if !s.committed {
		s.Rollback()
	}
	s.releaseLock()
	if s.unchecked {
		s.cleanUp("set foreign_key_checks = 1")
	}
	s.pooled.Release(isValid(s.Conn))
}

// sendQueued executes the queued statements.
func (s *Session) sendQueued(ctx context.Context) error {
	s.Script.Flush()
	return s.Script.Send(ctx, s)
}

// Commit sends the queued statements and commits. COMMIT is part of the last packet.
func (s *Session) Commit(ctx context.Context) error {
	if s.guarded {
		if err := s.releaseSavepoint(ctx); err != nil {
			return err
		}
	}
	w := &s.Script
	w.Add("commit")
	w.Flush()
	last := w.packets[len(w.packets)-1]
	w.packets = w.packets[:len(w.packets)-1]
	if err := w.Send(ctx, s); err != nil {
		return err
	}
	err := s.Run(ctx, last)
	if err != nil && outcomeUnknown(err) {
		return &subscription.UnknownOutcomeError{Reason: s.Pool.secrets.Redact(err.Error())}
	}
	s.releaseLock()
	s.committed = err == nil
	return err
}

// Discard closes the connection, so that it does not return to the pool.
func (s *Session) Discard() { _ = s.Raw(func(any) error { return driver.ErrBadConn }) }

// Run executes statements, stopping at the first error.
func (s *Session) Run(ctx context.Context, statements string) error {
	s.committed = false
	_, err := s.ExecContext(ctx, statements)
	return err
}

// Stream executes statements and returns their rows, which the caller must close.
func (s *Session) Stream(ctx context.Context, statements string) (*sql.Rows, error) {
	s.committed = false
	return s.QueryContext(ctx, statements)
}

// Result holds the rows of one query.
type Result [][]sql.NullString

// strings returns the rows with "" for NULL.
func (r Result) strings() [][]string {
	rows := make([][]string, len(r))
	for i, row := range r {
		for _, value := range row {
			rows[i] = append(rows[i], value.String)
		}
	}
	return rows
}

// Select sends the queued statements, and returns the rows of a query.
func (s *Session) Select(ctx context.Context, query string) ([][]string, error) {
	if err := s.sendQueued(ctx); err != nil {
		return nil, err
	}
	results, err := s.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	return results[0].strings(), nil
}

// Exec queues statements.
func (s *Session) Exec(_ context.Context, statements ...string) error {
	for _, statement := range statements {
		s.Script.Add(statement)
	}
	return nil
}

// Begin begins a transaction.
func (s *Session) Begin(ctx context.Context) error {
	return s.Run(ctx, strings.TrimSuffix(begin, "; "))
}

// BeginSnapshot begins a read-only transaction with a single snapshot.
func (s *Session) BeginSnapshot(ctx context.Context) error {
	return s.Run(ctx, resetSession+"set transaction isolation level repeatable read; start transaction read only")
}

// Query executes statements and returns a result for each one that produces rows. If a statement fails before it has
// produced rows, the earlier results are returned with the error.
func (s *Session) Query(ctx context.Context, statements string) (all []Result, err error) {
	found, err := s.Stream(ctx, statements)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	for more := true; more; more = found.NextResultSet() {
		columns, err := found.Columns()
		if err != nil {
			return nil, err
		}
		if len(columns) == 0 {
			continue
		}
		var r Result
		for found.Next() {
			row := make([]sql.NullString, len(columns))
			into := make([]any, len(columns))
			for i := range row {
				into[i] = &row[i]
			}
			if err := found.Scan(into...); err != nil {
				return nil, err
			}
			r = append(r, row)
		}
		if err := found.Err(); err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, found.Err()
}

// RollbackToSavepoint implements sqlsink.Session.
func (s *Session) RollbackToSavepoint(ctx context.Context) error {
	s.Script = Script{Limit: s.Script.Limit}
	return s.Run(ctx, "rollback to savepoint "+sqlsink.Savepoint)
}

// Rollback discards the queued statements and rolls back any open transaction.
func (s *Session) Rollback() {
	s.Script, s.guarded = Script{Limit: s.Script.Limit}, false
	s.cleanUp("rollback")
}

// cleanUp runs a statement that restores the session's state. If that fails, the connection is discarded.
func (s *Session) cleanUp(statement string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if s.Run(ctx, statement) != nil {
		s.Discard()
	}
}

// GetLock takes a user-level lock until the session is committed or released. It returns false if the wait times out. A
// Session must always use the same name.
func (s *Session) GetLock(ctx context.Context, name string) (locked bool, err error) {
	if s.userLock != "" {
		return true, nil
	}
	s.userLock = mysqltable.Text(name)
	results, err := s.Query(ctx, "select get_lock("+s.userLock+", @@lock_wait_timeout)")
	if err == nil && results[0][0][0].String != "1" {
		s.userLock = ""
		return false, nil
	}
	return err == nil, err
}

// releaseLock releases the lock of GetLock, if necessary by closing the connection.
func (s *Session) releaseLock() {
	if s.userLock != "" {
		s.cleanUp("do release_lock(" + s.userLock + ")")
	}
	s.userLock = ""
}

// sqlMode is the SQL mode on every server. It rejects invalid values instead of silently altering them.
const sqlMode = "'STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO'"

// begin starts a transaction. It resets session settings that a procedure may have changed. READ COMMITTED avoids gap
// locks, which reduces contention, and READ WRITE makes a read-only server fail immediately.
const begin = resetSession + StartTransaction

const resetSession = "set autocommit = 1, sql_mode = " + sqlMode + ", time_zone = '+00:00'; "

// StartTransaction is like begin, but leaves the session settings unchanged.
const StartTransaction = "set transaction isolation level read committed; start transaction read write; "
