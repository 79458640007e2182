package postgres

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// definitionsWatermark starts the text of a watermark at which tables are defined. The catalog's version follows.
const definitionsWatermark = "definitions "

// loadDefinitions reads the definitions that the log has, and makes the queue write the new ones that rows need.
func (f *feed) loadDefinitions(ctx context.Context) (err error) {
	c := f.connector
	if c.selector == nil {
		return nil
	}
	if f.definitions, err = cdc.LoadDefinitions(ctx, c.environment, tabledef.Postgres, c.selector); err == nil {
		f.queue.SetDefinitions(f.definitions)
	}
	return err
}

// latestDefinition returns the latest definition of a relation's table. It is empty if there is none for this OID.
func (f *feed) latestDefinition(rel *Relation) *tabledef.Table {
	if f.definitions != nil {
		name := newRowEvents(f.connector.source).Dropped(rel.Schema, rel.Table)
		if t := f.definitions.Latest(name); t != nil && t.SourceID == rel.ID {
			return t
		}
	}
	return &tabledef.Table{}
}

// droppedTables returns the tables that exist according to their definitions, but did not when the feed opened.
func (f *feed) droppedTables() (names []tableName) {
	if f.definitions == nil {
		return nil
	}
	for _, t := range f.definitions.Live() {
		if name := (tableName{t.Schema, t.Name}); f.byName[name] == nil {
			names = append(names, name)
		}
	}
	return names
}

// dropReplacedTables marks at once the dropped tables whose topic now belongs to another table, as after a rename that
// changes only the case. It returns them, because their remaining changes must be skipped.
func (f *feed) dropReplacedTables(ctx context.Context) (replaced map[tableName]bool, err error) {
	dropped := f.droppedTables()
	if len(dropped) == 0 {
		return nil, nil
	}
	taken := map[string]bool{}
	for _, t := range f.tables {
		taken[f.connector.target(t.tableName())] = true
	}
	var shapes []*tabledef.Table
	replaced = map[tableName]bool{}
	for _, name := range dropped {
		if taken[f.connector.target(name)] {
			shapes, replaced[name] = append(shapes, newRowEvents(f.connector.source).Dropped(name[0], name[1])), true
		}
	}
	return replaced, f.define(ctx, shapes)
}

// define queues the definitions for those of the shapes that have changed.
func (f *feed) define(ctx context.Context, shapes []*tabledef.Table) error {
	b := source.Batch{Patch: patch{}.Bytes()}
	for _, shape := range shapes {
		if f.definitions.Changed(shape) {
			b.Tables = append(b.Tables, shape)
		}
	}
	if len(b.Tables) == 0 {
		return nil
	}
	_, err := f.queue.Put(ctx, b, 0)
	return err
}

// requestDefinitions emits a watermark at which the stream defines the tables whose layouts have changed, if any have.
// That covers tables that get no rows.
func (f *feed) requestDefinitions(ctx context.Context, sql session) error {
	version := f.catalog.version.Load()
	if f.definitions == nil || f.requested.Load() == version {
		return nil
	}
	err := f.emit(ctx, sql, fmt.Sprint(definitionsWatermark, version))
	if err == nil {
		f.requested.Store(version)
	}
	return err
}

// writeDefinitions handles the watermark of requestDefinitions. version is the catalog's version at that time.
func (s *snapshotter) writeDefinitions(ctx context.Context, version uint64) error {
	var shapes []*tabledef.Table
	if s.defined.Load() == 0 {
		for _, name := range s.droppedTables() {
			shapes = append(shapes, s.streams.Events.Dropped(name[0], name[1]))
		}
	}
	for _, t := range s.tables {
		e := s.catalog.entry(t.tableName())
		if e.version > version || e.version <= s.defined.Load() || e.check(t) != nil {
			continue // a later watermark or the next feed defines it
		}
		rel, err := s.excluded.markExcluded(ctx, e.rel, attnumsOf(e.rel))
		if err != nil {
			return err
		}
		shapes = append(shapes, s.streams.Events.Shape(rel))
	}
	s.defined.Store(max(version, s.defined.Load()))
	return s.define(ctx, shapes)
}
