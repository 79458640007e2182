package rowmap

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// The columns of a captured view come from the table's definitions in the log. A runner reads the new definitions before it
// advances a table, and Set.DefinitionOf uses what the view's tables have read. A schema change therefore makes the table
// outdated no later than it applies the events after it, and becomes an ordinary rebuild. The first table of a view is a
// placeholder, which only reads the definitions and never serves.

// Layout describes the newest columns of a captured table, and where earlier events have their values.
type Layout struct {
	// Offset is that of the newest definition that the layout reflects.
	Offset  uint64         `json:"offset"`
	Columns []SourceColumn `json:"columns"`
	// Engine, Key and Types, which is parallel to Columns, do not affect the rows.
	Engine tabledef.Engine `json:"engine,omitempty"`
	Key    []string        `json:"key,omitempty"`
	Types  []tabledef.Type `json:"types,omitempty"`
	// Source is the name of the source that wrote that definition.
	Source string `json:"source"`
	// Caveat describes why the rows may differ from the table's, or is empty.
	Caveat string `json:"caveat,omitempty"`
	// Origins lists the columns that were added later, or whose type has changed.
	Origins []ColumnOrigin `json:"origins,omitempty"`
	// Takeovers lists the changes of the source's name, newest first.
	Takeovers []coverage.Takeover `json:"takeovers,omitempty"`
}

// SourceColumn is a column of a captured table.
type SourceColumn struct {
	Name string        `json:"name"`
	Kind tabledef.Kind `json:"kind"`
	Type string        `json:"type"` // in the view
	// Earlier lists the column's renamings and its addition, newest first.
	Earlier []ColumnChange `json:"earlier,omitempty"`
}

// ColumnChange describes a column in the events before an offset.
type ColumnChange struct {
	Offset uint64 `json:"offset"`
	// Name is empty if the column did not exist. The rows then have the JSON value Initial, or NULL if that is empty too.
	Name    string `json:"name,omitempty"`
	Initial string `json:"initial,omitempty"`
}

// Equal reports whether two layouts, which may be nil, produce the same rows.
func (l *Layout) Equal(other *Layout) bool {
	if l == nil || other == nil {
		return l == other
	}
	return slices.EqualFunc(l.Columns, other.Columns, func(a, b SourceColumn) bool {
		return a.Name == b.Name && a.Kind == b.Kind && a.Type == b.Type && slices.Equal(a.Earlier, b.Earlier)
	})
}

// at returns the column's name in the event at an offset or, if it did not exist then, its initial value.
func (c *SourceColumn) at(offset uint64) ColumnChange {
	found := ColumnChange{Name: c.Name}
	for _, earlier := range c.Earlier {
		if offset < earlier.Offset {
			found = earlier
		}
	}
	return found
}

// Expand adds the columns of the captured table to a view, without values, and adapts its indexes. l may be nil.
func (l *Layout) Expand(v *resource.View) {
	columns := map[string]resource.ViewColumn{}
	maps.Copy(columns, v.Columns)
	names := l.namesIn(v)
	for i, name := range names {
		columns[name] = resource.ViewColumn{Type: l.Columns[i].Type}
	}
	if len(columns) > 0 {
		v.Columns = columns
	}
	// As in the source database, an index disappears with its column. With `indexes: [[email]]`, the table for the
	// schema after `drop column email` would otherwise index a column that it lacks.
	isGone := func(name string) bool {
		_, exists := columns[name]
		return !exists && !slices.Contains(v.BuiltinColumns(), name)
	}
	v.Indexes = slices.DeleteFunc(v.Indexes, func(index []string) bool { return slices.ContainsFunc(index, isGone) })
	v.Indexes = l.indexes(v.Indexes, names)
	v.Search = slices.DeleteFunc(v.Search, isGone)
	if len(v.Indexes) == 0 { // as after decoding
		v.Indexes = nil
	}
	if len(v.Search) == 0 {
		v.Search = nil
	}
}

// namesIn returns the names that the columns have in a view. l may be nil.
func (l *Layout) namesIn(v *resource.View) []string {
	if l == nil {
		return nil
	}
	names := make([]string, len(l.Columns))
	for i := range l.Columns {
		names[i] = l.Columns[i].Name
	}
	return v.CapturedNames(names)
}

// TableVersion is a definition, with the offset and the recorded time of its event.
type TableVersion struct {
	*tabledef.Table
	Offset   uint64
	Recorded int64
}

// LayoutOf returns the layout that results from the definitions of a table, oldest first.
func LayoutOf(versions []TableVersion) (*Layout, error) {
	tables := make([]*tabledef.Table, len(versions))
	for i, v := range versions {
		tables[i] = v.Table
	}
	if err := resource.CheckCapturedTable(tables); err != nil {
		return nil, err
	}
	newest := versions[len(versions)-1]
	l := &Layout{Offset: newest.Offset, Source: newest.Source, Engine: newest.Engine, Key: newest.Key}
	l.Origins = originsOf(versions)
	l.Takeovers = takeoversOf(versions)
	if newest.Dropped {
		l.Caveat = "table " + newest.QualifiedName() + " was dropped or renamed, and the view has its last rows"
	} else if newest.Incomplete {
		l.Caveat = "the log may lack changes of " + newest.QualifiedName() + "; run gesta sources resync " + newest.Source
	}
	for _, c := range newest.Columns {
		columnType, known := capturedTypes[c.Type.Kind]
		if !known {
			return nil, fmt.Errorf("column %s of %s has a type that this version does not support (%s); upgrade this node",
				c.Name, newest.QualifiedName(), c.Type.Kind)
		}
		// MySQL's bigint unsigned reaches 18446744073709551615, which does not fit SQLite's integer.
		if c.Type.Kind == tabledef.Int && c.Type.Unsigned && c.Type.Bits >= 64 {
			columnType = "decimal"
		}
		l.Columns = append(l.Columns, SourceColumn{c.Name, c.Type.Kind, columnType, changesOf(c, versions)})
		l.Types = append(l.Types, c.Type)
	}
	return l, nil
}

// changesOf traces a column of the newest definition back through the earlier ones.
//
// It follows IDs, not names. If column c is dropped and another c is added, the new one must not get the values of the
// old one from earlier events.
func changesOf(c tabledef.Column, versions []TableVersion) (changes []ColumnChange) {
	for i := len(versions) - 1; i > 0; i-- {
		before := versions[i-1].Columns
		at := slices.IndexFunc(before, func(other tabledef.Column) bool { return other.ID == c.ID })
		if at < 0 {
			return append(changes, ColumnChange{Offset: versions[i].Offset, Initial: c.Initial})
		}
		if before[at].Name != c.Name {
			changes = append(changes, ColumnChange{Offset: versions[i].Offset, Name: before[at].Name})
		}
		c = before[at]
	}
	return changes
}

// capturedTypes has the type in a view for each kind of captured column.
var capturedTypes = map[tabledef.Kind]string{
	tabledef.Bool: "boolean", tabledef.Int: "integer", tabledef.Year: "integer",
	tabledef.Decimal: "decimal", tabledef.Float: "real",
	tabledef.Timestamp: "timestamp", tabledef.TimestampTZ: "timestamp",
	tabledef.JSON: "json", tabledef.JSONText: "json", tabledef.Array: "json",
	tabledef.Text: "text", tabledef.Bytes: "text", tabledef.UUID: "text", tabledef.Enum: "text", tabledef.Set: "text",
	tabledef.Date: "text", tabledef.Time: "text", tabledef.Duration: "text", tabledef.Other: "text",
}

// ColumnOrigin is the definition that added a column to an existing table, or last changed its type.
type ColumnOrigin struct {
	Name    string `json:"name"`
	Offset  uint64 `json:"offset"`
	Time    int64  `json:"time"`
	Retyped bool   `json:"retyped,omitempty"`
}

// originsOf returns the origins of those columns of the newest definition that the oldest lacks in that form.
func originsOf(versions []TableVersion) (origins []ColumnOrigin) {
	for _, c := range versions[len(versions)-1].Columns {
		for i := len(versions) - 1; i > 0; i-- {
			before := versions[i-1].Columns
			at := slices.IndexFunc(before, func(other tabledef.Column) bool { return other.ID == c.ID })
			if at < 0 || before[at].Type.Kind != c.Type.Kind || before[at].Type.Native != c.Type.Native {
				origins = append(origins, ColumnOrigin{c.Name, versions[i].Offset, versions[i].Recorded, at >= 0})
				break
			}
		}
	}
	return origins
}

func takeoversOf(versions []TableVersion) (all []coverage.Takeover) {
	for i := len(versions) - 1; i > 0; i-- {
		if v := versions[i]; v.Source != versions[i-1].Source {
			all = append(all, coverage.Takeover{Source: v.Source, Offset: v.Offset, Time: v.Recorded})
		}
	}
	return all
}

// SourceType returns the type that a column has in its database.
func (l *Layout) SourceType(column int, c coverage.Collation) *typing.SourceType {
	t := typing.SourceTypeOf(l.Engine, &l.Types[column], c.Nondeterministic)
	switch {
	case c.Zerofill:
		return t.WithZerofill()
	case c.Enum:
		return t.AsEnum()
	}
	return t
}

// paddedSuffix follows the name of a column in an index that ignores its trailing spaces.
//
// A char(5) with 'ab   ' equals 'ab'. Queries compare it with that collation, so they could not use an ordinary index.
const paddedSuffix = " collate " + typing.PaddedCollation

// indexes returns a view's declared indexes, followed by one on the table's key unless one of them starts with it. That is
// not unique, because a snapshot may have yet to delete a row. names is the result of namesIn, and l may be nil.
func (l *Layout) indexes(declared [][]string, names []string) [][]string {
	if l == nil {
		return declared
	}
	var key []string
	for _, name := range l.Key {
		if i := slices.IndexFunc(l.Columns, func(c SourceColumn) bool { return c.Name == name }); i >= 0 {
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
			if column := slices.Index(names, name); column >= 0 && l.SourceType(column, coverage.Collation{}).IsPadded() {
				all[i][j] += paddedSuffix
			}
		}
	}
	return all
}

// IndexedColumn splits an entry of an index of an expanded view into a column's name and a COLLATE clause.
func IndexedColumn(columns []Column, entry string) (name, collate string) {
	// A captured column can have any name, including "code collate rtrim".
	if slices.ContainsFunc(columns, func(c Column) bool { return c.Name == entry }) {
		return entry, ""
	}
	name = strings.TrimSuffix(entry, paddedSuffix)
	return name, entry[len(name):]
}
