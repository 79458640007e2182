package view

import (
	"reflect"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
)

// assignment is the definition that a table is to have.
type assignment struct {
	t   *table
	def definition
	// isNew is set if the table is not in the file yet; see Writer.NewTable.
	isNew bool
	indexPlan
}

// newTable returns a table for an assignment, which has yet to be created. The caller may hold the read lock.
func (w *writer) newTable(d definition) (*table, error) {
	return newTable(w.set.o, w.lastID.Add(1), d)
}

// migrate makes the assigned tables the only ones, in one transaction. If that changes anything, it calls startRunners
// like Install. Only the reconciler calls it.
func (w *writer) migrate(assignments []assignment, startRunners func()) error {
	hideCollidingHistories(assignments)
	all := make([]*table, len(assignments))
	var changed []assignment
	for i, a := range assignments {
		all[i] = a.t
		if err := w.planIndexes(&a); err != nil {
			return err
		}
		if a.isNew || a.changes(a.t) || !reflect.DeepEqual(a.def, a.t.def) {
			changed = append(changed, a)
		}
	}
	dropped := slices.DeleteFunc(slices.Clone(w.set.all), func(t *table) bool { return slices.Contains(all, t) })
	if len(changed)+len(dropped) == 0 {
		return nil
	}
	return w.file.WithConn(func(db *dbfile.Conn) error {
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
func (w *writer) applyMigration(dropped []*table, changed []assignment) {
	for _, a := range changed {
		if a.discards(a.t) {
			w.dropped = append(w.dropped, a.t.erased("")...)
			w.residue = true
		}
		a.t.define(a.def)
		a.t.builds = a.builds
		a.t.outdated = indexes.Without(a.t.outdated, a.removed)
		a.t.changes++
	}
	for _, t := range dropped {
		t.dropped = true
		w.dropped = append(w.dropped, t.erased("")...)
		w.residue = true
	}
}

// hideCollidingHistories keeps a history table under its internal name while a view has its public one. apply prevents
// that for the current definitions, but a table of an earlier one serves until it is replaced.
func hideCollidingHistories(all []assignment) {
	serving := map[string]bool{}
	for i := range all {
		if d := &all[i].def; d.Serving {
			serving[d.Name] = true
		}
	}
	for i := range all {
		d := &all[i].def
		d.HistoryHidden = d.Spec.History && serving[d.Name+resource.HistorySuffix]
	}
}
