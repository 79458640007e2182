package mysql

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// This file writes the definitions of tables without row events. The catalog can be ahead of the stream, so what it
// shows applies only once the stream has reached the position at which it was read, and only if the stream had no
// statement for the table on the way. Otherwise, that statement causes another read.

// catalogRead holds tables as the catalog showed them when the server had executed at most the given transactions.
type catalogRead struct {
	executed gtids
	tables   []readTable
}

// readTable is a table in the catalog, which is nil if it was missing, and its trackedTable.version at that time.
type readTable struct {
	name    string
	version uint64
	*table
}

// verifyLater adds a catalog read for a table that has just been looked up.
func (s *schemaTracker) verifyLater(ctx context.Context, name string, t *table) error {
	executed, err := s.server.executed(ctx, s.sql)
	if err != nil {
		return err
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	s.unverified = append(s.unverified, catalogRead{executed, []readTable{{name, s.tracked[name].version, t}}})
	return nil
}

// verify defines the tables of the catalog reads that the stream has reached at the given position.
func (s *schemaTracker) verify(ctx context.Context, at gtids) error {
	if len(s.unverified) == 0 || !s.unverified[0].executed.within(at) {
		return nil
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	s.skipsGaps = false // the first read is the one of open
	var existing []readTable
	o := &outcome{}
	for ; len(s.unverified) > 0 && s.unverified[0].executed.within(at); s.unverified = s.unverified[1:] {
		for _, t := range s.unverified[0].tables {
			switch tracked, captured := s.tracked[t.name]; {
			case !captured || tracked.version != t.version:
			case t.table == nil: // dropped tables come first, because another table may take over their topics
				s.drop(t.name, o)
				s.generation++
			default:
				existing = append(existing, t)
			}
		}
		s.unverified[0].tables = nil
	}
	for _, t := range existing {
		if err := s.define(t, o); err != nil {
			return err
		}
	}
	if len(o.tables) == 0 && o.changes == nil {
		return nil
	}
	b := source.Batch{ForceCheckpoint: true, Tables: o.tables}
	if o.changes != nil {
		b.Patch = o.changes.Bytes()
	}
	_, err := s.queue.Put(ctx, b, 0)
	return err
}

// define adds the definition of a table in the catalog to o. The caller holds merger.mu.
func (s *schemaTracker) define(t readTable, o *outcome) error {
	if m := s.checkpoint.Tables[t.name]; !slices.Equal(m.Types, t.types) {
		m.Types = t.types // in place, because a new state would restart the snapshot
		o.set("tables", t.name, patch{"types": t.types})
		s.generation++
	}
	if s.definitions == nil {
		return nil
	}
	rel, changed, err := s.flagExcluded(t.name, queryOf(t.table).rel)
	if err != nil {
		return err
	}
	if changed != nil {
		o.set("lineages", t.name, changed)
	}
	if shape := s.events.Shape(rel); s.definitions.Changed(shape) {
		o.tables = append(o.tables, shape)
	}
	return nil
}

// latest returns a captured table's definition at the stream's position, or nil. The caller holds merger.mu.
func (s *schemaTracker) latest(name string) *tabledef.Table {
	if s.definitions == nil {
		return nil
	}
	t := s.tracked[name]
	return s.definitions.Latest(s.events.Dropped(t.schema, t.name))
}

// isDropped reports whether a captured table does not exist at the stream's position. The caller holds merger.mu.
func (s *schemaTracker) isDropped(name string) bool {
	latest := s.latest(name)
	return latest != nil && latest.Dropped
}

// appendDropped appends the shape that marks a captured table as dropped. The caller holds merger.mu.
func (s *schemaTracker) appendDropped(to []*tabledef.Table, name string) []*tabledef.Table {
	if t := s.tracked[name]; s.definitions != nil {
		return append(to, s.events.Dropped(t.schema, t.name))
	}
	return to
}

// dropListed marks the listed tables that a statement removes as dropped. That cannot wait for the end of the
// statement's transaction, which the stream passes only if the tables return.
func (s *schemaTracker) dropListed(ctx context.Context, named []namedEffect) (err error) {
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	var b source.Batch
	for _, e := range named {
		if tracked := s.tracked[e.name]; e.dropped && s.catalog.lists(e.table) {
			tracked.version, tracked.described = s.generation, nil
			s.tracked[e.name], b.Tables = tracked, s.appendDropped(b.Tables, e.name)
		}
	}
	if len(b.Tables) > 0 {
		_, err = s.queue.Put(ctx, b, 0)
	}
	return err
}
