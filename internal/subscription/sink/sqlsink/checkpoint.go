package sqlsink

import (
	"bytes"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TableID distinguishes a table from an earlier one with the same name.
type TableID = sqltable.ID

// Checkpoint is a lane's row, locked by the current transaction.
type Checkpoint struct {
	subscription.Row
	// Stored is the table that the checkpoint belongs to, and Current the table that now has the configured name.
	Stored, Current TableID
	// Saved is set if the row names a table, as it does after any write but a pause.
	Saved bool
	// Guard is the Table.Guard of the description that the batch relies on.
	Guard string

	label string // the name that the row has for its table
}

// TableLost reports whether the checkpoint's table has been dropped or replaced.
func (r *Checkpoint) TableLost() bool { return r.Stored.Exists && r.Stored != r.Current }

// retired reports whether the row belongs to a rebuild that has finished or was abandoned.
func (r *Checkpoint) retired() bool { return r.Paused && r.Saved && len(r.Cursor) == 0 }

// Check returns ErrCheckpointConflict if the row differs from the worker's copy or does not permit writing that many
// events. The counter alone is not sufficient: while an address moves, a pool has connections to two servers, whose
// counters can be equal at different positions.
func (r *Checkpoint) Check(known subscription.Row, events int) error {
	differs := r.Counter != known.Counter || !bytes.Equal(r.Cursor, known.Cursor)
	if differs || (r.Paused && events > 0) || (r.TableLost() && !known.Lost) {
		return subscription.ErrCheckpointConflict
	}
	return nil
}

// LockConcurrently runs lock in the background while it calls concurrently, so that events are mapped during a round
// trip. It waits for lock even if concurrently panics, because the connection must be idle before it is released.
func LockConcurrently(lock func() (*Checkpoint, error), concurrently func()) (*Checkpoint, error) {
	var r *Checkpoint
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer errs.Recover(&err)
		r, err = lock()
	}()
	defer func() { <-done }()
	concurrently()
	<-done
	return r, err
}
