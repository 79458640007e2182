package sqlite

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Session uses the file's only connection. It holds the connection from Begin until Rollback or Release, so that no
// other writer of this process can run between a commit and the session's next transaction.
type Session struct {
	file *file
	Conn *sql.Conn
	Tx   *sql.Tx
	// statements caches the transaction's prepared statements.
	statements map[string]*sql.Stmt
	// merged is set if the transaction has replaced the rows of a rebuilt table.
	merged bool
	// unblock resumes the live subscription that BlockLive has blocked, or is nil.
	unblock func()
	// Suspended holds the statements that recreate the triggers that a mirror has dropped in this transaction. It is
	// nil until the mirror has examined the triggers.
	Suspended []string
	// Reader is set instead of Conn if the session only reads.
	Reader *sql.DB
}

// Begin takes the file's write lock and creates the internal tables if they are missing.
func (s *Session) Begin(ctx context.Context) (err error) {
	if s.Conn == nil {
		if s.Conn, err = s.file.connect(ctx); err != nil {
			return failure(err, false)
		}
	}
	if s.Tx, err = s.Conn.BeginTx(ctx, nil); err != nil {
		return failure(err, false)
	}
	s.statements, s.Suspended, s.merged = map[string]*sql.Stmt{}, nil, false
	_, err = s.Tx.ExecContext(ctx, internalDDL)
	return err
}

// BeginSnapshot is the same as Begin, which excludes all other writers.
func (s *Session) BeginSnapshot(ctx context.Context) error { return s.Begin(ctx) }

// Commit commits the transaction.
func (s *Session) Commit(ctx context.Context) error {
	if err := s.RestoreTriggers(ctx); err != nil {
		return err
	}
	if s.merged || ctx.Value(erasingKey{}) != nil {
		if err := s.file.purger.request(ctx, s.Tx); err != nil {
			return err
		}
	}
	s.file.idle.Reset(idleTimeout)
	tx := s.Tx
	s.Tx = nil
	return commitFailure(tx.Commit())
}

// RollbackToSavepoint implements sqlsink.Session.
func (s *Session) RollbackToSavepoint(ctx context.Context) error {
	return s.Exec(ctx, "rollback to savepoint "+sqlsink.Savepoint)
}

// Rollback rolls back any open transaction, and frees the connection for other sessions.
func (s *Session) Rollback() {
	if s.Tx != nil {
		_ = s.Tx.Rollback() // fails if the transaction has ended
	}
	if s.Conn != nil {
		_ = s.Conn.Close()
	}
	s.Tx, s.Conn = nil, nil
}

// Release ends the session.
func (s *Session) Release() {
	s.Rollback()
	if s.unblock != nil {
		s.unblock()
	}
	if s.Reader != nil {
		_ = s.Reader.Close()
	}
}

// Exec executes statements without arguments.
func (s *Session) Exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.Tx.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// Select returns the rows of a query. If no transaction is open, it uses one of its own.
func (s *Session) Select(ctx context.Context, query string) ([][]string, error) {
	if s.Tx == nil {
		defer s.Rollback()
		if err := s.Begin(ctx); err != nil {
			return nil, err
		}
	}
	return s.query(ctx, query)
}

// query returns the rows of a query with arguments.
func (s *Session) query(ctx context.Context, query string, args ...any) ([][]string, error) {
	return readRows(s.Tx.QueryContext(ctx, query, args...))
}

// readRows returns the rows of a query as text, and closes it.
func readRows(found *sql.Rows, err error) (rows [][]string, _ error) {
	if err != nil {
		return nil, err
	}
	defer found.Close()
	names, err := found.Columns()
	values, into := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for err == nil && found.Next() {
		err = found.Scan(into...)
		row := make([]string, len(values))
		for i, value := range values {
			row[i] = value.String
		}
		rows = append(rows, row)
	}
	return rows, cmp.Or(err, found.Err())
}

// RestoreTriggers recreates the suspended triggers.
func (s *Session) RestoreTriggers(ctx context.Context) error {
	statements := s.Suspended
	s.Suspended = nil
	return s.Exec(ctx, statements...)
}
