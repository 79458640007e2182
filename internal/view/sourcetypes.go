package view

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// The types that a captured table's columns have in the source database determine how statements are edited, and which
// indexes serve them. They do not affect the rows, so they can change without a rebuild.

// SourceTypes is what a statement assumes about the columns of a captured view.
type SourceTypes struct {
	table      *Table
	layout     *layout
	collations map[string]coverage.Collation
	timeZone   string
	dates      []typing.Dates
}

// SourceTypes returns the current source types of the table. It reports false if the view is not captured.
func (t *Table) SourceTypes() (SourceTypes, bool) {
	if t.layout == nil {
		return SourceTypes{}, false
	}
	types := SourceTypes{table: t, layout: t.t.newestLayout.Load(), dates: t.t.plan.heldDates()}
	if t.t.coverage != nil {
		types.collations = t.t.coverage.Collations(t.Topic)
		types.timeZone = t.t.coverage.TimeZone(t.Topic)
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
	if !l.equal(s.table.layout) { // the table is about to be replaced
		l = s.table.layout
	}
	p := s.table.t.plan
	columns := map[string]typing.Captured{}
	spec := resource.View{History: s.table.t.history}
	for _, name := range spec.ReservedColumns() {
		columns[name] = typing.Captured{Builtin: true}
	}
	if s.table.HistoryOf != nil {
		for _, name := range []string{"valid_from", "valid_to", "recorded", "_from", "_to"} {
			columns[name] = typing.Captured{Builtin: true, VersionsOf: s.table.Topic}
		}
	}
	nameOf := func(i int) string { return p.columns[p.builtins+i].Name }
	for i, c := range l.Columns {
		columns[strings.ToLower(nameOf(i))] = typing.Captured{
			Type:     l.sourceType(i, s.collations[c.Name]).WithDates(s.dates[i]),
			TimeZone: s.timeZone,
			InMySQL:  l.Engine != "" && l.Engine != tabledef.Postgres,
		}
	}
	for i, c := range l.Columns {
		hiding, exists := columns[strings.ToLower(c.Name)]
		if exists && nameOf(i) != c.Name {
			hiding.Hides = nameOf(i)
			columns[strings.ToLower(c.Name)] = hiding
		}
	}
	return columns
}

func (l *layout) sourceType(column int, c coverage.Collation) *typing.SourceType {
	if l.lacksSourceTypes() {
		return nil
	}
	t := typing.SourceTypeOf(l.Engine, &l.Types[column], c.Nondeterministic)
	switch {
	case c.Zerofill:
		return t.WithZerofill()
	case c.Enum:
		return t.AsEnum()
	}
	return t
}

// lacksSourceTypes reports whether an earlier release has stored the layout, which may be nil.
func (l *layout) lacksSourceTypes() bool { return l != nil && len(l.Types) != len(l.Columns) }

// loadSourceTypes replaces such a layout, even if the log has no new events, and wakes the queries that wait for that.
func (r *runner) loadSourceTypes(ctx context.Context, m member) error {
	if err := r.followDefinitions(ctx, m.table, m.Offset); err != nil {
		return err
	}
	return r.commit(&update{t: m.table, write: saveProgress, advance: func(*cursor) {}})
}

// paddedSuffix follows the name of a column in an index that ignores its trailing spaces. It becomes part of the index's
// name, so after a rollback, an earlier release replaces the index like any other that the view does not declare.
const paddedSuffix = " collate " + typing.PaddedCollation

// indexes returns a view's declared indexes, followed by one on the table's key unless one of them starts with it. That is
// not unique, because a snapshot may have yet to delete a row. names is the result of namesIn, and l may be nil.
func (l *layout) indexes(declared [][]string, names []string) [][]string {
	if l == nil {
		return declared
	}
	var key []string
	for _, name := range l.Key {
		if i := slices.IndexFunc(l.Columns, func(c sourceColumn) bool { return c.Name == name }); i >= 0 {
			key = append(key, names[i])
		}
	}
	all := slices.Clone(declared)
	startsWithKey := func(index []string) bool { return slices.Equal(index[:min(len(index), len(key))], key) }
	if len(key) > 0 && !slices.ContainsFunc(declared, startsWithKey) {
		all = append(all, key)
	}
	for i, index := range all {
		all[i] = slices.Clone(index)
		for j, name := range index {
			if column := slices.Index(names, name); column >= 0 && l.sourceType(column, coverage.Collation{}).IsPadded() {
				all[i][j] += paddedSuffix
			}
		}
	}
	return all
}

// indexedColumn splits an entry of an index in the table's definition into a column's name and a COLLATE clause.
func (t *table) indexedColumn(entry string) (name, collate string) {
	if slices.ContainsFunc(t.plan.columns, func(c Column) bool { return c.Name == entry }) {
		return entry, ""
	}
	name = strings.TrimSuffix(entry, paddedSuffix)
	return name, entry[len(name):]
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
