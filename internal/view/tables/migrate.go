package tables

import (
	"reflect"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
)

// Assignment is the definition that a table is to have.
type Assignment struct {
	Table *Table
	Def   Definition
	// IsNew is set if the table is not in the file yet; see Writer.NewTable.
	IsNew bool
	indexPlan
}

// NewTable returns a table for an assignment, which has yet to be created. The caller may hold the read lock.
func (w *Writer) NewTable(d Definition) (*Table, error) {
	return newTable(w.set.o, w.lastID.Add(1), d)
}

// Migrate makes the assigned tables the only ones, in one transaction. If that changes anything, it calls startRunners
// like Install. Only the reconciler calls it.
func (w *Writer) Migrate(assignments []Assignment, startRunners func()) error {
	hideCollidingHistories(assignments)
	all := make([]*Table, len(assignments))
	var changed []Assignment
	for i, a := range assignments {
		all[i] = a.Table
		if err := w.planIndexes(&a); err != nil {
			return err
		}
		if a.IsNew || a.changes(a.Table) || !reflect.DeepEqual(a.Def, a.Table.Def) {
			changed = append(changed, a)
		}
	}
	dropped := slices.DeleteFunc(slices.Clone(w.set.all), func(t *Table) bool { return slices.Contains(all, t) })
	if len(changed)+len(dropped) == 0 {
		return nil
	}
	return w.File.WithConn(func(db *dbfile.Conn) error {
		c := w.newSchemaChange(db)
		return w.set.transact(db, func() error { return c.migrate(dropped, changed) }, func() {
			w.applyMigration(dropped, changed)
			w.discarded = slices.Concat(w.discarded, c.discarded)
			w.set.replace(w, all)
			startRunners()
		})
	})
}

// applyMigration changes the tables in memory, after the commit. The caller holds both locks.
func (w *Writer) applyMigration(dropped []*Table, changed []Assignment) {
	for _, a := range changed {
		if a.discards(a.Table) {
			w.dropped = append(w.dropped, a.Table.erased("")...)
			w.residue = true
		}
		a.Table.define(a.Def)
		a.Table.builds = a.builds
		a.Table.changes++
	}
	for _, t := range dropped {
		t.dropped = true
		w.dropped = append(w.dropped, t.erased("")...)
		w.residue = true
	}
}

// hideCollidingHistories keeps a history table under its internal name while a view has its public one. apply prevents
// that for the current definitions, but a table of an earlier one serves until it is replaced.
//
// Suppose that one apply removes the history of orders, and adds a view named orders_history. The old table of orders
// serves during its rebuild, so creating the new view would fail because its name is taken.
func hideCollidingHistories(all []Assignment) {
	serving := map[string]bool{}
	for i := range all {
		if d := &all[i].Def; d.Serving {
			serving[d.Name] = true
		}
	}
	for i := range all {
		d := &all[i].Def
		d.HistoryHidden = d.Spec.History && serving[d.Name+resource.HistorySuffix]
	}
}
