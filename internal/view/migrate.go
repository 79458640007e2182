package view

import (
	"reflect"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
)

// assignment is the definition that a table is to have.
type assignment struct {
	t   *table
	def definition
	// isNew is set if the table is not in the file yet.
	isNew bool
	indexPlan
}

// migrate makes the assigned tables the only ones, in one transaction.
func (r *reconciler) migrate(all []assignment) error {
	tables := make([]*table, len(all))
	var changed []assignment
	for i, a := range all {
		tables[i] = a.t
		if err := r.planIndexes(&a); err != nil {
			return err
		}
		if a.isNew || a.changes(a.t) || !reflect.DeepEqual(a.def, a.t.def) {
			changed = append(changed, a)
		}
	}
	dropped := slices.DeleteFunc(slices.Clone(r.tables.all), func(t *table) bool { return slices.Contains(tables, t) })
	if len(changed)+len(dropped) == 0 {
		return nil
	}
	f := r.tables.file
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.newSchemaChange(r.o)
	return r.tables.transact(f, func() error { return c.migrate(dropped, changed) }, func() {
		for _, a := range changed {
			if a.discards(a.t) {
				f.dropped = append(f.dropped, a.t.erased("")...)
				f.residue = true
			}
			a.t.def = a.def
			a.t.builds = a.builds
			a.t.outdated = without(a.t.outdated, a.removed)
			a.t.changes++
			clear(a.t.upserts)
		}
		for _, t := range dropped {
			t.dropped = true
			f.dropped = append(f.dropped, t.erased("")...)
		}
		f.residue = f.residue || len(dropped) > 0
		f.discarded = slices.Concat(f.discarded, c.discarded)
		r.tables.replace(f, tables)
		r.scheduler.startNewTables()
		signal(r.wakeIndexer)
		signal(r.wakeDropper)
	})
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
