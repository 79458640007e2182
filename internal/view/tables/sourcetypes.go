package tables

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// The types that a captured table's columns have in the source database determine how statements are edited, and which
// indexes serve them. They do not affect the rows, so they can change without a rebuild.

// SourceTypes is what a statement assumes about the columns of a captured view.
type SourceTypes struct {
	table      *Entry
	layout     *rowmap.Layout
	collations map[string]coverage.Collation
	timeZone   string
	dates      []typing.Dates
}

// SourceTypes returns the current source types of the table. It reports false if the view is not captured.
func (t *Entry) SourceTypes() (SourceTypes, bool) {
	if t.layout == nil {
		return SourceTypes{}, false
	}
	types := SourceTypes{table: t, layout: t.Table.Capture.NewestLayout.Load(), dates: t.Table.Plan.HeldDates()}
	if t.Table.Capture.Coverage != nil {
		types.collations = t.Table.Capture.Coverage.Collations(t.Topic)
		types.timeZone = t.Table.Capture.Coverage.TimeZone(t.Topic)
	}
	return types, true
}

// IsOutdated reports whether the view has since read another definition of its table, time zone or kind of date.
func (s SourceTypes) IsOutdated() bool {
	current, _ := s.table.SourceTypes()
	return s.layout != current.layout || s.timeZone != current.timeZone ||
		!maps.Equal(s.collations, current.collations) || !slices.Equal(s.dates, current.dates)
}

// Columns describes the view's columns by their names in lower case. It omits those that the view's definition adds.
func (s SourceTypes) Columns() map[string]typing.Captured {
	l := s.layout
	if !l.Equal(s.table.layout) { // the table is about to be replaced
		l = s.table.layout
	}
	columns := map[string]typing.Captured{}
	spec := resource.View{History: s.table.Table.KeepsHistory}
	for _, name := range spec.ReservedColumns() {
		columns[name] = typing.Captured{Builtin: true}
	}
	if s.table.HistoryOf != nil {
		for _, name := range []string{"valid_from", "valid_to", "recorded", "_from", "_to"} {
			columns[name] = typing.Captured{Builtin: true, VersionsOf: s.table.Topic}
		}
	}
	nameOf := func(i int) string { return s.table.Table.Plan.CapturedColumns()[i].Name }
	for i, c := range l.Columns {
		columns[strings.ToLower(nameOf(i))] = typing.Captured{
			Type:     l.SourceType(i, s.collations[c.Name]).WithDates(s.dates[i]),
			TimeZone: s.timeZone,
			InMySQL:  l.Engine != "" && l.Engine != tabledef.Postgres,
		}
	}
	for i, c := range l.Columns {
		// A source column named key is key_ in the view. `where key = 7` then compares the built-in column, which is
		// probably not what its author means.
		hiding, exists := columns[strings.ToLower(c.Name)]
		if exists && nameOf(i) != c.Name {
			hiding.Hides = nameOf(i)
			columns[strings.ToLower(c.Name)] = hiding
		}
	}
	return columns
}
