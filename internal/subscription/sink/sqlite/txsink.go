package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"io/fs"
	"os"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a file. It may be used by several lanes, whose batches are serialized.
type TxSink struct {
	*sqlsink.Sink[*Session]
	dialect *Dialect
}

var _ subscription.Rebuilder = (*TxSink)(nil)

// Dialect implements sqlsink.Dialect for one subscription.
type Dialect struct {
	*sqlsink.Cursors[*Session]
	files *Files
	file  *file
	plan  *sqlsink.Plan
}

// Open returns the sink for a subscription that is not a mirror. An error means that the definition is invalid or the
// directory is unusable.
func (f *Files) Open(s *resource.Subscription) (subscription.TxSink, error) {
	if s.IsMirror() {
		return nil, sqlsink.ErrMirror
	}
	d, err := f.OpenDialect(s)
	if err != nil {
		return nil, err
	}
	return &TxSink{sqlsink.New(d.plan, d, d.Cursors), d}, nil
}

// OpenDialect is like Open, but returns the dialect, on which a mirror builds. The caller must close it.
func (f *Files) OpenDialect(s *resource.Subscription) (*Dialect, error) {
	to := s.To.SQLite
	plan, err := syntax.Compile(&to.Table, "to.sqlite", s.WithState)
	if err != nil {
		return nil, err
	}
	of, err := f.acquire(to.File)
	if err != nil {
		return nil, err
	}
	created := func(context.Context, *Session) error { return nil } // by Session.Begin
	return &Dialect{sqlsink.NewCursors(syntax, sqlitetable.Quote, created), f, of, plan}, nil
}

// Peek returns the lane's row without creating or writing anything. If the file does not exist, the row is empty.
func (s *TxSink) Peek(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	return s.dialect.Peek(ctx, lane)
}

// Peek implements TxSink.Peek.
func (d *Dialect) Peek(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if _, err := os.Stat(d.file.path); errors.Is(err, fs.ErrNotExist) {
		return row, nil
	}
	db, err := d.files.Reader(d.file.name)
	if err != nil {
		return row, err
	}
	defer db.Close()
	found := db.QueryRowContext(ctx, "select counter, cursor, paused from gesta_cursors"+d.WhereLane(lane))
	err = found.Scan(&row.Counter, &row.Cursor, &row.Paused)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return row, err
}

// Close releases the reference to the file.
func (d *Dialect) Close() { d.files.release(d.file) }

// Connect returns a session. It does not wait for the file's connection until a transaction begins.
func (d *Dialect) Connect(context.Context) (*Session, error) { return &Session{file: d.file}, nil }

// ConnectReader opens the file read-only.
func (d *Dialect) ConnectReader(context.Context) (*Session, error) {
	if _, err := os.Stat(d.file.path); errors.Is(err, fs.ErrNotExist) {
		return nil, &subscription.Failure{Fault: subscription.FaultSink,
			Message: "file " + d.file.name + " does not exist on this node; wait until the subscription has started"}
	}
	db, err := d.files.Reader(d.file.name)
	return &Session{file: d.file, Reader: db}, err
}
