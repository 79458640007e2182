package cdc

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// The column names of an outbox table, which match those of Debezium's outbox event router. All other columns become
// metadata.
const (
	outboxID      = "id"
	outboxTopic   = "aggregatetype"
	outboxKey     = "aggregateid"
	outboxType    = "type"
	outboxPayload = "payload"
)

var outboxColumns = []string{outboxID, outboxTopic, outboxKey, outboxType, outboxPayload}

// MissingOutboxColumns returns the required outbox columns that a table does not have.
func MissingOutboxColumns(rel *Relation) (names []string) {
	for _, name := range outboxColumns {
		if !slices.ContainsFunc(rel.Columns, func(c Column) bool { return c.Name == name }) {
			names = append(names, name)
		}
	}
	return names
}

// Outbox translates the rows of a transactional outbox into events. Each inserted row becomes exactly one event; later
// updates and deletions are ignored.
type Outbox struct {
	Source   *resource.Source
	Database *Database
}

// Append implements Translator.
func (o *Outbox) Append(to []source.Event, c *Change, at Position) []source.Event {
	if c.Op == Insert || c.Op == Read {
		return append(to, o.event(c, at))
	}
	return to
}

func (o *Outbox) event(c *Change, at Position) source.Event {
	e := source.Event{Time: at.Time()}
	aggregate := ""
	for i, cell := range c.New {
		if cell.Kind != Text {
			continue
		}
		switch column := &c.Relation.Columns[i]; column.Name {
		case outboxID:
			e.ID = string(cell.Text)
		case outboxTopic:
			aggregate = string(cell.Text)
		case outboxKey:
			e.Key = string(cell.Text)
		case outboxType:
			e.Type = string(cell.Text)
		case outboxPayload:
			e.Data, e.ContentType = o.Database.Codec(column).Payload(cell.Text)
		default:
			if e.Metadata == nil {
				e.Metadata = map[string]string{}
			}
			e.Metadata[column.Name] = string(cell.Text)
		}
	}
	if aggregate != "" || o.Source.SingleTopic() != "" {
		e.Topic = o.Source.TopicOf(map[string]string{resource.NameAggregateType: aggregate})
	}
	if reason := o.problem(c.Relation, &e); reason != "" {
		return o.refuse(c.Relation, &e, reason, at)
	}
	return e
}

// problem returns why a row cannot become an event, or "" if it can.
func (o *Outbox) problem(rel *Relation, e *source.Event) string {
	if missing := MissingOutboxColumns(rel); len(missing) > 0 {
		return "the outbox table is missing columns: " + strings.Join(missing, ", ")
	}
	valid := utf8.ValidString(e.Key) && utf8.ValidString(e.Type) && utf8.ValidString(e.ID) && (e.ContentType != "" || utf8.Valid(e.Data))
	for _, value := range e.Metadata {
		valid = valid && utf8.ValidString(value)
	}
	switch {
	case !valid:
		return o.Database.InvalidUTF8Reason
	case e.Type == "":
		return "column type is empty; it must contain the event type"
	case e.Topic == "" || e.Topic == "." || e.Topic == ".." || len(e.Topic) > maxTopic:
		return "column aggregatetype does not yield a valid topic name"
	}
	return ""
}

// maxTopic is the maximum length of a topic name in bytes.
const maxTopic = 128

// refuse returns a gesta.refused event for an invalid row, in the topic named after the outbox table.
func (o *Outbox) refuse(rel *Relation, e *source.Event, reason string, at Position) source.Event {
	data := jsonquote.AppendUnvalidated([]byte(`{"table":`), []byte(rel.Schema+"."+rel.Table))
	if utf8.ValidString(e.ID) {
		data = jsonquote.AppendUnvalidated(append(data, `,"id":`...), []byte(e.ID))
	}
	data = jsonquote.AppendUnvalidated(append(data, `,"place":`...), []byte(at.String()))
	data = append(jsonquote.AppendUnvalidated(append(data, `,"reason":`...), []byte(reason)), '}')
	topic := o.Source.TopicOf(map[string]string{resource.NameAggregateType: rel.Table})
	return source.Event{Topic: topic, Type: tabledef.ChangeRefused, Data: data, Time: at.Time()}
}
