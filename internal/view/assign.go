package view

import "github.com/gesta-db/gesta/internal/resource"

// assign returns the tables that a view needs.
func (r *reconciler) assign(view *resource.Resource) (all []assignment, err error) {
	want, err := r.tables.definitionOf(view)
	if err != nil {
		return nil, err
	}
	r.tables.inspect(func() { all, err = r.assignRoles(want) })
	return all, err
}

// assignRoles implements assign under the read lock.
func (r *reconciler) assignRoles(want definition) (all []assignment, err error) {
	chosen := r.tables.selectTables(&want)
	serving := chosen.serving
	current, err := r.assignTable(chosen.current, want, chosen.version, serving)
	if err != nil {
		return nil, err
	}
	current.def.Serving = serving == nil || serving == current.t || !serving.built() || current.t.built()
	current.def.Serving = current.def.Serving && !want.isPlaceholder()
	if !current.def.Serving && serving != nil {
		old := serving.def
		old.Name = want.Name
		old.Superseded = !serving.computes(&want)
		all = append(all, assignment{t: serving, def: old})
	}
	all = append(all, current)
	if chosen.successor == nil && chosen.successorVersion == nil {
		return all, nil
	}
	successor, err := r.assignTable(chosen.successor, want, chosen.successorVersion, serving)
	if err != nil {
		return nil, err
	}
	successor.def.Successor = true
	return append(all, successor), nil
}

// assignTable returns the assignment of a table that computes a view in a state version, which may be nil. It creates the
// table if t is nil. The caller holds the read lock, and sets the table's role.
func (r *reconciler) assignTable(t *table, want definition, version *uint32, serving *table) (assignment, error) {
	next := want
	if t != nil {
		next = t.def
	} else if serving != nil && serving.plan.Topic == want.Spec.Topic {
		next.StateVersion = serving.def.StateVersion // that of the last handlers, if none is attached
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
		return assignment{t: t, def: next}, nil
	}
	next.FromEvents = needsFold(&next, serving) && !r.o.States.Refolds() // a node that refolds uses no snapshots anyway
	next.FoldID = want.deployment(r.o.States).FoldID
	t, err := r.writer.newTable(next)
	if err != nil {
		return assignment{}, err
	}
	return assignment{t: t, def: next, isNew: true}, nil
}
