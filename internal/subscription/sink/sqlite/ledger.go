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

// Ledger is a subscription's way into a file. It may be used for several lanes at once; their batches take turns.
type Ledger struct {
	files *Files
	file  *file
	to    *resource.SQLite
	plan  *sqlsink.Plan
	// live is the name of the declared table, while another one is filled beside it; else "".
	live string
}

var _ subscription.Ledger = (*Ledger)(nil)

// Open makes a subscription's ledger. An error is one of the declaration, or of the folder.
func (f *Files) Open(s *resource.Subscription) (*Ledger, error) {
	to := s.To.SQLite
	plan, err := sqlsink.Compile(&to.Table, "to.sqlite", s.WithState)
	if err != nil {
		return nil, err
	}
	for _, statement := range plan.Statements() {
		if err := single(statement); err != nil {
			return nil, err
		}
	}
	of, err := f.acquire(to.File)
	if err != nil {
		return nil, err
	}
	return &Ledger{files: f, file: of, to: to, plan: plan}, nil
}

// Close lets go of the file, unless others use it.
func (l *Ledger) Close() { l.files.leave(l.to.File) }

// transaction runs f with the file's lock for writing. keep: what it did stays, if it has no error.
func (l *Ledger) transaction(ctx context.Context, keep bool, f func(tx *sql.Tx) error) error {
	if err := l.file.look(ctx); err != nil {
		return failure(err, false)
	}
	tx, err := l.file.BeginTx(ctx, nil)
	if err != nil {
		return failure(err, false)
	}
	defer tx.Rollback()
	if err := f(tx); err != nil {
		return failure(err, l.plan.Open) // a column that is not there may be one event's mistake
	}
	if !keep {
		return nil
	}
	l.file.idle.Reset(idleAfter)
	return committed(tx.Commit())
}

// committed says what an error of COMMIT means: only a lock leaves no doubt.
func committed(err error) error {
	var said *driver.Error
	if err == nil || errors.As(err, &said) && said.Code()&0xff == lib.SQLITE_BUSY {
		return failure(err, false)
	}
	return fmt.Errorf("%w: %w", subscription.ErrUnknown, err)
}

// Load gives the lane's row. It comes with a failure whose fault is FaultStop too.
func (l *Ledger) Load(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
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
				lost, row = sqlsink.Lost(l.plan.Table, quote(l.plan.Table), !t.there), r.Row
				return nil
			}
			r.Counter, r.Cursor = r.Counter+1, nil
			if _, err := tx.ExecContext(ctx, "update gesta_cursors set counter = counter + 1, cursor = x'', mark = null"+ofLane, place(lane)...); err != nil {
				return err
			}
		}
		if !l.plan.Own() {
			_, err = l.make(ctx, tx, nil)
		}
		row = r.Row
		return err
	})
	if err == nil {
		err = lost
	}
	return row, err
}

// Peek gives the lane's row as it stands, and makes and writes nothing: without a file there is none.
func (l *Ledger) Peek(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if _, err := os.Stat(l.file.path); errors.Is(err, fs.ErrNotExist) {
		return row, nil
	}
	db, err := l.files.Reader(l.to.File)
	if err != nil {
		return row, err
	}
	defer db.Close()
	found := db.QueryRowContext(ctx, "select counter, cursor, paused from gesta_cursors"+ofLane, place(lane)...)
	err = found.Scan(&row.Counter, &row.Cursor, &row.Paused)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return row, err
}

// Commit writes the effects of events and the next cursor.
func (l *Ledger) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	var batch *sqlsink.Batch
	var calls []sqlsink.Call
	var err error
	switch {
	case len(events) == 0:
	case l.plan.Own():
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
			if w.table, err = l.make(ctx, tx, batch.Columns); err != nil {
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
		_, err = tx.ExecContext(ctx, "update gesta_cursors set counter = counter + 1, cursor = ?4, table_name = ?5, mark = ?6"+ofLane, append(place(lane), append([]byte{}, next...), l.plan.Table, t.identity())...)
		return err
	})
}

// Reach tries what a declaration needs, by the code that delivers, and takes all of it back.
func (l *Ledger) Reach(ctx context.Context) error {
	return l.transaction(ctx, false, func(tx *sql.Tx) error {
		if err := makeOwn(ctx, tx); err != nil {
			return err
		}
		w := &writer{ctx: ctx, tx: tx, plan: l.plan, statements: map[string]*sql.Stmt{}}
		if l.plan.Own() {
			return w.tryCalls()
		}
		t, err := l.make(ctx, tx, nil)
		if err != nil {
			return err
		}
		if !t.there {
			return sqlsink.Missing(l.plan.Table, quote(l.plan.Table))
		}
		w.table = t
		if err := l.checkKeys(t); err != nil {
			return err
		}
		return w.tryWrite()
	})
}
