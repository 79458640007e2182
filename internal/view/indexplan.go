package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// allIndexes returns the indexes that the table has under a spec.
func (t *table) allIndexes(spec *resource.View) []indexes.Index {
	indexed := indexes.Table{ID: t.id, Columns: t.plan.Columns, HistoryColumns: t.historyColumns(), PrimaryKey: t.plan.PrimaryKey()}
	return indexed.All(spec)
}

// findOutdatedIndexes sets t.outdated for a table that was loaded from the file.
func (t *table) findOutdatedIndexes(db *dbfile.Conn) error {
	for _, x := range t.allIndexes(&t.def.Spec) {
		isStored, err := x.IsStored(db, t.names)
		if err != nil {
			return err
		}
		if !isStored {
			t.outdated = append(t.outdated, x)
		}
	}
	return nil
}

// hasIndexesOf reports whether the table has exactly the indexes of a spec.
func (t *table) hasIndexesOf(spec *resource.View) bool {
	have := &t.def.Spec
	return len(t.outdated) == 0 && slices.Equal(have.Search, spec.Search) &&
		slices.EqualFunc(have.Indexes, spec.Indexes, slices.Equal)
}

// indexingFailure returns why a build of an index has failed, or nil.
func (t *table) indexingFailure() error {
	for _, b := range t.builds {
		if err := b.Failure(); err != nil {
			return err
		}
	}
	return nil
}

// indexBuilds returns the indexes that are being built, or nil once the table has been dropped. The file lock suffices.
func (t *table) indexBuilds() []*indexes.Build {
	if t.dropped {
		return nil
	}
	return t.builds
}

// hasOutdatedSearch reports whether the table has the full-text index of an earlier release.
func (t *table) hasOutdatedSearch() bool { return slices.ContainsFunc(t.outdated, indexes.IsSearch) }

// indexPlan is what one migration does to the indexes of a table.
type indexPlan struct {
	removed, added []indexes.Index
	// builds is the new value of table.builds.
	builds []*indexes.Build
}

// changes reports whether the plan has any effect on a table.
func (p *indexPlan) changes(t *table) bool {
	return len(p.removed)+len(p.added) > 0 || !slices.Equal(p.builds, t.builds)
}

// discards reports whether the plan drops an index or ends a build.
func (p *indexPlan) discards(t *table) bool {
	hasEnded := func(b *indexes.Build) bool { return !slices.Contains(p.builds, b) }
	return len(p.removed) > 0 || slices.ContainsFunc(t.builds, hasEnded)
}

// planIndexes sets the indexPlan of an assignment. A table keeps its indexes until all the new ones can be added at once.
func (w *writer) planIndexes(a *assignment) error {
	t, spec := a.t, &a.def.Spec
	if a.isNew {
		a.added = t.allIndexes(spec)
		return nil
	}
	if t.hasIndexesOf(spec) {
		return nil
	}
	have, wanted := t.allIndexes(&t.def.Spec), t.allIndexes(spec)
	lacking := indexes.Without(wanted, indexes.Without(have, t.outdated))
	var builds []*indexes.Build
	ready := true
	for _, x := range lacking {
		b, canAdd, err := w.planIndex(t, x)
		if err != nil {
			return err
		}
		if b != nil {
			builds = append(builds, b)
		}
		ready = ready && canAdd
	}
	if ready {
		a.indexPlan = indexPlan{removed: indexes.Without(have, indexes.Without(wanted, lacking)), added: lacking}
		return nil
	}
	a.builds = builds
	spec.Indexes, spec.Search = t.def.Spec.Indexes, t.def.Spec.Search
	return nil
}

// planIndex returns the build of an index that a table lacks, if it needs one, and whether the index can be added now.
func (w *writer) planIndex(t *table, x indexes.Index) (b *indexes.Build, canAdd bool, err error) {
	if b := indexes.FindBuild(t.builds, x); b != nil {
		return b, b.IsComplete(), nil
	}
	if t.o.CheckSpace() != nil {
		return nil, false, nil
	}
	var isLarge bool
	err = w.file.WithConn(func(db *dbfile.Conn) (err error) {
		isLarge, err = db.Raw().HasPages(sqlite.Unquote(x.Source(t.names)), w.largePages)
		return err
	})
	if err != nil || !isLarge {
		return nil, true, err
	}
	return &indexes.Build{Index: x, Hidden: w.lastID.Add(1)}, false, nil
}

// searchTables returns the quoted names of the table's full-text index and of one that is being built. The caller holds
// file.mu.
func (t *table) searchTables() (names []string) {
	if t.dropped {
		return nil
	}
	if len(t.def.Spec.Search) > 0 {
		names = append(names, t.names.Search)
	}
	for _, b := range t.builds {
		if indexes.IsSearch(b.Index) {
			names = append(names, indexes.InternalName(b.Hidden, resource.SearchSuffix))
		}
	}
	return names
}

// indexedColumns returns the columns of each index in the table's definition.
func (t *table) indexedColumns() (all [][]string) {
	for _, entries := range t.def.Spec.Indexes {
		names := make([]string, len(entries))
		for i, entry := range entries {
			names[i], _ = rowmap.IndexedColumn(t.plan.Columns, entry)
		}
		all = append(all, names)
	}
	return all
}
