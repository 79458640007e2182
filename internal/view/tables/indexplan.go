package tables

import (
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// allIndexes returns the indexes that the table has under a spec.
func (t *Table) allIndexes(spec *resource.View) []indexes.Index {
	indexed := indexes.Table{
		ID: t.id, Columns: t.Plan.Columns, HistoryColumns: t.historyColumns(), PrimaryKey: t.Plan.PrimaryKey(),
	}
	return indexed.All(spec)
}

// HasIndexesOf reports whether the table has exactly the indexes of a spec.
func (t *Table) HasIndexesOf(spec *resource.View) bool {
	have := &t.Def.Spec
	return slices.Equal(have.Search, spec.Search) && slices.EqualFunc(have.Indexes, spec.Indexes, slices.Equal)
}

// IndexingFailure returns why a build of an index has failed, or nil.
func (t *Table) IndexingFailure() error {
	for _, b := range t.builds {
		if err := b.Failure(); err != nil {
			return err
		}
	}
	return nil
}

// IndexBuilds returns the indexes that are being built, or nil once the table has been dropped. The file lock suffices.
func (t *Table) IndexBuilds() []*indexes.Build {
	if t.dropped {
		return nil
	}
	return t.builds
}

// indexPlan is what one migration does to the indexes of a table.
type indexPlan struct {
	removed, added []indexes.Index
	// builds is the new value of Table.builds.
	builds []*indexes.Build
}

// changes reports whether the plan has any effect on a table.
func (p *indexPlan) changes(t *Table) bool {
	return len(p.removed)+len(p.added) > 0 || !slices.Equal(p.builds, t.builds)
}

// discards reports whether the plan drops an index or ends a build.
func (p *indexPlan) discards(t *Table) bool {
	hasEnded := func(b *indexes.Build) bool { return !slices.Contains(p.builds, b) }
	return len(p.removed) > 0 || slices.ContainsFunc(t.builds, hasEnded)
}

// planIndexes sets the indexPlan of an assignment. A table keeps its indexes until all the new ones can be added at once.
//
// If `indexes: [[a]]` becomes `[[a, b]]`, dropping the first index at once would make lookups by a scan the table for
// the whole build.
func (w *Writer) planIndexes(a *Assignment) error {
	t, spec := a.Table, &a.Def.Spec
	if a.IsNew {
		a.added = t.allIndexes(spec)
		return nil
	}
	if t.HasIndexesOf(spec) {
		return nil
	}
	have, wanted := t.allIndexes(&t.Def.Spec), t.allIndexes(spec)
	lacking := indexes.Without(wanted, have)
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
		a.indexPlan = indexPlan{removed: indexes.Without(have, wanted), added: lacking}
		return nil
	}
	a.builds = builds
	spec.Indexes, spec.Search = t.Def.Spec.Indexes, t.Def.Spec.Search
	return nil
}

// planIndex returns the build of an index that a table lacks, if it needs one, and whether the index can be added now.
func (w *Writer) planIndex(t *Table, x indexes.Index) (b *indexes.Build, canAdd bool, err error) {
	if b := indexes.FindBuild(t.builds, x); b != nil {
		return b, b.IsComplete(), nil
	}
	if t.o.CheckSpace() != nil {
		return nil, false, nil
	}
	var isLarge bool
	err = w.File.WithConn(func(db *dbfile.Conn) (err error) {
		isLarge, err = db.Raw().HasPages(sqlite.Unquote(x.Source(t.Names)), w.largePages)
		return err
	})
	if err != nil || !isLarge {
		return nil, true, err
	}
	return &indexes.Build{Index: x, Hidden: w.lastID.Add(1)}, false, nil
}

// searchTables returns the quoted names of the table's full-text index and of one that is being built. The caller holds
// the file lock.
func (t *Table) searchTables() (names []string) {
	if t.dropped {
		return nil
	}
	if len(t.Def.Spec.Search) > 0 {
		names = append(names, t.Names.Search)
	}
	for _, b := range t.builds {
		if indexes.IsSearch(b.Index) {
			names = append(names, indexes.InternalName(b.Hidden, resource.SearchSuffix))
		}
	}
	return names
}

// indexedColumns returns the columns of each index in the table's definition.
func (t *Table) indexedColumns() (all [][]string) {
	for _, entries := range t.Def.Spec.Indexes {
		names := make([]string, len(entries))
		for i, entry := range entries {
			names[i], _ = rowmap.IndexedColumn(t.Plan.Columns, entry)
		}
		all = append(all, names)
	}
	return all
}
