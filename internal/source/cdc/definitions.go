package cdc

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Definitions holds the latest definition of each table, including those that are still queued. A Queue uses it to add
// changed definitions to its batches. It belongs to one feed and is safe for concurrent use.
type Definitions struct {
	source   string
	engine   tabledef.Engine
	selector *resource.TableSelector
	bounds   Bounds

	mu         sync.Mutex
	tables     map[tableKey]*definedTable
	incomplete map[resource.TableName]bool // see SetIncomplete
	err        error                       // once it is set, tables may be ahead of the queue
}

// tableKey identifies the stream of a table's definitions.
type tableKey struct{ topic, prefix string }

func keyOf(t *tabledef.Table) tableKey { return tableKey{t.Topic, t.KeyPrefix} }

// definedTable is a table's latest definition, and the shape that was last found to match it.
type definedTable struct{ table, shape *tabledef.Table }

// LoadDefinitions reads a source's definitions from the log. Call it whenever a feed opens, and pass the result to
// Queue.SetDefinitions.
func LoadDefinitions(ctx context.Context, at source.Environment, engine tabledef.Engine, selector *resource.TableSelector) (*Definitions, error) {
	d := &Definitions{source: at.Name, engine: engine, selector: selector, bounds: BoundsOf(at), tables: map[tableKey]*definedTable{}}
	d.incomplete = map[resource.TableName]bool{}
	if at.Definitions == nil {
		return d, nil
	}
	all, err := at.Definitions(ctx)
	for _, t := range all {
		d.tables[keyOf(t)] = &definedTable{table: t}
	}
	return d, err
}

// Latest returns the latest definition of the table that a shape describes, or nil. The result may be Dropped.
func (d *Definitions) Latest(shape *tabledef.Table) *tabledef.Table {
	if shape == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if e := d.tables[keyOf(shape)]; e != nil && e.table.Source != "" && d.sameTable(e.table, shape) {
		return e.table
	}
	return nil
}

// SetIncomplete sets tabledef.Table.Incomplete for a table's next definitions. A nil Definitions ignores it.
func (d *Definitions) SetIncomplete(schema, table string, incomplete bool) {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if name := d.selector.Normalize(schema, table); incomplete {
		d.incomplete[name] = true
	} else {
		delete(d.incomplete, name)
	}
}

func (d *Definitions) isIncomplete(shape *tabledef.Table) bool {
	return len(d.incomplete) > 0 && d.incomplete[d.selector.Normalize(shape.Schema, shape.Name)]
}

// IncompleteWarning returns the status warning for a table that keeps an earlier release's behavior.
func IncompleteWarning(table string) string {
	return "the log may lack rows or changes of " + table + ", because an earlier release started to capture it without " +
		"a key or replica identity. To capture it completely, resync the source, which writes all existing rows as new events"
}

// Changed reports whether queuing a shape would write a definition.
func (d *Definitions) Changed(shape *tabledef.Table) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return shape != nil && !d.current(d.tables[keyOf(shape)], shape)
}

// Live returns the latest definitions of the tables that the source still writes to the same streams and that are not
// dropped, sorted by name.
func (d *Definitions) Live() (all []*tabledef.Table) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.tables {
		if d.live(e.table) {
			all = append(all, e.table)
		}
	}
	slices.SortFunc(all, func(a, b *tabledef.Table) int { return strings.Compare(a.QualifiedName(), b.QualifiedName()) })
	return all
}

func (d *Definitions) live(t *tabledef.Table) bool {
	return t.Source == d.source && !t.Dropped && d.selector.Selects(t.Schema, t.Name) &&
		d.selector.Routes(t.Schema, t.Name, t.Topic, t.KeyPrefix != "")
}

func (d *Definitions) sameTable(a, b *tabledef.Table) bool {
	return d.selector.Normalize(a.Schema, a.Name) == d.selector.Normalize(b.Schema, b.Name)
}

// current reports whether a shape needs no new definition. e is nil if its stream has none.
func (d *Definitions) current(e *definedTable, shape *tabledef.Table) bool {
	switch {
	case shape.Dropped:
		return e == nil || e.table.Dropped || e.table.Source == "" || !d.sameTable(e.table, shape)
	case e == nil:
		return false
	}
	return e.shape == shape || e.table.Incomplete == d.isIncomplete(shape) &&
		e.table.Source == d.source && e.table.Engine == d.engine && sameShape(e.table, shape) && !addsColumnNumbers(e.table, shape)
}

// define appends the definition for a shape to changed, unless the latest one matches it.
func (d *Definitions) define(changed []*tabledef.Table, shape *tabledef.Table) ([]*tabledef.Table, error) {
	e := d.tables[keyOf(shape)]
	if d.current(e, shape) {
		if !shape.Dropped {
			e.shape = shape
		}
		return changed, nil
	}
	previous := &tabledef.Table{}
	if e != nil {
		previous = e.table
	}
	if shape.Dropped {
		next := *previous
		next.Version, next.Dropped = next.Version+1, true
		*e = definedTable{table: &next}
		return append(changed, withPrevious(&next, previous)), nil
	}
	if e != nil && d.live(previous) && !d.sameTable(previous, shape) {
		return nil, sharedTopic(previous.QualifiedName(), shape.QualifiedName(), shape.Topic)
	}
	if err := checkTopic(shape.QualifiedName(), shape.Topic); err != nil {
		return nil, err
	}
	next := nextVersion(previous, shape)
	next.Source, next.Engine, next.Incomplete = d.source, d.engine, d.isIncomplete(shape)
	d.tables[keyOf(shape)] = &definedTable{next, shape}
	return append(changed, withPrevious(next, previous)), nil
}

// withPrevious returns a definition as it is written. It copies t, so that the latest one retains no older versions.
func withPrevious(t, previous *tabledef.Table) *tabledef.Table {
	written := *t
	if previous.Version > 0 {
		written.Previous = previous
	}
	return &written
}

// changes returns the definitions that must precede a batch's events.
func (d *Definitions) changes(b *source.Batch) (changed []*tabledef.Table, err error) {
	for _, shape := range b.Tables {
		if shape == nil {
			continue
		}
		if changed, err = d.define(changed, shape); err != nil {
			return nil, err
		}
	}
	var seen shapeSet
	for i := range b.Events {
		shape := b.Events[i].Table
		added, conflict := seen.add(shape)
		if conflict {
			if previous := d.tables[keyOf(shape)].table; !d.sameTable(previous, shape) {
				return nil, sharedTopic(previous.QualifiedName(), shape.QualifiedName(), shape.Topic)
			}
			return nil, &source.StopError{Message: "internal error: one commit has rows of table " + shape.QualifiedName() + " under two definitions; report this bug"}
		}
		if !added {
			continue
		}
		if changed, err = d.define(changed, shape); err != nil {
			return nil, err
		}
	}
	return changed, nil
}

// definitionSlack is how far a single definition may exceed Bounds.Bytes. A log entry always has that much room.
const definitionSlack = 32 << 10

// attach replaces the shapes in b.Tables with the definitions that must precede the batch's events, whose size is
// eventsSize. If they do not fit into the same commit, it returns them as batches to be queued directly before b.
func (d *Definitions) attach(b *source.Batch, eventsSize int) (before []queued, size int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err != nil {
		return nil, 0, d.err
	}
	b.ForceCheckpoint = b.ForceCheckpoint || len(b.Tables) > 0 // the batch must be confirmed even if no definition has changed
	changed, err := d.changes(b)
	var last queued
	for _, t := range changed {
		data, _ := json.Marshal([]*tabledef.Table{t, t.Previous}) // cannot fail
		n := eventBytes + len(t.StreamKey()) + len(data)
		if n > d.bounds.Bytes+definitionSlack {
			err = &source.StopError{Message: fmt.Sprintf("the definition of table %s has %d bytes, which is too large for a commit; "+
				"raise the limit commit_bytes, or exclude the table", t.QualifiedName(), len(data))}
		}
		if len(last.Tables) > 0 && !d.bounds.fit(len(last.Tables)+1, last.bytes+n) {
			before, last = append(before, last), queued{}
		}
		last.Tables, last.bytes = append(last.Tables, t), last.bytes+n
	}
	if len(last.Tables) > 0 && len(b.Events) > 0 && !d.bounds.fit(len(last.Tables)+len(b.Events), last.bytes+eventsSize) {
		before, last = append(before, last), queued{}
	}
	b.Tables, d.err = last.Tables, err
	return before, last.bytes, err
}

// CheckTopics returns a *source.StopError if a table's topic name is invalid, or if the events of two tables could not
// be distinguished. It needs only the names of the relations.
func (d *Database) CheckTopics(s *resource.Source, all []*Relation) error {
	names := map[tableKey]string{}
	for _, rel := range all {
		name, key := rel.Schema+"."+rel.Table, tableKey{TopicOf(s, rel), d.KeyPrefix(s, rel)}
		if other, taken := names[key]; taken && other != name {
			return sharedTopic(other, name, key.topic)
		}
		if err := checkTopic(name, key.topic); err != nil {
			return err
		}
		names[key] = name
	}
	return nil
}

func checkTopic(table, topic string) error {
	if err := event.CheckTopic(topic); err != nil {
		return &source.StopError{Message: fmt.Sprintf("table %s maps to an invalid topic name: %s. Change the source's topic, or add the table to exclude_tables", table, err)}
	}
	return nil
}

func sharedTopic(first, second, topic string) error {
	return &source.StopError{Message: fmt.Sprintf("tables %s and %s both map to topic %s. If their schemas differ, add {schema} to the source's "+
		"topic; otherwise, add one of them to exclude_tables and capture it with a second source", first, second, topic)}
}
