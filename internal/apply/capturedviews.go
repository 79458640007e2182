package apply

import (
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

func (*viewChecker) checkCaptured(c *change, tables func() []*tabledef.Table) resource.Problems {
	v, definitions := c.Body.(*resource.View), tables()
	c.note(capturedViewNotes(v, definitions)...)
	return capturedViewProblems(c.Declaration, v, definitions)
}

const dialectNote = "captured views are queried in SQLite's dialect, with its own LIKE and order of text and NULLs; " +
	"other differences from the source database cause the warning source_type"

// noteDialect adds dialectNote to the first captured view that a plan creates or changes.
func noteDialect(p *plan) {
	for c, v := range declared[*resource.View](p) {
		if v.Captured && !c.isUnchanged() {
			c.note(dialectNote)
			return
		}
	}
}

// capturedViewProblems returns the mistakes in a captured view that the definitions of its topic reveal. Without any, the
// source has yet to start.
func capturedViewProblems(d *resource.Declaration, v *resource.View, definitions []*tabledef.Table) (all resource.Problems) {
	if !v.Captured || len(definitions) == 0 {
		return nil
	}
	if err := resource.CheckCapturedTable(definitions); err != nil {
		return resource.Problems{d.Problem("captured", "is not possible: %s", err)}
	}
	table := definitions[len(definitions)-1]
	known := slices.Concat(v.CapturedNames(columnNames(table)), slices.Sorted(maps.Keys(v.Columns)), v.BuiltinColumns())
	check := func(field string, names []string) {
		for _, name := range names {
			if !slices.Contains(known, name) {
				all.Add(d.Problem(field, "lists %.60q, which is neither in columns nor a column of %s%s",
					name, table.QualifiedName(), suggest.DidYouMean(name, known)))
			}
		}
	}
	for i, index := range v.Indexes {
		check(fmt.Sprintf("indexes[%d]", i), index)
	}
	check("search", v.Search)
	return all
}

func columnNames(t *tabledef.Table) (names []string) {
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return names
}

// capturedViewNotes warns about the ways in which a view may differ from the table that its topic captures, if any.
func capturedViewNotes(v *resource.View, definitions []*tabledef.Table) (notes []string) {
	if !v.Captured {
		if keepsDeletedRows(v) && (len(definitions) > 0 || readsAfter(v)) {
			notes = append(notes, "warning: the view keeps the rows that are deleted from the captured table; "+
				`set captured: true, or add delete: type == "RowDeleted"`)
		}
		return append(notes, staleColumnNotes(definitions)...)
	}
	if len(definitions) == 0 {
		return []string{"queries wait until a source has captured a table into topic " + v.Topic}
	}
	table := definitions[len(definitions)-1]
	if table.Dropped {
		notes = append(notes, "warning: table "+table.QualifiedName()+" was dropped or renamed; the view has its last rows")
	}
	if table.Incomplete {
		notes = append(notes, "warning: the log may lack changes of "+table.QualifiedName()+
			"; run `gesta sources resync "+table.Source+"`")
	}
	original := columnNames(table)
	for i, name := range v.CapturedNames(original) {
		if name != original[i] {
			notes = append(notes, "column "+original[i]+" of "+table.QualifiedName()+" is named "+name+" in the view")
		}
	}
	return notes
}

// keepsDeletedRows reports whether a view has one or more rows per stream, and no way to delete them.
func keepsDeletedRows(v *resource.View) bool {
	return v.Delete == "" && len(v.Rules) == 0 && !v.PerEvent && !v.WithState
}

// readsAfter reports whether a column of a view reads a part of data.after.
func readsAfter(v *resource.View) bool {
	for _, c := range v.Columns {
		for _, path := range dataPaths(string(c.Value)) {
			if len(path) > 1 && path[0] == "after" {
				return true
			}
		}
	}
	return false
}
