package tabledef

import "slices"

// EventType is the type of the events that hold definitions.
const EventType = "gesta.table"

// MetadataPrevious is the metadata entry of a definition that holds the preceding version in JSON. It describes the
// earlier row events once retention has deleted that version's own event.
const MetadataPrevious = "previous"

// Engine is a source's database engine.
type Engine string

// The source engines.
const (
	Postgres Engine = "postgres"
	MySQL    Engine = "mysql"
	MariaDB  Engine = "mariadb"
)

// Table is one version of a captured table's definition. It is immutable once it is shared. Its JSON form is stored in
// the log, so fields may be added but not changed.
type Table struct {
	// Source is the name of the source that captures the table.
	Source string `json:"source"`
	Engine Engine `json:"engine"`
	// Schema is the PostgreSQL schema or the MySQL database. DefaultSchema is set if it is public, or the database in
	// the source's URL.
	Schema        string `json:"schema"`
	DefaultSchema bool   `json:"default_schema,omitempty"`
	Name          string `json:"name"`
	// Topic receives the row events. Their stream keys start with KeyPrefix, which is empty or ends with a slash.
	Topic     string `json:"topic"`
	KeyPrefix string `json:"key_prefix,omitempty"`
	// Version starts at 1 and increases with each definition of the table.
	Version uint64 `json:"version"`
	// Columns lists the captured columns in table order. It omits those that row events do not contain.
	Columns []Column `json:"columns"`
	// Key lists the names of the key columns in index order. It is empty if the table has no key.
	Key []string `json:"key,omitempty"`
	// LastID is the highest column ID that any version has used.
	LastID int `json:"last_id"`
	// SourceID is the source database's ID of the table, if its columns have a Number. Only the source uses it.
	SourceID uint32 `json:"source_id,omitempty"`
	// Incomplete is set if the log may lack rows or changes of the table until the source is resynced.
	Incomplete bool `json:"incomplete,omitempty"`
	// Dropped is set if the table no longer exists under this name. The other fields are those of the previous version.
	Dropped bool `json:"dropped,omitempty"`
	// Previous is the value of MetadataPrevious while the source writes the definition. It is nil otherwise.
	Previous *Table `json:"-"`
}

// Column is a captured column.
type Column struct {
	// ID identifies the column within its table. It survives a rename and a change of type. A column that is dropped
	// and added again can get a new ID under the same name, from one version to the next.
	ID   int    `json:"id"`
	Name string `json:"name"`
	Type Type   `json:"type"`
	// NotNull is set if the column has a NOT NULL constraint. A source that lags reads it from a newer catalog, so
	// older rows can still contain NULL.
	NotNull bool `json:"not_null,omitempty"`
	// Initial is the Value of the column in the rows that existed when it was added, or empty for NULL. If it is set, no
	// snapshot need follow.
	Initial string `json:"initial,omitempty"`
	// Number is the source database's stable ID of the column, or 0. Only the source uses it.
	Number int `json:"number,omitempty"`
	// Formerly is the name of a renamed column in the previous version. The source clears it when it assigns ID.
	Formerly string `json:"-"`
}

// StreamKey returns the key of the stream that holds the table's definitions. A topic name contains no slash.
func (t *Table) StreamKey() string { return t.Topic + "/" + t.KeyPrefix }

// QualifiedName returns schema.table, for messages.
func (t *Table) QualifiedName() string { return t.Schema + "." + t.Name }

// Index returns the index in Columns of the column with the given name, or -1.
func (t *Table) Index(name string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
}
