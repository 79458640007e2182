package query

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const eventsName = "events"

// The columns of events.
const (
	topicColumn = iota
	keyColumn
	revisionColumn
	offsetColumn
	typeColumn
	idColumn
	recordedColumn
	timeColumn
	sourceColumn
	contentTypeColumn
	schemaVersionColumn
	tagsColumn
	metadataColumn
	dataColumn
	callerColumn
	callerViaColumn
)

var eventColumns = []sqlite.Column{
	topicColumn: {Name: "topic", Type: "text"}, keyColumn: {Name: "key", Type: "text"},
	revisionColumn: {Name: "revision", Type: "integer"}, offsetColumn: {Name: "offset", Type: "integer"},
	typeColumn: {Name: "type", Type: "text"}, idColumn: {Name: "id", Type: "text"},
	recordedColumn: {Name: "recorded", Type: "timestamp"}, timeColumn: {Name: "time", Type: "timestamp"},
	sourceColumn: {Name: "source", Type: "text"}, contentTypeColumn: {Name: "content_type", Type: "text"},
	schemaVersionColumn: {Name: "schema_version", Type: "integer"},
	tagsColumn:          {Name: "tags", Type: "json"}, metadataColumn: {Name: "metadata", Type: "json"}, dataColumn: {Name: "data", Type: "json"},
	callerColumn:    {Name: "_caller", Type: "text", Hidden: true},
	callerViaColumn: {Name: "_caller_via", Type: "text", Hidden: true},
}

// eventColumn returns the index of a column, or -1.
func eventColumn(name string) int {
	return slices.IndexFunc(eventColumns, func(c sqlite.Column) bool { return c.Name == name })
}

// eventsTable is the virtual table events on one connection.
type eventsTable struct{ conn *conn }

// Open implements sqlite.Table.
func (t eventsTable) Open() sqlite.Cursor { return &cursor{x: t.conn.x} }

// cursor returns the events of one or more scans. It merges them if they must be ordered.
type cursor struct {
	x    *execution
	plan plan
	// scans lists the scans that have not ended.
	scans   []*scan
	current *scan // nil before the first row

	// An event is migrated and decoded only if a column needs it.
	migrated, decoded bool
	event             eventwire.Event
	buffer            []byte
}

// Start implements sqlite.Cursor.
func (c *cursor) Start(description string, values []sqlite.Value) (err error) {
	c.Close()
	if c.x.follow {
		return errLiveEvents()
	}
	if c.plan.description != description {
		c.plan = parsePlan(description)
	}
	if s, ok := c.plan.selection(values); ok {
		c.scans, err = c.x.scans(s)
	}
	return err
}

// Next implements sqlite.Cursor.
func (c *cursor) Next() (bool, error) {
	c.migrated, c.decoded = false, false
	if c.current != nil {
		c.current.hasEvent = false
	}
	c.current = nil
	for i := 0; i < len(c.scans); {
		s := c.scans[i]
		if !s.hasEvent {
			if err := s.next(); err != nil {
				return false, err
			}
		}
		switch {
		case !s.hasEvent:
			s.close()
			c.scans[i] = c.scans[0]
			c.scans = c.scans[1:]
			continue
		case c.plan.order < 0:
			c.current = s
			return true, nil
		case c.current == nil || c.plan.precedes(&s.view, &c.current.view):
			c.current = s
		}
		i++
	}
	return c.current != nil, nil
}

// RowID implements sqlite.Cursor.
func (c *cursor) RowID() int64 { return int64(c.current.end.Shard)<<48 | int64(c.current.view.Offset) }

// Close implements sqlite.Cursor.
func (c *cursor) Close() {
	for _, s := range c.scans {
		s.close()
	}
	c.scans, c.current = nil, nil
}

// Column implements sqlite.Cursor.
func (c *cursor) Column(i int, r sqlite.Result) error {
	v := &c.current.view
	switch i {
	case topicColumn:
		r.TextBytes(v.Topic)
	case keyColumn:
		r.TextBytes(v.Key)
	case revisionColumn:
		r.Int(int64(v.Revision))
	case offsetColumn:
		r.Int(int64(v.Offset))
	case idColumn:
		r.TextBytes(v.ID)
	case recordedColumn:
		c.setTime(r, time.Unix(0, v.Recorded))
	case callerColumn:
		if caller := v.Caller(); !caller.IsZero() {
			r.Text(caller.Subject)
		}
	case callerViaColumn:
		if caller := v.Caller(); !caller.IsZero() {
			r.Text(caller.Via)
		}
	case typeColumn:
		if err := c.migrate(); err != nil {
			return err
		}
		r.TextBytes(v.Type)
	default:
		if err := c.decode(); err != nil {
			return err
		}
		c.decodedColumn(i, r)
	}
	return nil
}

func (c *cursor) setTime(r sqlite.Result, t time.Time) {
	c.buffer = sqlite.AppendTimestamp(c.buffer[:0], t)
	r.TextBytes(c.buffer)
}

// migrate converts the current event to the latest version of its schema. As in a read, an event that cannot be migrated
// stays as it is stored, and is counted.
func (c *cursor) migrate() error {
	migrator := c.x.Gateway.Latest()
	if c.migrated || migrator == nil {
		return nil
	}
	c.migrated = true
	_, err := migrator.Latest(c.current.recorded, &c.current.view)
	if err != nil && errs.AsPanic(err) == nil {
		c.x.events.unmigrated.add(err.Error())
		return nil
	}
	return err
}

func (c *cursor) decode() error {
	if err := c.migrate(); err != nil || c.decoded {
		return err
	}
	c.decoded, c.event = true, eventwire.Event{}
	if err := eventwire.AliasEvent(c.current.view.Event, &c.event); err != nil {
		return errs.New(errs.Corrupt, "the event at offset %d cannot be decoded: %w", c.current.view.Offset, err)
	}
	return nil
}

func (c *cursor) decodedColumn(i int, r sqlite.Result) {
	e := &c.event
	switch i {
	case timeColumn:
		if e.Time.IsZero() {
			c.x.events.sawNullTime = true
			return
		}
		c.x.events.sawTime = true
		c.setTime(r, e.Time)
	case sourceColumn:
		r.Text(e.Source)
	case contentTypeColumn:
		r.Text(e.ContentType)
	case schemaVersionColumn:
		r.Int(int64(e.SchemaVersion))
	case tagsColumn:
		c.setList(r, "[]", e.Tags, jsonquote.Append)
	case metadataColumn:
		c.setList(r, "{}", slices.Sorted(maps.Keys(e.Metadata)), func(b []byte, name string) []byte {
			return jsonquote.Append(append(jsonquote.Append(b, name), ':'), e.Metadata[name])
		})
	case dataColumn:
		data, err := c.x.Gateway.DataAsJSON(&c.current.view, e)
		if err != nil {
			c.x.events.unconverted.add(err.Error())
		} else if data != nil {
			r.TextBytes(data)
		}
	}
}

// setList sets r to a JSON array or object.
func (c *cursor) setList(r sqlite.Result, brackets string, items []string, appendItem func([]byte, string) []byte) {
	b := append(c.buffer[:0], brackets[0])
	for i, item := range items {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendItem(b, item)
	}
	c.buffer = append(b, brackets[1])
	r.TextBytes(c.buffer)
}
