package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// session uses the file's only connection. It holds the connection from begin until Rollback or Release, so that no
// other writer of this process can run between a commit and the session's next transaction.
type session struct {
	file *file
	conn *sql.Conn
	tx   *sql.Tx
	// statements caches the transaction's prepared statements.
	statements map[string]*sql.Stmt
	// target is the table that the checkpoint will belong to.
	target sqlsink.TableID
	// unblock resumes the live subscription that BlockLive has blocked, or is nil.
	unblock func()
	// suspended holds the statements that recreate the triggers that a mirror has dropped in this transaction. It is nil
	// until the mirror has examined the triggers.
	suspended []string
	// reader is set instead of conn if the session only reads.
	reader *sql.DB
}

// begin takes the file's write lock and creates the internal tables if they are missing.
func (s *session) begin(ctx context.Context) (err error) {
	if s.conn == nil {
		if s.conn, err = s.file.connect(ctx); err != nil {
			return failure(err, false)
		}
	}
	if s.tx, err = s.conn.BeginTx(ctx, nil); err != nil {
		return failure(err, false)
	}
	s.statements, s.suspended = map[string]*sql.Stmt{}, nil
	_, err = s.tx.ExecContext(ctx, internalDDL)
	return err
}

// Commit commits the transaction.
func (s *session) Commit(ctx context.Context) error {
	if err := s.restoreTriggers(ctx); err != nil {
		return err
	}
	if ctx.Value(erasingKey{}) != nil {
		if err := s.file.purger.request(ctx, s.tx); err != nil {
			return err
		}
	}
	s.file.idle.Reset(idleAfter)
	return commitFailure(s.tx.Commit())
}

// Rollback rolls back any open transaction, and frees the connection for other sessions.
func (s *session) Rollback() {
	if s.tx != nil {
		_ = s.tx.Rollback() // fails if the transaction has ended
	}
	if s.conn != nil {
		_ = s.conn.Close()
	}
	s.tx, s.conn = nil, nil
}

// Release ends the session.
func (s *session) Release() {
	s.Rollback()
	if s.unblock != nil {
		s.unblock()
	}
	if s.reader != nil {
		_ = s.reader.Close()
	}
}

// exec executes statements without arguments.
func (s *session) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.tx.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// restoreTriggers recreates the suspended triggers.
func (s *session) restoreTriggers(ctx context.Context) error {
	statements := s.suspended
	s.suspended = nil
	return s.exec(ctx, statements...)
}
