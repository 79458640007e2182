package view

import (
	"cmp"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
)

// tableIndex is a b-tree index of a table or of its history, or the table's full-text index. A method that runs during a
// schema change takes the definition whose names the table then has.
type tableIndex interface {
	// id distinguishes the indexes of one table.
	id() string
	// source returns the quoted name of the indexed table.
	source(d *definition) string
	// sortKey returns the expressions by which entries are ordered. The last is rowid.
	sortKey() []string
	// isStored reports whether the file has the index in the form that this release creates.
	isStored(f *file) (bool, error)

	// create indexes all rows at once.
	create(f *file, d *definition) error
	drop(c *schemaChange, d *definition) error

	// createHidden creates an empty index in a hidden table.
	createHidden(f *file, h *hiddenTable) error
	// openHidden returns the writer of that index, for one transaction.
	openHidden(f *file, h *hiddenTable) (indexWriter, error)
	// adopt moves that index to the table, once it is complete.
	adopt(f *file, d *definition, h *hiddenTable) error
}

// indexWriter writes to an index that is being built.
type indexWriter interface {
	// add indexes the first n of the rows, at least one, except those that have been indexed or deleted.
	add(rowids []int64) (n int, err error)
	// update replaces the entries that the build's triggers have listed with those of the current rows.
	update() error
}

// allIndexes returns the indexes that the table has under a spec.
func (t *table) allIndexes(spec *resource.View) (all []tableIndex) {
	add := func(of indexedTable) {
		for _, x := range t.indexes(of, spec.Indexes) {
			all = append(all, without([]tableIndex{treeIndex{t, of, x}}, all)...)
		}
	}
	add(ofRows)
	if t.history {
		add(ofHistory)
	}
	if len(spec.Search) > 0 {
		all = append(all, searchIndex{t, spec.Search})
	}
	return all
}

// without returns the indexes in all that are not in excluded.
func without(all, excluded []tableIndex) []tableIndex {
	return slices.DeleteFunc(slices.Clone(all), func(x tableIndex) bool {
		return slices.ContainsFunc(excluded, func(other tableIndex) bool { return other.id() == x.id() })
	})
}

// findOutdatedIndexes sets t.outdated for a table that was loaded from the file.
func (t *table) findOutdatedIndexes(f *file) error {
	for _, x := range t.allIndexes(&t.def.Spec) {
		isStored, err := x.isStored(f)
		if err != nil {
			return err
		}
		if !isStored {
			t.outdated = append(t.outdated, x)
		}
	}
	return nil
}

// hasIndexesOf reports whether the table has exactly the indexes of a spec. Like the next two methods, it requires the
// read lock outside the reconciler.
func (t *table) hasIndexesOf(spec *resource.View) bool {
	have := &t.def.Spec
	return len(t.outdated) == 0 && slices.Equal(have.Search, spec.Search) &&
		slices.EqualFunc(have.Indexes, spec.Indexes, slices.Equal)
}

// indexingFailure returns why a build of an index has failed, or nil.
func (t *table) indexingFailure() error {
	for _, b := range t.builds {
		if failure := b.failure.Load(); failure != nil {
			return *failure
		}
	}
	return nil
}

// isConvertingSearch reports whether a table's full-text index of an earlier release is being replaced. If that fails,
// the old index serves queries.
func (s *Store) isConvertingSearch(t *table) bool {
	isSearch := func(x tableIndex) bool {
		_, is := x.(searchIndex)
		return is
	}
	return slices.ContainsFunc(t.outdated, isSearch) &&
		cmp.Or(s.tables.outcome.failure, t.indexingFailure(), s.o.CheckSpace()) == nil
}

// indexPlan is what one migration does to the indexes of a table.
type indexPlan struct {
	removed, added []tableIndex
	// builds is the new value of table.builds.
	builds []*indexBuild
}

// changes reports whether the plan has any effect on a table.
func (p *indexPlan) changes(t *table) bool {
	return len(p.removed)+len(p.added) > 0 || !slices.Equal(p.builds, t.builds)
}

// discards reports whether the plan drops an index or ends a build.
func (p *indexPlan) discards(t *table) bool {
	hasEnded := func(b *indexBuild) bool { return !slices.Contains(p.builds, b) }
	return len(p.removed) > 0 || slices.ContainsFunc(t.builds, hasEnded)
}

// planIndexes sets the indexPlan of an assignment. A table keeps its indexes until all the new ones can be added at once.
func (r *reconciler) planIndexes(a *assignment) error {
	t, spec := a.t, &a.def.Spec
	if a.isNew {
		a.added = t.allIndexes(spec)
		return nil
	}
	if t.hasIndexesOf(spec) {
		return nil
	}
	have, wanted := t.allIndexes(&t.def.Spec), t.allIndexes(spec)
	lacking := without(wanted, without(have, t.outdated))
	var builds []*indexBuild
	ready := true
	for _, x := range lacking {
		b, canAdd, err := r.planIndex(t, x)
		if err != nil {
			return err
		}
		if b != nil {
			builds = append(builds, b)
		}
		ready = ready && canAdd
	}
	if ready {
		a.indexPlan = indexPlan{removed: without(have, without(wanted, lacking)), added: lacking}
		return nil
	}
	a.builds = builds
	spec.Indexes, spec.Search = t.def.Spec.Indexes, t.def.Spec.Search
	return nil
}

// planIndex returns the build of an index that a table lacks, if it needs one, and whether the index can be added now.
func (r *reconciler) planIndex(t *table, x tableIndex) (b *indexBuild, canAdd bool, err error) {
	if b := t.buildOf(x); b != nil {
		return b, b.complete.Load(), nil
	}
	if r.o.CheckSpace() != nil {
		return nil, false, nil
	}
	f := r.tables.file
	f.mu.Lock()
	defer f.mu.Unlock()
	isLarge, err := f.conn.HasPages(unquote(x.source(&t.def)), r.o.Batching.LargePages)
	if err != nil || !isLarge {
		return nil, true, err
	}
	return &indexBuild{t: t, index: x, hidden: f.newHiddenTable(&t.def)}, false, nil
}
