package mirrortest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Types of a PostgreSQL source.
var (
	Integer = tabledef.Type{Kind: tabledef.Int, Native: "integer", Bits: 32}
	Bigint  = tabledef.Type{Kind: tabledef.Int, Native: "bigint", Bits: 64}
	Text    = tabledef.Type{Kind: tabledef.Text, Native: "text"}
	Varchar = tabledef.Type{Kind: tabledef.Text, Native: "character varying(40)", Length: 40}
	Numeric = tabledef.Type{Kind: tabledef.Decimal, Native: "numeric(10,2)", Precision: 10, Scale: 2}
	JSON    = tabledef.Type{Kind: tabledef.JSON, Native: "jsonb"}
	Bytea   = tabledef.Type{Kind: tabledef.Bytes, Native: "bytea"}
	Date    = tabledef.Type{Kind: tabledef.Date, Native: "date"}
)

// Column returns a nullable column. Define and Next assign its ID.
func Column(name string, t tabledef.Type) tabledef.Column {
	return tabledef.Column{Name: name, Type: t}
}

// Define returns the first definition of a PostgreSQL table. The first keys columns are its key.
func Define(name string, keys int, columns ...tabledef.Column) *tabledef.Table {
	t := &tabledef.Table{Source: "shop", Engine: tabledef.Postgres, Schema: "public", DefaultSchema: true, Name: name,
		Topic: "shop." + name, Columns: columns}
	for _, c := range columns[:keys] {
		t.Key = append(t.Key, c.Name)
	}
	return Next(t, func(*tabledef.Table) {})
}

// Next returns the version that follows t, as changed by alter.
func Next(t *tabledef.Table, alter func(*tabledef.Table)) *tabledef.Table {
	next := *t
	next.Version, next.Columns, next.Key = t.Version+1, slices.Clone(t.Columns), slices.Clone(t.Key)
	alter(&next)
	for i := range next.Columns {
		c := &next.Columns[i]
		if c.NotNull = c.NotNull || slices.Contains(next.Key, c.Name); c.ID == 0 {
			next.LastID++
			c.ID = next.LastID
		}
	}
	return &next
}

// Event is an event before it has a position.
type Event struct {
	Table              *tabledef.Table
	Type, Stream, Data string
	Metadata           map[string]string

	row []string // the values that the key is taken from
}

// Unchanged stands for a value that an event omits and lists in data.unchanged.
const Unchanged = "unchanged"

// JSONNull stands for the JSON document null, whereas "null" is SQL NULL.
const JSONNull = "json null"

// Defined returns the event that holds a definition.
func Defined(t *tabledef.Table) Event { return Event{Table: t, Type: tabledef.EventType} }

// Truncated returns a TableTruncated event.
func Truncated(t *tabledef.Table) Event { return Event{Table: t, Type: "TableTruncated", Data: "{}"} }

// Erased returns the tombstone that erases a stream.
func Erased(t *tabledef.Table, stream string) Event {
	return Event{Table: t, Type: "gesta.deleted", Stream: stream, Metadata: map[string]string{"removes_history": "true"}}
}

// Read returns a RowRead event for JSON values in table order.
func Read(t *tabledef.Table, values ...string) Event { return Change(t, "RowRead", nil, values) }

// Inserted is like Read for a RowInserted event.
func Inserted(t *tabledef.Table, values ...string) Event {
	return Change(t, "RowInserted", nil, values)
}

// Updated is like Read for a RowUpdated event without the old row.
func Updated(t *tabledef.Table, values ...string) Event { return Change(t, "RowUpdated", nil, values) }

// Deleted is like Read for a RowDeleted event. The values may end after the key.
func Deleted(t *tabledef.Table, values ...string) Event { return Change(t, "RowDeleted", values, nil) }

// Change returns a row event with the old row, the new row or both.
func Change(t *tabledef.Table, typ string, before, after []string) Event {
	e, row := Event{Table: t, Type: typ}, after
	if row == nil {
		row = before
	}
	e.row = row
	var key, stream []string
	for i, c := range t.Columns {
		if slices.Contains(t.Key, c.Name) {
			text := row[i]
			_ = json.Unmarshal([]byte(row[i]), &text) // only a string has quotes to remove
			if len(t.Key) > 1 {
				text = strings.NewReplacer("%", "%25", "/", "%2F").Replace(text)
			}
			key, stream = append(key, quote(c.Name)+":"+row[i]), append(stream, text)
		}
	}
	e.Stream, e.Data = t.KeyPrefix+strings.Join(stream, "/"), `{"key":{`+strings.Join(key, ",")+"}"
	e.addRow("before", tabledef.MetadataColumnTextBefore, before)
	e.addRow("after", tabledef.MetadataColumnText, after)
	e.Data += "}"
	return e
}

func (e *Event) addRow(member, entry string, row []string) {
	var values, unchanged, nulls []string
	for i, v := range row {
		switch name := quote(e.Table.Columns[i].Name); v {
		case Unchanged:
			unchanged = append(unchanged, name)
		case JSONNull:
			values, nulls = append(values, name+":null"), append(nulls, name+`:"null"`)
		default:
			values = append(values, name+":"+v)
		}
	}
	if row != nil {
		e.Data += fmt.Sprintf(`,"%s":{%s}`, member, strings.Join(values, ","))
	}
	if unchanged != nil {
		e.Data += `,"unchanged":[` + strings.Join(unchanged, ",") + "]"
	}
	if nulls != nil {
		if e.Metadata == nil {
			e.Metadata = map[string]string{}
		}
		e.Metadata[entry] = "{" + strings.Join(nulls, ",") + "}"
	}
}

func quote(s string) string {
	quoted, _ := json.Marshal(s) // encoding a string cannot fail
	return string(quoted)
}

// Log assigns positions to events.
type Log struct{ Events []subscription.Event }

// Append adds a commit and returns its events.
func (l *Log) Append(events ...Event) []subscription.Event {
	start := len(l.Events)
	for _, e := range events {
		offset, topic := uint64(len(l.Events)+1), "orders"
		if e.Table != nil {
			topic = e.Table.Topic
		}
		encoded := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: e.Type, Data: []byte(e.Data), Metadata: e.Metadata})
		recorded := subscription.Event{Cluster: "test", Table: e.Table, Commit: uint64(start + 1),
			Recorded: eventwire.AppendRecorded(nil, encoded, offset, 1, []byte(topic), []byte(e.Stream), int64(start/8+1))}
		if err := eventwire.ViewRecorded(recorded.Recorded, &recorded.View); err != nil {
			panic(err)
		}
		l.Events = append(l.Events, recorded)
	}
	return l.Events[start:]
}
