package tables

import (
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// Catalog describes the tables that queries can read. It is immutable, and is replaced when the schema, the planner's
// statistics, the file or the use of started views change.
type Catalog struct {
	// Path is the database file, or "" if there are no views. A file that replaces another has a new name.
	Path string
	// Tables has the table of each view, by its stored name.
	Tables map[string]*Entry

	started startedViews
}

// Entry describes the table of a view.
type Entry struct {
	// Name is the plain name, which statements and permissions use. Stored is the name in the file.
	Name, Stored string
	Topic        string
	// Columns includes the built-in columns.
	Columns []rowmap.Column
	Search  []string
	Indexes [][]string
	// History is the view's history table, if it has one. HistoryOf is the view to which a history table belongs.
	History, HistoryOf *Entry

	Table  *Table
	layout *rowmap.Layout // nil unless the view is captured
}

// PrimaryKey returns the columns that identify a row.
func (t *Entry) PrimaryKey() []string {
	if t.HistoryOf != nil {
		return append(t.Table.Plan.PrimaryKey(), "_from")
	}
	return t.Table.Plan.PrimaryKey()
}

// Owner returns the view to which a table of the file belongs: its own, its full-text table, or one that stores the latter.
// It returns nil for all others.
func (c *Catalog) Owner(physical string) *Entry {
	return ownerOf(physical, func(name string) *Entry { return c.Tables[name] })
}

func ownerOf(name string, lookup func(name string) *Entry) *Entry {
	name = strings.ToLower(name)
	if t := lookup(name); t != nil {
		return t
	}
	view, _ := resource.SearchedView(name)
	if t := lookup(view); t != nil && len(t.Search) > 0 {
		return t
	}
	return nil
}

// IsBuilt reports whether the table has reached the end of every shard at least once.
func (t *Entry) IsBuilt() bool { return t.Table.building.Load() == nil }
