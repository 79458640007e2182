package sqlsinktest

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Orders is a table mapping with one row per stream.
const Orders = `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total", "paid_at": "recorded"},
	"delete": "type == \"Gone\""}`

// CopyTo returns the table mapping that replicates a captured table whose key is id.
func CopyTo(table string) string {
	return `{"table": "` + table + `", "upsert": {"id": "data.key.id"}, "columns": "data.after",
		"delete": "type == \"RowDeleted\""}`
}

// Captured returns a change event. id is a JSON value, and fields lists the JSON members for the other columns.
func Captured(typ, id, fields string) Event {
	return Event{typ, id, `{"key": {"id": ` + id + `}, "after": {"id": ` + id + `, ` + fields + `}}`}
}

// Lane returns the first lane of a subscription on shard 1.
func Lane(sub string) subscription.Lane { return subscription.Lane{Subscription: sub, Shard: 1} }

// Table parses a table mapping.
func Table(t testing.TB, mapping string) (table resource.Table) {
	t.Helper()
	if err := json.Unmarshal([]byte(mapping), &table); err != nil {
		t.Fatal(err)
	}
	return table
}

// Event is the type, key and data of an event in the topic orders.
type Event [3]string

// Worker delivers events to one lane of a sink, as a subscription's worker does.
type Worker struct {
	Lane subscription.Lane
	// Row is the worker's copy of the checkpoint.
	Row subscription.Row
	// Offset is the offset and revision of the last event.
	Offset uint64

	t    testing.TB
	sink subscription.TxSink
}

// NewWorker returns a worker that has loaded its checkpoint.
func NewWorker(t testing.TB, sink subscription.TxSink, lane subscription.Lane) *Worker {
	t.Helper()
	w := &Worker{t: t, sink: sink, Lane: lane}
	w.Reload()
	return w
}

// Reload loads the checkpoint. It retries after transient failures, such as another session's lock.
func (w *Worker) Reload() {
	w.t.Helper()
	row, err := w.sink.Load(w.t.Context(), w.Lane)
	for transient(err) {
		row, err = w.sink.Load(w.t.Context(), w.Lane)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.Row = row
}

func transient(err error) bool {
	var f *subscription.Failure
	return errors.As(err, &f) && f.Fault == subscription.FaultTransient
}

// Events encodes events at the next offsets.
func (w *Worker) Events(all ...Event) (encoded []subscription.Event) {
	w.t.Helper()
	for _, e := range all {
		w.Offset++
		of := eventwire.Event{ID: fmt.Sprint("e", w.Offset), Type: e[0], Data: []byte(e[2]), Tags: []string{"eu", `a"b`}}
		if of.Type == "gesta.deleted" { // also deletes the stream's history
			of.Data, of.Metadata = nil, map[string]string{"removes_history": "true"}
		}
		recorded := time.Date(2026, 1, 2, 3, 4, 5, 123456789, time.UTC).Add(time.Duration(w.Offset))
		d := subscription.Event{Recorded: eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &of),
			w.Offset, w.Offset, []byte("orders"), []byte(e[1]), recorded.UnixNano())}
		if err := eventwire.ViewRecorded(d.Recorded, &d.View); err != nil {
			w.t.Fatal(err)
		}
		encoded = append(encoded, d)
	}
	return encoded
}

// Try commits a batch, with a cursor of the form "at 7".
func (w *Worker) Try(all ...Event) error {
	events := w.Events(all...)
	next := fmt.Append(nil, "at ", w.Offset)
	err := w.sink.Commit(w.t.Context(), w.Lane, w.Row, next, events)
	if err == nil {
		w.Row = subscription.Row{Counter: w.Row.Counter + 1, Cursor: next}
	}
	return err
}

// Write is like Try, but the batch must succeed.
func (w *Worker) Write(all ...Event) {
	w.t.Helper()
	if err := w.Try(all...); err != nil {
		w.t.Fatal(err)
	}
}

// Advance commits a batch with a real cursor, which a rebuild can compare with another, and reloads the checkpoint.
func (w *Worker) Advance(all ...Event) {
	w.t.Helper()
	w.commitWithCursor(all...)
	w.Reload()
}

// commitWithCursor is like Advance, but does not reload the checkpoint.
func (w *Worker) commitWithCursor(all ...Event) {
	w.t.Helper()
	events := w.Events(all...)
	at := subscription.Checkpoint{Position: position.Position{Shard: 1, History: 1, Offset: w.Offset}, Reached: w.Offset}
	if err := w.sink.Commit(w.t.Context(), w.Lane, w.Row, at.Encode(), events); err != nil {
		w.t.Fatal(err)
	}
}

// wantCheckpointConflict asserts that a batch fails with ErrCheckpointConflict.
func (w *Worker) wantCheckpointConflict(all ...Event) {
	w.t.Helper()
	if err := w.Try(all...); !errors.Is(err, subscription.ErrCheckpointConflict) {
		w.t.Fatalf("got %v, want ErrMoved", err)
	}
}

// WantFailure asserts that err is a Failure with the given fault and code.
func WantFailure(t testing.TB, err error, fault subscription.Fault, code string) *subscription.Failure {
	t.Helper()
	var f *subscription.Failure
	if !errors.As(err, &f) || f.Fault != fault || f.Code != code {
		t.Fatalf("got %#v, want fault %d, code %q", err, fault, code)
	}
	return f
}
