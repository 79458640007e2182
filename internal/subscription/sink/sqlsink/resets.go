package sqlsink

import (
	"context"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/subscription"
)

// A cleared column is reset to its default. Only the database knows whether its constraints and triggers accept that, and
// a reset must not fail a delivery. A rejected batch is therefore written again in the next mode.
type resetMode int

const (
	resetAll resetMode = iota
	// resetAccepted uses savepoints to find the resets that the database accepts.
	resetAccepted
	// resetNone is for a rejection that a savepoint cannot contain, or that no single row causes.
	resetNone
)

// Savepoint is the name of the savepoint that Session.RollbackToSavepoint restores.
const Savepoint = "gesta_reset"

const (
	reasonNoDefault  = "the column accepts neither NULL nor a default"
	reasonRejected   = "a constraint, a trigger or a missing privilege prevents clearing it"
	reasonUnrecorded = "only a rebuild can show whether it belongs to the subscription or to another writer"
)

// isRejection reports whether the database has refused the rows of a statement.
func (s *Sink[S]) isRejection(err error) bool {
	var f *subscription.Failure
	if !errors.As(s.dialect.Failure(err), &f) || f.Code == "" {
		return false
	}
	isOfRows := f.Fault == subscription.FaultEvent || (f.Fault == subscription.FaultUnknown && !f.MayBeOutage)
	return isOfRows || s.isDenied(err)
}

// resetWriter is the Writer for a batch that copies states.
type resetWriter[S Session] struct {
	Writer
	*Work
	sink    *Sink[S]
	session S
	rows    *Rows
	// names lists the table's columns that the batch may clear, as the plan or the states spell them.
	names  []string
	fields map[string]*Field
	// unrecorded lists the columns that either this subscription or another writer may have filled.
	unrecorded []string
	// withheld has the parents whose lists are cleared, unless the mode is resetAll.
	withheld [][]string
	// lastKept is the column that was last rejected.
	lastKept *Field
}

func (s *Sink[S]) newResetWriter(c S, w *Work, r *Rows, to Writer, recorded []string) Writer {
	b := w.Batch
	var declared []string
	if b.ClearsMembers() {
		declared = b.clearing.declaredMembers()
	}
	names := slices.Concat(b.Columns, recorded, declared)
	rw := &resetWriter[S]{Writer: to, Work: w, sink: s, session: c, rows: r, fields: map[string]*Field{}}
	for _, name := range names {
		f := w.Table.Find(name)
		if f != nil && !f.Generated && !slices.Contains(r.Keys, f) && rw.fields[name] == nil {
			rw.names = append(rw.names, name)
			rw.fields[name] = f
		}
	}
	if len(declared) == 0 && slices.Contains(recorded, unrecordedColumns) {
		rw.unrecorded = otherColumns(w.Table, slices.Concat(r.Keys, w.Table.named(rw.names)))
	}
	w.hasResets = slices.ContainsFunc(b.lists, func(l itemList) bool { return l.isCleared })
	if w.resets != resetAll {
		rw.withheld = b.withholdClearedLists(encoderOf(to, r.Keys))
	}
	return rw
}

// otherColumns returns the names of a table's writable columns, except for some.
func otherColumns(t *Table, except []*Field) (names []string) {
	for _, f := range t.Columns {
		if !f.Generated && !slices.Contains(except, f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// Apply writes the changes with the resets that the mode permits.
func (w *resetWriter[S]) Apply(ctx context.Context, changes []*Change) error {
	for _, c := range changes {
		w.findResets(c)
	}
	if w.resets != resetAccepted {
		if len(w.withheld) > 0 {
			w.Batch.Keep(splitColumn, reasonRejected)
		}
		return w.Writer.Apply(ctx, changes)
	}
	if err := w.session.Exec(ctx, w.sink.syntax.CheckImmediately...); err != nil {
		return err
	}
	tryChanges := func(part []*Change) (bool, error) {
		return w.try(ctx, func() error { return w.Writer.Apply(ctx, part) })
	}
	if err := bisect(changes, tryChanges, func(c *Change) error { return w.applyRejected(ctx, c) }); err != nil {
		return err
	}
	tryParents := func(part [][]string) (bool, error) {
		return w.try(ctx, func() error { return w.DeleteMatching(ctx, w.rows.Keys[:len(part[0])], part) })
	}
	return bisect(w.withheld, tryParents, func([]string) error {
		w.Batch.Keep(splitColumn, reasonRejected)
		return nil
	})
}

// findResets sets the columns that a change resets.
func (w *resetWriter[S]) findResets(c *Change) {
	for _, name := range w.Batch.Cleared(c, w.unrecorded) {
		w.Batch.Keep(name, reasonUnrecorded)
	}
	for _, name := range w.Batch.Cleared(c, w.names) {
		switch f := w.fields[name]; {
		case slices.Contains(c.reset, f), w.writes(c.last, f): // under a name that differs in case
		case f.Required, f.Identity, f.AutoIncrement:
			w.Batch.Keep(f.Name, reasonNoDefault)
		case w.resets == resetNone:
			w.Batch.Keep(f.Name, reasonRejected)
		default:
			c.reset = append(c.reset, f)
			w.hasResets = true
		}
	}
}

func (w *resetWriter[S]) writes(t *Touch, f *Field) bool {
	for i, column := range w.rows.Columns {
		if column == f && t.hasValue(i) {
			return true
		}
	}
	return false
}

// applyRejected writes a change with a part of its resets. It first omits only one, because a constraint can also
// require a reset, as for the members of a oneof.
func (w *resetWriter[S]) applyRejected(ctx context.Context, c *Change) error {
	all := c.reset
	if i := slices.Index(all, w.lastKept); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	apply := func() error { return w.Writer.Apply(ctx, []*Change{c}) }
	for i, f := range all {
		c.reset = slices.Concat(all[:i], all[i+1:])
		isAccepted, err := w.try(ctx, apply)
		if isAccepted || err != nil {
			w.keep(f)
			return err
		}
	}
	c.reset = nil
	if err := w.flush(ctx, apply); err != nil {
		return err
	}
	for _, f := range all {
		c.reset = append(c.reset, f)
		isAccepted, err := w.try(ctx, apply)
		if err != nil {
			return err
		}
		if !isAccepted {
			c.reset = c.reset[:len(c.reset)-1]
			w.keep(f)
		}
	}
	return nil
}

func (w *resetWriter[S]) keep(f *Field) {
	w.Batch.Keep(f.Name, reasonRejected)
	w.lastKept = f
}

// try calls write, and undoes its statements if the database rejects one.
func (w *resetWriter[S]) try(ctx context.Context, write func() error) (isAccepted bool, _ error) {
	if err := w.session.Exec(ctx, "savepoint "+Savepoint); err != nil {
		return false, err
	}
	err := w.flush(ctx, write)
	if err != nil && (!w.sink.isRejection(err) || w.session.RollbackToSavepoint(ctx) != nil) {
		return false, err
	}
	return err == nil, w.session.Exec(ctx, "release savepoint "+Savepoint)
}

// flush calls write, and sends the statements that it has queued.
func (w *resetWriter[S]) flush(ctx context.Context, write func() error) error {
	if err := write(); err != nil {
		return err
	}
	_, err := w.session.Select(ctx, "select 1")
	return err
}

// bisect tries all items together, then each half in the same way. It calls rejected for an item that fails alone.
func bisect[T any](items []T, try func([]T) (bool, error), rejected func(T) error) error {
	if len(items) == 0 {
		return nil
	}
	isAccepted, err := try(items)
	switch {
	case isAccepted || err != nil:
		return err
	case len(items) == 1:
		return rejected(items[0])
	}
	if err := bisect(items[:len(items)/2], try, rejected); err != nil {
		return err
	}
	return bisect(items[len(items)/2:], try, rejected)
}
