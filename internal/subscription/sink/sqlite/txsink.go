package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"

	driver "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a file. It may be used by several lanes, whose batches are serialized.
type TxSink struct {
	files *Files
	file  *file
	to    *resource.SQLite
	plan  *sqlsink.Plan
	// live is the name of the live table while this sink fills a shadow table, and "" otherwise.
	live string
}

var _ subscription.TxSink = (*TxSink)(nil)

// Open returns the sink for a subscription. An error means that the definition is invalid or the directory is unusable.
func (f *Files) Open(s *resource.Subscription) (*TxSink, error) {
	to := s.To.SQLite
	plan, err := sqlsink.Compile(&to.Table, "to.sqlite", s.WithState)
	if err != nil {
		return nil, err
	}
	for _, statement := range plan.Statements() {
		if err := checkSingleStatement(statement); err != nil {
			return nil, err
		}
	}
	of, err := f.acquire(to.File)
	if err != nil {
		return nil, err
	}
	return &TxSink{files: f, file: of, to: to, plan: plan}, nil
}

// Close releases the sink's reference to the file.
func (l *TxSink) Close() { l.files.release(l.to.File) }

// transaction runs f while holding the file's write lock. It commits if keep is set and f succeeds, and rolls back
// otherwise.
func (l *TxSink) transaction(ctx context.Context, keep bool, f func(tx *sql.Tx) error) error {
	if err := l.file.reopenIfReplaced(ctx); err != nil {
		return failure(err, false)
	}
	tx, err := l.file.BeginTx(ctx, nil)
	if err != nil {
		return failure(err, false)
	}
	defer tx.Rollback()
	if err := f(tx); err != nil {
		return failure(err, l.plan.Open) // a single bad event may name an unknown column
	}
	if !keep {
		return nil
	}
	l.file.idle.Reset(idleAfter)
	return commitFailure(tx.Commit())
}

// commitFailure classifies an error from COMMIT. Only SQLITE_BUSY proves that nothing was committed.
func commitFailure(err error) error {
	var dbErr *driver.Error
	if err == nil || errors.As(err, &dbErr) && dbErr.Code()&0xff == lib.SQLITE_BUSY {
		return failure(err, false)
	}
	return fmt.Errorf("%w: %w", subscription.ErrUnknown, err)
}

// Load returns the lane's row. It also returns the row with a FaultStop failure.
func (l *TxSink) Load(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	var lost error
	err = l.transaction(ctx, true, func(tx *sql.Tx) error {
		r, t, err := l.lock(ctx, tx, lane)
		if err != nil {
			return err
		}
		if r.Paused {
			row = r.Row
			return nil
		}
		if r.lost(t) {
			if l.to.OnLoss != "refill" {
				lost, row = sqlsink.Lost(l.plan.Table, quote(l.plan.Table), !t.exists), r.Row
				return nil
			}
			r.Counter, r.Cursor = r.Counter+1, nil
			if _, err := tx.ExecContext(ctx, "update gesta_cursors set counter = counter + 1, cursor = x'', mark = null"+whereLane, laneArgs(lane)...); err != nil {
				return err
			}
		}
		if !l.plan.Custom() {
			_, err = l.ensureTable(ctx, tx, nil)
		}
		row = r.Row
		return err
	})
	if err == nil {
		err = lost
	}
	return row, err
}

// Peek returns the lane's row without creating or writing anything. If the file does not exist, the row is empty.
func (l *TxSink) Peek(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if _, err := os.Stat(l.file.path); errors.Is(err, fs.ErrNotExist) {
		return row, nil
	}
	db, err := l.files.Reader(l.to.File)
	if err != nil {
		return row, err
	}
	defer db.Close()
	found := db.QueryRowContext(ctx, "select counter, cursor, paused from gesta_cursors"+whereLane, laneArgs(lane)...)
	err = found.Scan(&row.Counter, &row.Cursor, &row.Paused)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return row, err
}

// Commit writes the events and the next checkpoint in one transaction.
func (l *TxSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	var batch *sqlsink.Batch
	var calls []sqlsink.Call
	var err error
	switch {
	case len(events) == 0:
	case l.plan.Custom():
		calls, err = l.plan.Calls(events)
	default:
		batch, err = l.plan.Touches(lane, events)
	}
	if err != nil {
		return err
	}
	if err := l.file.await(ctx, lane.Subscription); err != nil {
		return err
	}
	return l.transaction(ctx, true, func(tx *sql.Tx) error {
		r, t, err := l.lock(ctx, tx, lane)
		switch {
		case err != nil:
			return err
		case r.moved(known, t, len(events) > 0):
			return subscription.ErrMoved
		}
		w := &writer{ctx: ctx, tx: tx, plan: l.plan, statements: map[string]*sql.Stmt{}}
		if batch != nil {
			if w.table, err = l.ensureTable(ctx, tx, batch.Columns); err != nil {
				return err
			}
			t, err = w.table, w.write(batch)
		}
		if err == nil {
			err = w.callAll(calls)
		}
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, "update gesta_cursors set counter = counter + 1, cursor = ?4, table_name = ?5, mark = ?6"+whereLane, append(laneArgs(lane), append([]byte{}, next...), l.plan.Table, t.identity())...)
		return err
	})
}

// Reach validates the subscription against the file, using the delivery code, and rolls everything back.
func (l *TxSink) Reach(ctx context.Context) error {
	return l.transaction(ctx, false, func(tx *sql.Tx) error {
		if err := createInternalTables(ctx, tx); err != nil {
			return err
		}
		w := &writer{ctx: ctx, tx: tx, plan: l.plan, statements: map[string]*sql.Stmt{}}
		if l.plan.Custom() {
			return w.tryCalls()
		}
		t, err := l.ensureTable(ctx, tx, nil)
		if err != nil {
			return err
		}
		if !t.exists {
			return sqlsink.Missing(l.plan.Table, quote(l.plan.Table))
		}
		w.table = t
		if err := l.checkKeys(t); err != nil {
			return err
		}
		return w.tryWrite()
	})
}
