package cdc

import (
	"slices"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// A shape is a tabledef.Table that is built from a Relation. It lacks the fields that depend on the source or on
// earlier definitions: Source, Engine, Version, LastID and the column IDs. Definitions turns shapes into definitions.

// Shape returns the shape of a relation. Add it to Batch.Tables to define a table without writing a row. It is nil if
// the table's rows cannot be captured, or if no column has an SQLType.
func (r *Events) Shape(rel *Relation) *tabledef.Table { return r.Table(rel).shape }

// Dropped returns the entry of Batch.Tables that marks a table as dropped. It has no effect if the table has no
// definition. Batch.Tables precedes the batch's events, so the table's last rows must be in an earlier batch.
func (r *Events) Dropped(schema, table string) *tabledef.Table {
	rel := &Relation{Schema: schema, Table: table}
	return &tabledef.Table{Schema: schema, Name: table, Topic: TopicOf(r.source, rel), KeyPrefix: r.db.KeyPrefix(r.source, rel), Dropped: true}
}

// shapeOf builds the result of Shape.
func (r *Events) shapeOf(rel *Relation, t *Table) *tabledef.Table {
	// A relation without columns only names its table, unless it has an ID: PostgreSQL allows such tables.
	untyped := (len(rel.Columns) > 0 || rel.ID == 0) && !slices.ContainsFunc(rel.Columns, func(c Column) bool { return c.SQLType.Kind != "" })
	if t.refused != "" || untyped {
		return nil
	}
	shape := &tabledef.Table{
		Schema: rel.Schema, DefaultSchema: r.db.isDefaultSchema(rel.Schema), Name: rel.Table, Topic: t.topic, KeyPrefix: t.prefix,
		Columns: make([]tabledef.Column, 0, len(rel.Columns)),
	}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if t.columns[i].excluded {
			continue
		}
		shape.Columns = append(shape.Columns, tabledef.Column{Name: c.Name, Type: c.SQLType, NotNull: c.NotNull, Number: c.Number, Formerly: c.Formerly,
			Initial: initialValue(c, t.columns[i].codec)})
		if c.Number != 0 {
			shape.SourceID = rel.ID
		}
		if c.Key {
			shape.Key = append(shape.Key, c.Name)
		}
	}
	slices.SortStableFunc(shape.Key, func(a, b string) int { return slices.Index(rel.KeyOrder, a) - slices.Index(rel.KeyOrder, b) })
	return shape
}

// maxInitialBytes limits the size of an initial value in a definition.
const maxInitialBytes = 4096

// initialValue returns the value for tabledef.Column.Initial, or "" if a definition cannot carry it.
func initialValue(c *Column, codec Codec) string {
	documents := c.SQLType.Element != nil && c.SQLType.Element.Kind == tabledef.JSON // see MetadataColumnText
	if c.Initial == nil || len(c.Initial) > maxInitialBytes || !utf8.Valid(c.Initial) || documents {
		return ""
	}
	return string(codec.Append(nil, c.Initial))
}

// sameShape reports whether two shapes or definitions describe a table in the same way. A column number of 0 is
// unknown and equals any other.
func sameShape(a, b *tabledef.Table) bool {
	return a == b || a.Schema == b.Schema && a.Name == b.Name && a.DefaultSchema == b.DefaultSchema && a.Dropped == b.Dropped &&
		slices.Equal(a.Key, b.Key) && slices.EqualFunc(a.Columns, b.Columns, func(x, y tabledef.Column) bool {
		return x.Name == y.Name && x.NotNull == y.NotNull && x.Type.Equal(&y.Type) &&
			(x.Number == 0 || y.Number == 0 || x.Number == y.Number && a.SourceID == b.SourceID)
	})
}

// addsColumnNumbers reports whether a shape has a column number that an otherwise equal definition lacks.
func addsColumnNumbers(previous, shape *tabledef.Table) bool {
	for i := range shape.Columns {
		if shape.Columns[i].Number != 0 && previous.Columns[i].Number == 0 {
			return true
		}
	}
	return false
}

// nextVersion returns the definition that follows previous for a shape. previous is empty for the first version.
func nextVersion(previous, shape *tabledef.Table) *tabledef.Table {
	next := *shape
	next.Version, next.LastID, next.Columns = previous.Version+1, previous.LastID, slices.Clone(shape.Columns)
	numbered := slices.ContainsFunc(shape.Columns, func(c tabledef.Column) bool { return c.Number != 0 })
	if !numbered {
		next.SourceID = previous.SourceID
	}
	sameTable := next.SourceID == previous.SourceID
	byName, byNumber, taken := map[string]*tabledef.Column{}, map[int]*tabledef.Column{}, map[int]bool{}
	for i := range previous.Columns {
		c := &previous.Columns[i]
		if byName[c.Name] = c; c.Number != 0 && sameTable {
			byNumber[c.Number] = c
		}
	}
	// Each pass matches the remaining columns.
	pass := func(find func(*tabledef.Column) *tabledef.Column) {
		for i := range next.Columns {
			c := &next.Columns[i]
			old := find(c)
			if c.ID != 0 || old == nil || taken[old.ID] || sameTable && c.Number != 0 && old.Number != 0 && c.Number != old.Number {
				continue
			}
			if c.Initial = ""; c.Type.Native == old.Type.Native || c.Type.Kind == tabledef.Text && old.Type.Kind == tabledef.Text {
				c.Initial = old.Initial
			}
			if c.ID, taken[old.ID] = old.ID, true; sameTable && c.Number == 0 {
				c.Number = old.Number
			}
		}
	}
	pass(func(c *tabledef.Column) *tabledef.Column { return byNumber[c.Number] })
	pass(func(c *tabledef.Column) *tabledef.Column { return byName[c.Formerly] })
	pass(func(c *tabledef.Column) *tabledef.Column { return byName[c.Name] })
	for i := range next.Columns {
		c := &next.Columns[i]
		if c.Formerly = ""; c.ID == 0 {
			next.LastID++
			c.ID = next.LastID
		}
		if previous.Version == 0 { // no rows precede the columns
			c.Initial = ""
		}
	}
	return &next
}
