package cdc

import (
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// The types of events that changes of rows become.
const (
	TypeRead      = "RowRead"
	TypeInserted  = "RowInserted"
	TypeUpdated   = "RowUpdated"
	TypeDeleted   = "RowDeleted"
	TypeTruncated = "TableTruncated"
	TypeRefused   = "gesta.refused" // something happened that cannot be an event
)

// Database is what differs between those whose rows become events.
type Database struct {
	// Tables are those that are captured, as they are declared, and Excluded the columns that stay out.
	Tables, Excluded []string
	// Split parts a table's name into its schema and its own.
	Split func(name string) (schema, table string)
	// Folded: names are the same in capitals.
	Folded bool
	// Home is the schema that goes without saying in keys.
	Home string
	// Codec says what becomes of a column's values.
	Codec func(*Column) Codec
	// NotUTF8 is why a row with text that is none cannot be an event.
	NotUTF8 string
}

// Codec turns the texts of a column into what events have.
type Codec interface {
	// Append writes a value as JSON.
	Append(to, text []byte) []byte
	// Key is how a value stands in the key of a stream.
	Key(text []byte) string
	// CanBe reports whether a part of a stream's key can be a value, where others would take a deletion by it for an error.
	CanBe(text string) bool
	// Payload gives a value as the data of an event.
	Payload(text []byte) (data []byte, contentType string)
}

// Place is where in the database's log a change stands.
type Place interface {
	String() string
	// When is when it was committed; zero: unknown.
	When() time.Time
}

// Translator makes events of changes, which it adds to others. Data and keys stay valid.
type Translator interface {
	Append(to []source.Event, c *Change, at Place) []source.Event
}

// Events makes events of the changes of a source's tables. It is used by one goroutine.
type Events struct {
	source *resource.Source
	of     *Database
	tables map[*Relation]*Table
	data   []byte // of the event that is being made
	kept   Memory // of events' data
}

// NewEvents makes it for one feed.
func NewEvents(s *resource.Source, of *Database) *Events {
	return &Events{source: s, of: of, tables: map[*Relation]*Table{}}
}

// Append adds the events of a change. It may alter the change's cells.
func (r *Events) Append(to []source.Event, c *Change, at Place) []source.Event {
	t := r.Table(c.Relation)
	if c.Op == Truncate {
		return append(to, r.truncated(t, at))
	}
	c.Complete()
	switch {
	case c.Refused != "":
		row := c.New
		if row == nil {
			row = c.Old
		}
		return append(to, r.refuse(t, row, c.Refused, at))
	case c.Op == Read:
		return append(to, r.row(t, TypeRead, nil, c.New, at))
	case c.Op == Insert:
		return append(to, r.row(t, TypeInserted, nil, c.New, at))
	case c.Op == Delete:
		return append(to, r.row(t, TypeDeleted, c.Old, nil, at))
	case c.MovesKey():
		return append(to, r.row(t, TypeDeleted, c.Old, nil, at), r.row(t, TypeInserted, nil, c.New, at))
	}
	return append(to, r.row(t, TypeUpdated, c.Old, c.New, at))
}

// Table is what the events of a table have in common.
type Table struct {
	name, topic string
	prefix      string // of keys, where several tables share a topic
	columns     []column
	keys        []int  // the columns that name a row
	refused     string // why its rows cannot be events
}

type column struct {
	member   []byte // its name, as a member of a JSON object
	codec    Codec
	excluded bool
}

// maxRelations bounds what is remembered of tables that change again and again.
const maxRelations = 10_000

// Table gives what is known of a relation.
func (r *Events) Table(rel *Relation) *Table {
	t := r.tables[rel]
	if t != nil {
		return t
	}
	if len(r.tables) == maxRelations {
		clear(r.tables)
	}
	t = &Table{
		name:   rel.Schema + "." + rel.Table,
		topic:  TopicOf(r.source, rel),
		prefix: r.of.KeyPrefix(r.source, rel),
	}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		excluded := c.Excluded || r.of.Excludes(rel, c.Name)
		t.columns = append(t.columns, column{member: append(AppendString(nil, []byte(c.Name)), ':'), codec: r.of.Codec(c), excluded: excluded})
		if c.Key {
			t.keys = append(t.keys, i)
		}
		if c.Key && excluded {
			t.refused = "column " + c.Name + " is part of the row key and cannot be excluded; remove it from exclude_columns"
		}
	}
	r.tables[rel] = t
	return t
}

// Excludes reports whether a column stays out.
func (d *Database) Excludes(rel *Relation, column string) bool {
	return slices.ContainsFunc(d.Excluded, func(name string) bool { return d.means(name, rel, column) })
}

// means reports whether a column is the one that a declaration names.
func (d *Database) means(name string, rel *Relation, column string) bool {
	at := max(strings.LastIndexByte(name, '.'), 0)
	schema, table := d.Split(name[:at])
	return d.same(schema, rel.Schema) && d.same(table, rel.Table) && d.same(name[at+1:], column)
}

func (d *Database) same(a, b string) bool { return a == b || d.Folded && strings.EqualFold(a, b) }

// CheckExcluded holds the columns that stay out against the tables that are there: a misspelled name would keep nothing out.
func (d *Database) CheckExcluded(all []*Relation) (notes []string) {
	for _, name := range d.Excluded {
		note := "column " + name + " in exclude_columns does not exist; check whether a different column should be excluded"
		for _, rel := range all {
			for _, c := range rel.Columns {
				if !d.means(name, rel, c.Name) {
					continue
				}
				if note = ""; c.Key {
					note = "column " + name + " is part of the row key, so no rows of its table can be captured; remove it from exclude_columns"
				}
			}
		}
		if note != "" {
			notes = append(notes, note)
		}
	}
	return notes
}

// TopicOf is where the rows of a table go.
func TopicOf(s *resource.Source, rel *Relation) string {
	return s.TopicOf(map[string]string{resource.NameSchema: rel.Schema, resource.NameTable: rel.Table})
}

// KeyPrefix names the table in keys of a topic that several tables share.
func (d *Database) KeyPrefix(s *resource.Source, rel *Relation) string {
	switch {
	case s.Single() == "" || len(d.Tables) == 1:
		return ""
	case d.Home != "" && d.same(rel.Schema, d.Home):
		return escapeKey(rel.Table) + "/"
	}
	return escapeKey(rel.Schema+"."+rel.Table) + "/"
}

var keyEscapes = strings.NewReplacer("%", "%25", "/", "%2F")

// escapeKey writes a part of a key whose parts have slashes between them.
func escapeKey(part string) string { return keyEscapes.Replace(part) }
