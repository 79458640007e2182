package cdc

import (
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Database holds the settings and conventions that differ between databases.
type Database struct {
	// Tables lists the captured tables and Excluded the excluded columns, as written in the source's definition.
	Tables, Excluded []string
	// Split splits a qualified name into its schema and table.
	Split func(name string) (schema, table string)
	// CaseInsensitive reports whether names are case-insensitive.
	CaseInsensitive bool
	// DefaultSchema is the default schema, which is omitted from stream keys.
	DefaultSchema string
	// Codec returns the codec for a column's values.
	Codec func(*Column) Codec
	// Engine determines how values are spelled in stream keys. MariaDB spells them like MySQL.
	Engine tabledef.Engine
	// InvalidUTF8Reason is the reason given when a row is refused because it contains invalid UTF-8.
	InvalidUTF8Reason string
}

// Codec converts the text values of a column for use in events.
type Codec interface {
	// Append appends a value as JSON.
	Append(to, text []byte) []byte
	// Key returns a value as it appears in a stream key. Append and Key must also accept that form.
	Key(text []byte) string
	// IsValidKey reports whether part of a stream key is a valid value of the column. Consumers would fail on a
	// generated deletion with an invalid key.
	IsValidKey(text string) bool
	// Payload returns a value as the payload of an outbox event.
	Payload(text []byte) (data []byte, contentType string)
}

// Position is the position of a change in the database's log.
type Position interface {
	String() string
	// Time returns the commit time, or zero if it is unknown.
	Time() time.Time
}

// Translator converts a change into events and appends them to a slice. The events do not alias the change's cells.
type Translator interface {
	Append(to []source.Event, c *Change, at Position) []source.Event
}

// Events translates changes to a source's tables into row events. It is not safe for concurrent use.
type Events struct {
	source *resource.Source
	db     *Database
	tables map[*Relation]*Table
	cached map[resource.TableName][]*Relation // the keys of tables, oldest first
	data   []byte                             // scratch buffer for the current payload
	arena  Arena                              // storage for finished payloads
}

// NewEvents returns an Events for one feed.
func NewEvents(s *resource.Source, db *Database) *Events {
	return &Events{source: s, db: db, tables: map[*Relation]*Table{}, cached: map[resource.TableName][]*Relation{}}
}

// Append implements Translator. It may modify the change's cells.
func (r *Events) Append(to []source.Event, c *Change, at Position) []source.Event {
	t := r.Table(c.Relation)
	if c.Op == Truncate {
		e := r.truncated(t, at)
		if t.entities != nil {
			e.Metadata = map[string]string{resource.MetadataRowsKept: t.name}
		}
		return append(to, e)
	}
	c.Complete()
	switch {
	case c.Refused != "":
		row := c.New
		if row == nil {
			row = c.Old
		}
		return append(to, r.refuse(t, row, c.Refused, at))
	case t.entities != nil:
		return r.appendEntities(to, t, c, at)
	case c.Op == Read:
		return append(to, r.row(t, tabledef.RowRead, nil, c.New, at))
	case c.Op == Insert:
		to = append(to, r.row(t, tabledef.RowInserted, nil, c.New, at))
	case c.Op == Delete:
		return append(to, r.row(t, tabledef.RowDeleted, c.Old, nil, at))
	case c.ChangesKey():
		to = append(to, r.row(t, tabledef.RowDeleted, c.Old, nil, at), r.row(t, tabledef.RowInserted, nil, c.New, at))
		to[len(to)-1].FormerKey = new(to[len(to)-2].Key)
	default:
		to = append(to, r.row(t, tabledef.RowUpdated, c.Old, c.New, at))
	}
	to[len(to)-1].ReadAhead = c.ReadAhead
	return to
}

// Table caches the information needed to build the events of one table.
type Table struct {
	name, topic string
	prefix      string // key prefix, if several tables share a topic
	columns     []column
	keys        []int           // indexes of the key columns
	refused     string          // why the table's rows cannot be captured, if so
	ambiguous   []int           // indexes of the captured columns that can have ambiguous values
	shape       *tabledef.Table // see Events.Shape
	entities    *entityMapping  // set if the rows become Committed entities
}

type column struct {
	member   []byte // the quoted column name followed by a colon
	codec    Codec
	excluded bool
}

// The limits of the table cache. Connectors create a new Relation for each schema change, snapshot or chunk.
const (
	maxRelations         = 10_000
	maxRelationsPerTable = 3
)

// cache adds a relation's Table to the cache, and evicts the oldest relation of the same table if necessary.
func (r *Events) cache(rel *Relation, t *Table) {
	if len(r.tables) == maxRelations {
		clear(r.tables)
		clear(r.cached)
	}
	name := resource.TableName{Schema: rel.Schema, Table: rel.Table}
	all := r.cached[name]
	if len(all) == maxRelationsPerTable {
		delete(r.tables, all[0])
		all = slices.Delete(all, 0, 1)
	}
	r.tables[rel], r.cached[name] = t, append(all, rel)
}

// Table returns the cached Table for a relation, creating it if necessary.
func (r *Events) Table(rel *Relation) *Table {
	t := r.tables[rel]
	if t != nil {
		return t
	}
	t = &Table{
		name:   rel.Schema + "." + rel.Table,
		topic:  TopicOf(r.source, rel),
		prefix: r.db.KeyPrefix(r.source, rel),
	}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		excluded := c.Excluded || r.db.Excludes(rel, c.Name)
		t.columns = append(t.columns, column{member: append(jsonquote.AppendUnvalidated(nil, []byte(c.Name)), ':'), codec: r.db.Codec(c), excluded: excluded})
		if codec, is := t.columns[i].codec.(AmbiguousCodec); is && !excluded && codec.CanBeAmbiguous() {
			t.ambiguous = append(t.ambiguous, i)
		}
		if c.Key {
			t.keys = append(t.keys, i)
		}
		if c.Key && excluded {
			t.refused = "column " + c.Name + " is part of the row key and cannot be excluded; remove it from exclude_columns"
		}
	}
	if rows := r.source.CommittedRowsOf(rel.Schema, rel.Table); rows != nil {
		t.entities = r.mapEntities(rows, rel, t)
	}
	t.shape = r.shapeOf(rel, t)
	r.cache(rel, t)
	return t
}

// Excludes reports whether exclude_columns lists a column.
func (d *Database) Excludes(rel *Relation, column string) bool {
	return slices.ContainsFunc(d.Excluded, func(name string) bool { return d.refersTo(name, rel, column) })
}

// refersTo reports whether an entry of exclude_columns refers to the given column.
func (d *Database) refersTo(name string, rel *Relation, column string) bool {
	qualified, listed := resource.SplitColumn(name)
	schema, table := d.Split(qualified)
	return d.matches(schema, rel.Schema) && d.matches(table, rel.Table) && d.sameName(listed, column)
}

func (d *Database) sameName(a, b string) bool {
	return a == b || d.CaseInsensitive && strings.EqualFold(a, b)
}

// matches reports whether a schema or table name matches a pattern, which need not contain a wildcard.
func (d *Database) matches(pattern, name string) bool {
	if !resource.IsPattern(pattern) {
		return d.sameName(pattern, name)
	}
	if d.CaseInsensitive {
		pattern, name = strings.ToLower(pattern), strings.ToLower(name)
	}
	return resource.MatchesName(pattern, name)
}

func (d *Database) isDefaultSchema(schema string) bool {
	return d.DefaultSchema != "" && d.sameName(schema, d.DefaultSchema)
}

// CheckExcluded returns a note for each entry of exclude_columns that names a key column, and source.UnknownColumns if
// any entry names no column at all.
func (d *Database) CheckExcluded(all []*Relation) (notes []string, err error) {
	var unknown source.UnknownColumns
	for _, name := range d.Excluded {
		_, column := resource.SplitColumn(name)
		var candidates []string // the columns of the entry's table
		found := false
		for _, rel := range all {
			for _, c := range rel.Columns {
				if d.refersTo(name, rel, column) {
					candidates = append(candidates, c.Name)
				}
				if !d.refersTo(name, rel, c.Name) {
					continue
				}
				if found = true; c.Key {
					notes = append(notes, "column "+name+" is part of the row key, so no rows of its table can be captured; remove it from exclude_columns")
				}
			}
		}
		if !found {
			unknown = append(unknown, source.UnknownColumn{Entry: name, Hint: suggest.DidYouMean(column, candidates)})
		}
	}
	if len(unknown) > 0 {
		return notes, unknown
	}
	return notes, nil
}

// TopicOf returns the topic that receives a table's events.
func TopicOf(s *resource.Source, rel *Relation) string {
	return s.TopicOf(map[string]string{resource.NameSchema: rel.Schema, resource.NameTable: rel.Table})
}

// KeyPrefix returns the prefix that identifies a table in the keys of a topic shared by several tables.
func (d *Database) KeyPrefix(s *resource.Source, rel *Relation) string {
	tables := d.Tables
	if rows := s.CommittedRowsOf(rel.Schema, rel.Table); rows != nil {
		tables = rows.Tables
	}
	switch {
	case s.SingleTopic() == "" || len(tables) == 1 && !resource.IsPattern(tables[0]):
		return ""
	case d.isDefaultSchema(rel.Schema):
		return tabledef.EscapeKey(rel.Table) + "/"
	}
	return tabledef.EscapeKey(rel.Schema+"."+rel.Table) + "/"
}
