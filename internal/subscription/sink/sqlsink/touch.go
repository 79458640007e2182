package sqlsink

import (
	"cmp"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Batch holds the effects of events on rows, in event order.
type Batch struct {
	// Columns names the elements of Touch.Values: first the plan's columns, then those derived from event fields.
	Columns []string
	Touches []Touch
	// DeletedStreams identifies deleted streams by their values for the columns in StreamColumns. All matching rows are
	// deleted before anything is written.
	DeletedStreams [][]filter.Result
	StreamColumns  []string

	// lists holds the lists of a plan with split, in event order.
	lists []itemList
	// origins lists the captured columns that a column copies, one for each table definition in events.
	origins map[string][]Origin
	events  []subscription.Event
	// assumed is the kind of a column without values. It is set only to check a plan before there are events.
	assumed filter.Kind

	clearing  clearing
	positions map[string]int // of the names in Columns; set by Cleared
}

// Touch is the effect of one event on a row.
type Touch struct {
	// Event is the event's index in the batch.
	Event  int
	Key    []filter.Result
	Delete bool
	// StreamDeleted deletes the row regardless of its version, because its stream has been deleted.
	StreamDeleted bool
	// Values is parallel to Batch.Columns. A value that is missing or of kind None leaves the column unchanged.
	Values []filter.Result

	previous *Touch // see Change.last
}

// source computes a column's value.
type source interface {
	eval(m *mapping) (filter.Result, error)
}

// mapping holds the state for applying a plan to a sequence of events.
type mapping struct {
	*Plan
	lane  subscription.Lane
	event *subscription.Event
	scope filter.Scope
	batch *Batch
}

type expression struct{ *filter.Value }

func (e expression) eval(m *mapping) (filter.Result, error) { return e.Eval(&m.scope) }

type shard struct{}

func (shard) eval(m *mapping) (filter.Result, error) {
	return filter.IntResult(int64(m.lane.Shard)), nil
}

// payload is the source for an event's data, in any format.
type payload struct{}

func (payload) eval(m *mapping) (filter.Result, error) { return m.scope.Payload(), nil }

var errNoVersion = errors.New("the row version must be a number or a time")

// Touches maps events to their effects on rows. An error is a *subscription.Failure.
func (p *Plan) Touches(lane subscription.Lane, events []subscription.Event) (*Batch, error) {
	b := &Batch{Columns: p.ColumnNames(), events: events, clearing: newClearing(p, events)}
	b.findOrigins(p, events)
	fill := p.touchEach
	if p.split != nil {
		fill = p.splitAll
	}
	err := fill(lane, b, events)
	if err == nil {
		err = p.clear(b, events)
	}
	b.Touches = slices.DeleteFunc(b.Touches, func(t Touch) bool { return t.Key == nil })
	return b, err
}

// touchEach adds one Touch per event to the batch. If an event has no row, its Touch has no key.
func (p *Plan) touchEach(lane subscription.Lane, b *Batch, events []subscription.Event) error {
	b.Touches = make([]Touch, len(events))
	half := 0
	if !p.DynamicColumns && len(events) >= parallelThreshold {
		half = len(events) / 2
	}
	first := make(chan error, 1)
	go func() { first <- errs.Guard(func() error { return p.touchAll(lane, b, events, 0, half) }) }()
	err := p.touchAll(lane, b, events, half, len(events))
	return cmp.Or(<-first, err)
}

// parallelThreshold is the batch size from which two goroutines map the events, since the database is idle meanwhile.
const parallelThreshold = 100

func (p *Plan) touchAll(lane subscription.Lane, b *Batch, events []subscription.Event, from, to int) (err error) {
	m := mapping{Plan: p, lane: lane, batch: b}
	for i := from; i < to; i++ {
		if p.unchanged != nil && tabledef.IsRowless(string(events[i].View.Type)) {
			continue // a touch without a key is dropped later
		}
		m.setEvent(&events[i])
		if events[i].Removes() && !p.rowPerEvent() {
			if p.entities { // compute the key as for a proposed deletion
				deletion := events[i]
				deletion.View.Type = []byte(resource.TypeDelete)
				m.setEvent(&deletion)
			}
			if p.entities || len(p.stream) == len(p.Keys) {
				if b.Touches[i], err = m.streamDeletion(); err != nil {
					return err
				}
				b.Touches[i].Event = i
			}
			continue // otherwise, clear deletes the rows that it can identify
		}
		if b.Touches[i], err = m.touch(); err != nil {
			return err
		}
		b.Touches[i].Event = i
	}
	return nil
}

func (m *mapping) setEvent(e *subscription.Event) {
	m.event = e
	m.scope.Set(&e.View, e.StateData())
}

// rowPerEvent reports whether the table has one row per event.
func (p *Plan) rowPerEvent() bool { return len(p.Keys) > 0 && p.Keys[0].value == shard{} }

// streamDeletion returns the touch that deletes a deleted stream's row, for tables with one row per stream. If the key
// has no value, there is no such row.
func (m *mapping) streamDeletion() (Touch, error) {
	t := Touch{Key: make([]filter.Result, len(m.Keys)), Delete: true, StreamDeleted: true}
	for i, c := range m.Keys {
		var err error
		if t.Key[i], err = c.value.eval(m); errs.AsPanic(err) != nil {
			return Touch{}, MappingFailure(c.Name, err)
		}
		if err != nil || t.Key[i].Kind <= filter.Null {
			return Touch{}, nil
		}
	}
	return t, nil
}

// clear handles deleted streams for tables with several rows per stream. It turns the batch's earlier touches into
// deletions, and adds the stream to Batch.DeletedStreams for the stored rows.
func (p *Plan) clear(b *Batch, events []subscription.Event) (err error) {
	if len(p.stream) == 0 || len(p.stream) == len(p.Keys) && !p.rowPerEvent() {
		return nil
	}
	m := mapping{Plan: p, batch: b}
	columns := slices.Concat(p.Keys, p.Columns)
	for i := range events {
		if !events[i].Removes() {
			continue
		}
		m.setEvent(&events[i])
		deleted := make([]filter.Result, len(p.stream))
		for n, at := range p.stream {
			if deleted[n], err = columns[at].value.eval(&m); err != nil {
				return MappingFailure(columns[at].Name, err)
			}
		}
		for n := 0; n < len(b.Touches) && b.Touches[n].Event < i; n++ {
			if t := &b.Touches[n]; p.has(t, deleted) {
				*t = Touch{Event: t.Event, Key: t.Key, Delete: true, StreamDeleted: true}
			}
		}
		b.DeletedStreams = append(b.DeletedStreams, deleted)
	}
	if len(b.DeletedStreams) > 0 {
		for _, at := range p.stream {
			b.StreamColumns = append(b.StreamColumns, columns[at].Name)
		}
	}
	return nil
}

// has reports whether a touch affects a row of the given stream.
func (p *Plan) has(t *Touch, stream []filter.Result) bool {
	for n, at := range p.stream {
		values := t.Key
		if at >= len(p.Keys) {
			at, values = at-len(p.Keys), t.Values
		}
		if at >= len(values) || values[at] != stream[n] {
			return false
		}
	}
	return true
}

// DeletedStreamKeys encodes DeletedStreams for the columns in StreamColumns. It omits values that a column cannot
// represent, because no such rows exist.
func (b *Batch) DeletedStreamKeys(encode keyEncoder) (keys [][]string) {
	for _, deleted := range b.DeletedStreams {
		if key, ok := encodeKey(deleted, encode); ok {
			keys = append(keys, key)
		}
	}
	return keys
}

// keyEncoder encodes a value of one of several columns; see Writer.EncodeKey.
type keyEncoder = func(column int, value filter.Result) (string, error)

// encodeKey returns the canonical text of key values. ok is false if one is missing, or if its column cannot represent
// it.
func encodeKey(values []filter.Result, encode keyEncoder) (key []string, ok bool) {
	key = make([]string, len(values))
	for i, value := range values {
		var err error
		if key[i], err = encode(i, value); err != nil || value.Kind <= filter.Null {
			return nil, false
		}
	}
	return key, true
}

// Empty reports whether the batch changes no row.
func (b *Batch) Empty() bool { return len(b.Touches)+len(b.DeletedStreams)+len(b.lists) == 0 }

// key returns the values of key columns.
func (m *mapping) key(columns []Column) (key []filter.Result, err error) {
	key = make([]filter.Result, len(columns))
	for i, c := range columns {
		if key[i], err = c.value.eval(m); err != nil {
			return nil, MappingFailure(c.Name, err)
		}
		if key[i].Kind <= filter.Null {
			return nil, MappingFailure(c.Name, errors.New("the event has no value for this key column"))
		}
	}
	return key, nil
}

func (m *mapping) touch() (t Touch, err error) {
	if t.Key, err = m.key(m.Keys); err != nil {
		return t, err
	}
	if m.delete != nil {
		if t.Delete, err = m.delete.IsTrue(&m.scope); err != nil {
			return t, MappingFailure("", err)
		}
	}
	if !t.Delete || m.Version != "" {
		t.Values, err = m.values()
	}
	return t, err
}

func (m *mapping) values() (values []filter.Result, err error) {
	values = make([]filter.Result, len(m.batch.Columns))
	for i, c := range m.Columns {
		if values[i], err = c.value.eval(m); err != nil {
			return nil, MappingFailure(c.Name, err)
		}
	}
	if m.entities && m.fields == nil {
		return values, m.clearMissing(values)
	}
	if m.fields != nil {
		if values, err = m.appendFields(values); err != nil {
			return nil, err
		}
	}
	return values, m.omitUnchanged(values)
}

// appendFields adds the fields of the columns object to values. It skips key columns, which already have their values.
func (m *mapping) appendFields(values []filter.Result) ([]filter.Result, error) {
	object, err := m.fields.Eval(&m.scope)
	switch {
	case err != nil:
		return nil, MappingFailure("", err)
	case object.Kind <= filter.Null:
		return values, nil
	case !object.IsObject():
		return nil, MappingFailure("", errors.New(m.fields.Field()+": the expression must return an object whose fields are the columns"))
	}
	for name, value := range object.Members() {
		if slices.ContainsFunc(m.Keys, func(c Column) bool { return c.Name == name }) {
			continue
		}
		at := slices.Index(m.batch.Columns, name)
		if at < 0 {
			at = len(m.batch.Columns)
			m.batch.Columns = append(m.batch.Columns, name)
		}
		for len(values) <= at {
			values = append(values, filter.Result{})
		}
		values[at] = value
	}
	return values, nil
}

// omitUnchanged clears the values that the event lists in data.unchanged, by column name or by source field.
func (m *mapping) omitUnchanged(values []filter.Result) error {
	names, err := m.unchangedNames(&m.scope)
	if err != nil {
		return MappingFailure("", err)
	}
	for _, name := range names.Members() {
		for i := range values {
			if m.batch.Columns[i] == name.Text || i < len(m.Columns) && m.Columns[i].last() == name.Text {
				values[i] = filter.Result{}
			}
		}
	}
	return nil
}

// unchangedNames returns the event's data.unchanged.
func (p *Plan) unchangedNames(s *filter.Scope) (filter.Result, error) {
	if p.unchanged == nil || !s.DataContains(`"unchanged"`) {
		return filter.Result{}, nil
	}
	return p.unchanged.Eval(s)
}

func (c *Column) last() string {
	if e, ok := c.value.(expression); ok {
		return e.LastMember()
	}
	return ""
}
