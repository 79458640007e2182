package sqlite

import (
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
	// target is the table that the checkpoint will belong to.
	target sqlsink.TableID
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
	s.statements, s.Suspended = map[string]*sql.Stmt{}, nil
	_, err = s.Tx.ExecContext(ctx, internalDDL)
	return err
}

// Commit commits the transaction.
func (s *Session) Commit(ctx context.Context) error {
	if err := s.RestoreTriggers(ctx); err != nil {
		return err
	}
	if ctx.Value(erasingKey{}) != nil {
		if err := s.file.purger.request(ctx, s.Tx); err != nil {
			return err
		}
	}
	s.file.idle.Reset(idleTimeout)
	return commitFailure(s.Tx.Commit())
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

// RestoreTriggers recreates the suspended triggers.
func (s *Session) RestoreTriggers(ctx context.Context) error {
	statements := s.Suspended
	s.Suspended = nil
	return s.Exec(ctx, statements...)
}
