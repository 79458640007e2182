package maintain

import (
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// assign returns the tables that a view needs.
func (r *Reconciler) assign(view *resource.Resource) (all []tables.Assignment, err error) {
	want, err := r.tables.DefinitionOf(view)
	if err != nil {
		return nil, err
	}
	r.tables.Inspect(func() { all, err = r.assignRoles(want) })
	return all, err
}

// assignRoles implements assign under the read lock.
func (r *Reconciler) assignRoles(want tables.Definition) (all []tables.Assignment, err error) {
	chosen := r.tables.SelectTables(&want)
	serving := chosen.Serving
	current, err := r.assignTable(chosen.Current, want, chosen.Version, serving)
	if err != nil {
		return nil, err
	}
	// A new table serves once it is built, or at once if no complete one exists. If a definition is corrected at 40% of
	// its first build, finishing the old table would only delay the new one.
	current.Def.Serving = serving == nil || serving == current.Table || !serving.IsBuilt() || current.Table.IsBuilt()
	current.Def.Serving = current.Def.Serving && !want.IsPlaceholder()
	if !current.Def.Serving && serving != nil {
		old := serving.Def
		old.Name = want.Name
		old.Superseded = !serving.Computes(&want)
		all = append(all, tables.Assignment{Table: serving, Def: old})
	}
	all = append(all, current)
	if chosen.Successor == nil && chosen.SuccessorVersion == nil {
		return all, nil
	}
	successor, err := r.assignTable(chosen.Successor, want, chosen.SuccessorVersion, serving)
	if err != nil {
		return nil, err
	}
	successor.Def.Successor = true
	return append(all, successor), nil
}

// assignTable returns the assignment of a table that computes a view in a state version, which may be nil. It creates the
// table if t is nil. The caller holds the read lock, and sets the table's role.
func (r *Reconciler) assignTable(
	t *tables.Table, want tables.Definition, version *uint32, serving *tables.Table,
) (tables.Assignment, error) {
	next := want
	if t != nil {
		next = t.Def
	} else if serving != nil && serving.Plan.Topic == want.Spec.Topic {
		// This is the version of the last handlers, if none is attached. A view that is edited while those of version 2
		// restart must not be built from snapshots of version 1; see stateSourceOf.
		next.StateVersion = serving.Def.StateVersion
	}
	next.Name = want.Name
	next.Layout = want.Layout // it produces the same rows
	next.Serving = false
	next.Successor = false
	if version != nil {
		next.StateVersion = *version
	}
	next.Spec = want.Spec // only the indexes can differ
	if t != nil {
		return tables.Assignment{Table: t, Def: next}, nil
	}
	next.FromEvents = tables.NeedsFold(&next, serving) && !r.o.States.Refolds() // a node that refolds uses no snapshots anyway
	next.FoldID = want.Deployment(r.o.States).FoldID
	t, err := r.writer.NewTable(next)
	if err != nil {
		return tables.Assignment{}, err
	}
	return tables.Assignment{Table: t, Def: next, IsNew: true}, nil
}
