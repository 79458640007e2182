package mirrortest

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// Database is an empty database that was created for one test, together with the log that its mirrors follow.
type Database struct {
	*sqlsinktest.Database
	Log
	open func(resource.Table) *Worker
}

// NewDatabase returns the Database for a connection that is independent of the mirrors. dialect returns a new dialect
// for that database each time.
func NewDatabase[C sqlsink.Conn](t *testing.T, db *sql.DB, dialect func(resource.Table) mirror.Dialect[C]) *Database {
	return &Database{Database: &sqlsinktest.Database{T: t, DB: db}, open: func(settings resource.Table) *Worker {
		w, d := &Worker{}, dialect(settings)
		w.Sink = mirror.New[C](&settings, &crashingDialect[C]{d, w})
		t.Cleanup(w.Sink.Close)
		w.describe = func(def *tabledef.Table) (*mirror.Table, error) {
			c, err := d.ConnectReader(t.Context())
			if err != nil {
				return nil, err
			}
			defer c.Release()
			return d.Describe(t.Context(), c, mirror.Name{Schema: d.Naming(c).DefaultSchema, Table: def.Name})
		}
		return w
	}}
}

// Worker delivers events to one lane of a mirror.
type Worker struct {
	Sink subscription.Mirror
	Lane subscription.Lane
	Row  subscription.Row

	db       *Database
	describe func(*tabledef.Table) (*mirror.Table, error)
	// crashIn counts down the points at which a crash is possible. The mirror crashes when it reaches 0.
	crashIn int
	// rejectNotNull makes the target reject new NOT NULL constraints.
	rejectNotNull bool
	// schemaLocks counts the transactions that have taken the schema lock.
	schemaLocks int
}

// Mirror returns a worker of the subscription named copy that has loaded its checkpoint.
func (d *Database) Mirror(settings resource.Table) *Worker {
	d.T.Helper()
	return d.mirrorAs("copy", "copy_1", settings)
}

func (d *Database) mirrorAs(name, id string, settings resource.Table) *Worker {
	d.T.Helper()
	settings.Mirror = true
	w := d.open(settings)
	w.db, w.Lane = d, subscription.Lane{Subscription: id, Name: name, Shard: 1}
	w.must(w.Load())
	return w
}

func (w *Worker) must(err error) {
	w.db.T.Helper()
	if err != nil {
		w.db.T.Fatal(err)
	}
}

// Load loads the checkpoint.
func (w *Worker) Load() (err error) {
	w.Row, err = w.Sink.Load(w.db.T.Context(), w.Lane)
	return err
}

// Deliver commits a batch.
func (w *Worker) Deliver(events []subscription.Event) error {
	next := []byte("next")
	err := w.Sink.Commit(w.db.T.Context(), w.Lane, w.Row, next, events)
	if err == nil {
		w.Row = subscription.Row{Counter: w.Row.Counter + 1, Cursor: next}
	}
	return err
}

// Try appends a commit to the log and delivers it.
func (w *Worker) Try(events ...Event) error { return w.Deliver(w.db.Append(events...)) }

// Write is like Try, but the batch must succeed.
func (w *Worker) Write(events ...Event) {
	w.db.T.Helper()
	w.must(w.Try(events...))
}

// ExpectFailure is like Try, but the batch must fail for the given column, which may be empty.
func (w *Worker) ExpectFailure(fault subscription.Fault, column string, events ...Event) *subscription.Failure {
	w.db.T.Helper()
	return wantFailure(w.db.T, w.Try(events...), fault, column)
}

func wantFailure(t *testing.T, err error, fault subscription.Fault, column string) *subscription.Failure {
	t.Helper()
	var f *subscription.Failure
	if !errors.As(err, &f) || f.Fault != fault || f.Column != column {
		t.Fatalf("got %#v, want fault %d for column %q", err, fault, column)
	}
	return f
}

// Scan returns the rows of a table's copy, sorted and in the form of Expect.
func (w *Worker) Scan(t *tabledef.Table) (rows []string, err error) {
	r, err := w.Sink.ReadTables(w.db.T.Context(), w.Lane.Subscription)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	err = r.Scan(w.db.T.Context(), t, func(row tabledef.Row) error {
		rows = append(rows, format(t, row))
		return nil
	})
	slices.Sort(rows)
	return rows, err
}

// format joins the values of a row, in the spelling that the suite's events use.
func format(t *tabledef.Table, row tabledef.Row) string {
	values := make([]string, len(row))
	for i, v := range row {
		var parsed any
		switch typ := t.Columns[i].Type; {
		case v == nil:
			values[i] = "null"
		case string(v) == "null":
			values[i] = JSONNull
		case typ.Kind == tabledef.Decimal:
			values[i] = sqltable.ShortDecimal(string(mirror.Text(v)))
		case typ.Kind == tabledef.JSON && json.Unmarshal(v, &parsed) == nil:
			compact, _ := json.Marshal(parsed) // it was just parsed
			values[i] = string(compact)
		case v[0] == '"':
			values[i] = quote(string(mirror.Text(v)))
		default:
			values[i] = string(v)
		}
	}
	return strings.Join(values, ", ")
}

// Expect checks the rows of a table's copy, in any order. A row consists of JSON values, separated by ", ".
func (w *Worker) Expect(t *tabledef.Table, want ...string) {
	w.db.T.Helper()
	got, err := w.Scan(t)
	w.must(err)
	if slices.Sort(want); !slices.Equal(got, want) {
		w.db.T.Fatalf("table %s has\n%s\nwant\n%s", t.Name, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// ExpectColumns checks the columns of a table's copy, in the form "id!, name". The mark means NOT NULL.
func (w *Worker) ExpectColumns(t *tabledef.Table, want string) {
	w.db.T.Helper()
	table, err := w.describe(t)
	w.must(err)
	var names []string
	if table != nil {
		for _, c := range table.Columns {
			names = append(names, c.Name+map[bool]string{true: "!"}[c.NotNull])
		}
	}
	if got := strings.Join(names, ", "); got != want {
		w.db.T.Fatalf("table %s has the columns %q, want %q", t.Name, got, want)
	}
}

var errCrash = &subscription.Failure{Fault: subscription.FaultSink, Message: "simulated crash"}

// crashingDialect abandons a call before or after one of its writes.
type crashingDialect[C sqlsink.Conn] struct {
	mirror.Dialect[C]
	worker *Worker
}

func (d *crashingDialect[C]) around(write func() error) error {
	if d.worker.crashIn--; d.worker.crashIn == 0 {
		return errCrash
	}
	err := write()
	if d.worker.crashIn--; d.worker.crashIn == 0 {
		return errCrash
	}
	return err
}

func (d *crashingDialect[C]) Alter(ctx context.Context, c C, t *mirror.Table, step mirror.Step) error {
	if d.worker.rejectNotNull && step.Op == mirror.SetNotNull {
		return &subscription.Failure{Fault: subscription.FaultSink, Message: "permission denied"}
	}
	err := d.around(func() error { return d.Dialect.Alter(ctx, c, t, step) })
	if err != nil && !subscription.IsClassified(err) {
		return fmt.Errorf("%+v: %w", step, err)
	}
	return err
}

func (d *crashingDialect[C]) LockSchema(ctx context.Context, c C) error {
	d.worker.schemaLocks++
	return d.Dialect.LockSchema(ctx, c)
}

func (d *crashingDialect[C]) CreateTable(ctx context.Context, c C, t *mirror.Table) error {
	return d.around(func() error { return d.Dialect.CreateTable(ctx, c, t) })
}

func (d *crashingDialect[C]) Clear(ctx context.Context, c C, t *mirror.Table) error {
	return d.around(func() error { return d.Dialect.Clear(ctx, c, t) })
}

func (d *crashingDialect[C]) SaveCheckpoint(ctx context.Context, c C, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	return d.around(func() error { return d.Dialect.SaveCheckpoint(ctx, c, lane, locked, next) })
}
