package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
)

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

// buildOf returns the build of an index, or nil.
func (t *table) buildOf(x tableIndex) *indexBuild {
	for _, b := range t.builds {
		if b.index.id() == x.id() {
			return b
		}
	}
	return nil
}

// isActive reports whether the hidden table exists. The caller holds file.mu or tableSet.mu.
func (b *indexBuild) isActive() bool { return !b.t.dropped && slices.Contains(b.t.builds, b) }

// updateBuilds applies the current transaction's changes of rows to the indexes that are being built.
func (t *table) updateBuilds(f *file) error {
	for _, b := range t.builds {
		w, err := b.index.openHidden(f, b.hidden)
		if err != nil {
			return err
		}
		if err := w.update(); err != nil {
			return err
		}
		if err := f.exec("delete from " + b.hidden.internal(" unindexed")); err != nil {
			return err
		}
	}
	return nil
}

// indexChanges brings the full-text table up to date with the rows.
func (t *table) indexChanges(f *file) error {
	if len(t.def.Spec.Search) == 0 {
		return nil
	}
	x := searchIndex{t, t.def.Spec.Search}
	changed := t.internal(" unindexed")
	if err := x.writer(f, x.name(&t.def), changed).update(); err != nil {
		return err
	}
	return f.exec("delete from " + changed)
}

// searchTables returns the quoted names of the table's full-text index and of one that is being built. The caller holds
// file.mu.
func (t *table) searchTables() (names []string) {
	if t.dropped {
		return nil
	}
	if _, search := t.names(&t.def); len(t.def.Spec.Search) > 0 {
		names = append(names, search)
	}
	for _, b := range t.builds {
		if _, isSearch := b.index.(searchIndex); isSearch {
			names = append(names, b.hidden.internal(resource.SearchSuffix))
		}
	}
	return names
}

// indexedColumns returns the columns of each index in the table's definition.
func (t *table) indexedColumns() (indexes [][]string) {
	for _, entries := range t.def.Spec.Indexes {
		names := make([]string, len(entries))
		for i, entry := range entries {
			names[i], _ = t.indexedColumn(entry)
		}
		indexes = append(indexes, names)
	}
	return indexes
}
