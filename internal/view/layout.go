package view

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// The columns of a captured view come from the table's definitions in the log. A runner reads the new definitions before it
// advances a table, and definitionOf uses what the view's tables have read. A schema change therefore makes the table
// outdated no later than it applies the events after it, and becomes an ordinary rebuild. The first table of a view is a
// placeholder, which only reads the definitions and never serves.

// layout describes the newest columns of a captured table, and where earlier events have their values.
type layout struct {
	// Offset is that of the newest definition that the layout reflects.
	Offset  uint64         `json:"offset"`
	Columns []sourceColumn `json:"columns"`
	// Engine, Key and Types, which is parallel to Columns, do not affect the rows. Release 0.5 drops them.
	Engine tabledef.Engine `json:"engine,omitempty"`
	Key    []string        `json:"key,omitempty"`
	Types  []tabledef.Type `json:"types,omitempty"`
	// Source is the name of the source that wrote that definition.
	Source string `json:"source"`
	// Caveat describes why the rows may differ from the table's, or is empty.
	Caveat string `json:"caveat,omitempty"`
	// Origins lists the columns that were added later, or whose type has changed.
	Origins []columnOrigin `json:"origins,omitempty"`
	// Takeovers lists the changes of the source's name, newest first.
	Takeovers []takeover `json:"takeovers,omitempty"`
}

// sourceColumn is a column of a captured table.
type sourceColumn struct {
	Name string        `json:"name"`
	Kind tabledef.Kind `json:"kind"`
	Type string        `json:"type"` // in the view
	// Earlier lists the column's renamings and its addition, newest first.
	Earlier []columnChange `json:"earlier,omitempty"`
}

// columnChange describes a column in the events before an offset.
type columnChange struct {
	Offset uint64 `json:"offset"`
	// Name is empty if the column did not exist. The rows then have the JSON value Initial, or NULL if that is empty too.
	Name    string `json:"name,omitempty"`
	Initial string `json:"initial,omitempty"`
}

// equal reports whether two layouts, which may be nil, produce the same rows.
func (l *layout) equal(other *layout) bool {
	if l == nil || other == nil {
		return l == other
	}
	return slices.EqualFunc(l.Columns, other.Columns, func(a, b sourceColumn) bool {
		return a.Name == b.Name && a.Kind == b.Kind && a.Type == b.Type && slices.Equal(a.Earlier, b.Earlier)
	})
}

// at returns the column's name in the event at an offset or, if it did not exist then, its initial value.
func (c *sourceColumn) at(offset uint64) columnChange {
	found := columnChange{Name: c.Name}
	for _, earlier := range c.Earlier {
		if offset < earlier.Offset {
			found = earlier
		}
	}
	return found
}

// isPlaceholder reports whether the definition is that of a captured view whose columns are not known yet.
func (d *definition) isPlaceholder() bool { return d.Spec.Captured && d.Layout == nil }

// expandCaptured adds the columns of the captured table to a definition. The caller must not hold the lock.
func (s *tableSet) expandCaptured(o *Options, d *definition) {
	s.inspect(func() {
		for _, t := range s.all {
			l := t.newestLayout.Load()
			if l == nil || t.def.Resource != d.Resource || t.plan.topic != d.Spec.Topic || !t.isValid(o) {
				continue
			}
			if d.Layout == nil || l.Offset >= d.Layout.Offset {
				d.Layout = l
			}
		}
	})
	v := &d.Spec
	columns := map[string]resource.ViewColumn{}
	maps.Copy(columns, v.Columns)
	names := d.Layout.namesIn(v)
	for i, name := range names {
		columns[name] = resource.ViewColumn{Type: d.Layout.Columns[i].Type}
	}
	if len(columns) > 0 {
		v.Columns = columns
	}
	// As in the source database, an index disappears with its column.
	isGone := func(name string) bool {
		_, exists := columns[name]
		return !exists && !slices.Contains(v.BuiltinColumns(), name)
	}
	v.Indexes = slices.DeleteFunc(v.Indexes, func(index []string) bool { return slices.ContainsFunc(index, isGone) })
	v.Indexes = d.Layout.indexes(v.Indexes, names)
	v.Search = slices.DeleteFunc(v.Search, isGone)
	if len(v.Indexes) == 0 { // as after decoding
		v.Indexes = nil
	}
	if len(v.Search) == 0 {
		v.Search = nil
	}
}

// namesIn returns the names that the columns have in a view. l may be nil.
func (l *layout) namesIn(v *resource.View) []string {
	if l == nil {
		return nil
	}
	names := make([]string, len(l.Columns))
	for i := range l.Columns {
		names[i] = l.Columns[i].Name
	}
	return v.CapturedNames(names)
}

// definitionLog holds the definitions of a topic's table that have been read from one shard.
type definitionLog struct {
	versions []tableVersion
	end      position.Position
	problem  error // why the view cannot follow the table
}

// tableVersion is a definition, with the offset and the recorded time of its event.
type tableVersion struct {
	*tabledef.Table
	offset   uint64
	recorded int64
}

// followDefinitions reads the definitions of a captured table up to at least an offset, and requests a reconciliation if its
// layout has changed. It fails while the view cannot follow the table.
func (r *runner) followDefinitions(ctx context.Context, t *table, offset uint64) error {
	log := &t.lanes[r.shard].definitions
	known := t.newestLayout.Load()
	if known != nil {
		offset = max(offset, known.Offset)
	}
	count := len(log.versions)
	err := r.readDefinitions(ctx, t.plan.topic, log, offset)
	if errs.CodeOf(err) == errs.Trimmed { // retention keeps the definitions of all retained rows
		*log = definitionLog{}
		count = 0
		err = r.readDefinitions(ctx, t.plan.topic, log, offset)
	}
	if len(log.versions) > count {
		var newest *layout
		newest, log.problem = layoutOf(log.versions)
		if log.problem == nil {
			if failed := r.watchTakeover(ctx, t, newest); failed != nil {
				t.isExamined.Store(false) // until watchSources has completed the search
				t.lanes[r.shard].caveat = nil
				err = errors.Join(err, failed)
			}
			t.newestLayout.Store(newest)
			r.scheduler.wakeReconciler()
		}
	}
	if err == nil && len(log.versions) == 0 {
		return fmt.Errorf("no source has captured a table into topic %s yet; check the topic's name, and "+
			"`gesta sources list`", t.plan.topic)
	}
	return errors.Join(err, log.problem)
}

// readDefinitions adds the definitions of a topic's tables to log, up to at least an offset.
func (r *runner) readDefinitions(ctx context.Context, topic string, log *definitionLog, offset uint64) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	// The first read accepts any replica. If that is behind, the second waits for the end of the log.
	for _, removal := range []uint64{0, math.MaxUint64} {
		if log.end.Offset >= offset {
			break
		}
		spec := event.ReadSpec{
			Scope: event.ScopeTopic, Topic: []byte(event.Tables), KeyPrefix: []byte(topic + "/"), ReportEnd: true,
			From: r.point(cursor{History: log.end.History, Offset: log.end.Offset}),
		}
		for next, err := range logscan.Batches(ctx, r.readerSince(removal), spec) {
			if err != nil {
				return err
			}
			if err := log.add(next); err != nil {
				return err
			}
		}
	}
	return nil
}

// add adds the definitions in a batch.
func (l *definitionLog) add(next event.Batch) error {
	versions := l.versions
	for _, encoded := range next.Events {
		var e eventwire.Recorded
		if err := eventwire.DecodeRecorded(encoded, &e); err != nil {
			return err
		}
		if e.Type != tabledef.EventType {
			continue
		}
		documents := [][]byte{e.Data}
		if previous := e.Metadata[tabledef.MetadataPrevious]; previous != "" && len(versions) == 0 {
			documents = [][]byte{[]byte(previous), e.Data}
		}
		for _, document := range documents {
			t := &tabledef.Table{}
			if err := json.Unmarshal(document, t); err != nil {
				return fmt.Errorf("the table definition at offset %d is malformed: %w", e.Offset, err)
			}
			versions = append(versions, tableVersion{t, e.Offset, e.RecordedTime.UnixNano()})
		}
	}
	l.versions = versions
	l.end = next.Position
	return nil
}

// layoutOf returns the layout that results from the definitions of a table, oldest first.
func layoutOf(versions []tableVersion) (*layout, error) {
	tables := make([]*tabledef.Table, len(versions))
	for i, v := range versions {
		tables[i] = v.Table
	}
	if err := resource.CheckCapturedTable(tables); err != nil {
		return nil, err
	}
	newest := versions[len(versions)-1]
	l := &layout{Offset: newest.offset, Source: newest.Source, Engine: newest.Engine, Key: newest.Key}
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
		if c.Type.Kind == tabledef.Int && c.Type.Unsigned && c.Type.Bits >= 64 {
			columnType = "decimal"
		}
		l.Columns = append(l.Columns, sourceColumn{c.Name, c.Type.Kind, columnType, changesOf(c, versions)})
		l.Types = append(l.Types, c.Type)
	}
	return l, nil
}

// changesOf traces a column of the newest definition back through the earlier ones.
func changesOf(c tabledef.Column, versions []tableVersion) (changes []columnChange) {
	for i := len(versions) - 1; i > 0; i-- {
		before := versions[i-1].Columns
		at := slices.IndexFunc(before, func(other tabledef.Column) bool { return other.ID == c.ID })
		if at < 0 {
			return append(changes, columnChange{Offset: versions[i].offset, Initial: c.Initial})
		}
		if before[at].Name != c.Name {
			changes = append(changes, columnChange{Offset: versions[i].offset, Name: before[at].Name})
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
