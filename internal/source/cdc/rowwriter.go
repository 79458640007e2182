package cdc

import (
	"context"

	"github.com/gesta-db/gesta/internal/source"
)

// RowWriter groups the rows of a snapshot into batches that fit into a commit.
type RowWriter struct {
	// Progress, if set, returns the checkpoint update for a batch that ends with the given row.
	Progress func(row []Cell) Patch
	// Pending holds the events that are not queued yet.
	Pending []source.Event

	queue      *Queue
	translator Translator
	bounds     Bounds
	at         Position
	splitter   Splitter
	previous   []Cell
}

// NewRowWriter returns a writer for the rows that were read at a position. commit holds the limits of a commit.
func NewRowWriter(q *Queue, to Translator, commit Bounds, at Position) *RowWriter {
	bounds := Bounds{Events: min(SnapshotEvents, commit.Events), Bytes: min(SnapshotBytes, commit.Bytes)}
	return &RowWriter{queue: q, translator: to, bounds: bounds, at: at}
}

// Add appends the events of a change, and queues the earlier ones if it does not fit into their batch.
func (w *RowWriter) Add(ctx context.Context, c *Change) (err error) {
	before := len(w.Pending)
	w.Pending = w.translator.Append(w.Pending, c, w.at)
	if w.splitter.Split(w.Pending, before, w.bounds) {
		b := source.Batch{Events: w.Pending[:before:before]}
		if w.Progress != nil {
			b.Patch = w.Progress(w.previous).Bytes()
		}
		w.Pending = append(make([]source.Event, 0, before+1), w.Pending[before:]...)
		_, err = w.queue.Put(ctx, b, 0)
	}
	w.previous = c.New
	return err
}

// AddRow is like Add for a row that was read. Cells that follow the relation's columns are passed only to Progress.
func (w *RowWriter) AddRow(ctx context.Context, rel *Relation, row []Cell) error {
	err := w.Add(ctx, &Change{Op: Read, Relation: rel, New: row[:len(rel.Columns)]})
	w.previous = row
	return err
}

// FirstBatch returns how many of the rows AddRow would put into the first batch.
func (w *RowWriter) FirstBatch(rel *Relation, rows [][]Cell) int {
	var events []source.Event
	var splitter Splitter
	for n, row := range rows {
		before := len(events)
		events = w.translator.Append(events, &Change{Op: Read, Relation: rel, New: row[:len(rel.Columns)]}, w.at)
		if splitter.Split(events, before, w.bounds) {
			return n
		}
	}
	return len(rows)
}

// Flush queues the remaining events with a checkpoint update, which may be nil.
func (w *RowWriter) Flush(ctx context.Context, update Patch) (err error) {
	b := source.Batch{Events: w.Pending}
	if w.Pending = nil; update != nil {
		b.ForceCheckpoint, b.Patch = true, update.Bytes()
	}
	if len(b.Events) > 0 || b.ForceCheckpoint {
		_, err = w.queue.Put(ctx, b, 0)
	}
	return err
}
