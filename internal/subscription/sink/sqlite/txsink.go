package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"io/fs"
	"os"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a file. It may be used by several lanes, whose batches are serialized.
type TxSink struct {
	*sqlsink.Sink[*session]
	dialect *dialect
}

var _ subscription.Rebuilder = (*TxSink)(nil)

// dialect implements sqlsink.Dialect for one subscription.
type dialect struct {
	files *Files
	file  *file
	plan  *sqlsink.Plan
	// live is the name of the live table while the target is a shadow table, and "" otherwise.
	live string
}

// Open returns the sink for a subscription. An error means that the definition is invalid or the directory is unusable.
func (f *Files) Open(s *resource.Subscription) (subscription.TxSink, error) {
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
	d := &dialect{files: f, file: of, plan: plan}
	if to.Mirror {
		return &mirrorSink{mirror.New[*session](&to.Table, mirrorDialect{d}), d}, nil
	}
	return &TxSink{sqlsink.New(plan, d), d}, nil
}

// Peek returns the lane's row without creating or writing anything. If the file does not exist, the row is empty.
func (s *TxSink) Peek(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	return s.dialect.peek(ctx, lane)
}

func (d *dialect) peek(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if _, err := os.Stat(d.file.path); errors.Is(err, fs.ErrNotExist) {
		return row, nil
	}
	db, err := d.files.Reader(d.file.name)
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

// Close releases the reference to the file.
func (d *dialect) Close() { d.files.release(d.file) }

// Connect returns a session. It does not wait for the file's connection until a transaction begins.
func (d *dialect) Connect(context.Context) (*session, error) { return &session{file: d.file}, nil }

// ConnectReader opens the file read-only.
func (d *dialect) ConnectReader(context.Context) (*session, error) {
	if _, err := os.Stat(d.file.path); errors.Is(err, fs.ErrNotExist) {
		return nil, &subscription.Failure{Fault: subscription.FaultSink,
			Message: "file " + d.file.name + " does not exist on this node; wait until the subscription has started"}
	}
	db, err := d.files.Reader(d.file.name)
	return &session{file: d.file, reader: db}, err
}

// ClearCache does nothing, because the schema is read in every transaction.
func (*dialect) ClearCache() {}

// Name returns the target table's name as configured, and quoted.
func (d *dialect) Name() (configured, quoted string) { return d.plan.Table, quote(d.plan.Table) }

// Check creates any missing tables and compiles the statements of a batch, in a transaction that is never committed.
func (d *dialect) Check(ctx context.Context, s *session) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	if d.plan.Custom() {
		return d.tryCalls(ctx, s)
	}
	t, err := d.prepare(ctx, s.tx, nil)
	if err != nil {
		return err
	}
	if !t.exists {
		return sqlsink.Missing(d.Name())
	}
	if err := d.checkKeys(t); err != nil {
		return err
	}
	return d.tryWrite(ctx, s, t)
}
