package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"time"
)

// session is a connection that is used for one transaction after another. Texts of several statements are taken.
type session struct {
	*sql.Conn
	of    *pool
	about *server
	// made is how often connections had been renewed when it was taken.
	made int32
	// committed: the last that was done is a COMMIT, so there is nothing to take back.
	committed *bool
}

// leave gives the connection back, unless it is to be renewed.
func (s session) leave() {
	if !*s.committed {
		s.rollback()
	}
	if s.made != s.of.renewed.Load() {
		s.discard()
	}
	_ = s.Close()
}

func (s session) discard() { _ = s.Raw(func(any) error { return driver.ErrBadConn }) }

// run executes statements. The first error ends them all.
func (s session) run(ctx context.Context, statements string) error {
	_, err := s.ExecContext(ctx, statements)
	return err
}

// result are the rows of a query.
type result [][]sql.NullString

// query executes statements, and gives the rows of those that have any.
func (s session) query(ctx context.Context, statements string) (all []result, err error) {
	found, err := s.QueryContext(ctx, statements)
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
		var r result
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

// rollback ends a transaction that is still open. Where that fails, the connection is of no more use.
func (s session) rollback() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if s.run(ctx, "rollback") != nil {
		s.discard()
	}
}

// mode is the same on every server: what does not fit is refused, and nothing is changed in silence.
const mode = "'STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO'"

// begin opens a transaction. What a procedure may have set in the session is set back. Others see no gaps between keys
// locked, so they meet less often. A server that only reads says so at once.
const begin = "set autocommit = 1, sql_mode = " + mode + ", time_zone = '+00:00'; " +
	"set transaction isolation level read committed; start transaction read write; "
