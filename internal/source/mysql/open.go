package mysql

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// open determines whether the feed can start or resume, and prepares the states of its tables.
func (s *schemaTracker) open(ctx context.Context) error {
	if err := s.awaitCaptured(ctx); err != nil {
		return err
	}
	// A new source starts before it reads the catalog, so that the stream has the statements that the catalog lacks.
	start, err := s.server.executed(ctx, s.sql)
	if err != nil {
		return err
	}
	found, err := s.findTables(ctx)
	if err != nil {
		return err
	}
	executed, err := s.server.executed(ctx, s.sql)
	if err != nil {
		return err
	}
	first := s.checkpoint.Kind == ""
	s.accepted = s.checkpoint.Resume == resumeAccept
	s.skipsGaps = s.accepted
	if s.checkpoint.Kind == "" || s.checkpoint.Resume == resumeResync {
		s.resetCheckpoint(start)
	} else if err = s.resume(ctx, start); err != nil {
		return err
	}
	if err = s.loadDefinitions(ctx); err != nil {
		return err
	}
	states := s.checkpoint.Tables
	s.compare(found)
	s.openLineages(found, states, executed)
	if err = s.openNewColumns(found, states, first, executed); err != nil {
		return err
	}
	read := catalogRead{executed: executed}
	for _, name := range slices.Sorted(maps.Keys(s.checkpoint.Tables)) {
		if t := found[name]; t != nil && s.checkpoint.Tables[name].NeedsSnapshot && !s.connector.outbox {
			if err = s.connector.checkReadable(t); err != nil {
				return err
			}
		}
		s.setState(name, s.checkpoint.Tables[name])
		s.definitions.SetIncomplete(s.tracked[name].schema, s.tracked[name].name, s.checkpoint.Tables[name].Legacy)
		read.tables = append(read.tables, readTable{name: name, table: found[name]})
	}
	s.unverified, s.snapshotStarts, s.merger = []catalogRead{read}, s.checkpoint.SnapshotStarts, newMerger(s.position)
	return nil
}

// findTables looks up the tables to capture and their foreign keys. It fails if a table in the checkpoint still exists
// but can no longer be captured.
func (s *schemaTracker) findTables(ctx context.Context) (map[string]*table, error) {
	var known []tableName
	for name := range s.checkpoint.Tables {
		if t, selected := s.catalog.parse(name); selected {
			known = append(known, t)
		}
	}
	found, err := s.catalog.all(ctx, known...)
	if err != nil {
		return nil, err
	}
	if err = s.catalog.require(found, known, func(string) bool { return true }); err != nil {
		return nil, err
	}
	if err = s.capturable(found); err != nil {
		return nil, err
	}
	_, err = s.cascades.update(ctx, found, nil)
	s.cascadeWarnings = s.cascades.warnings()
	return found, err
}

// loadDefinitions makes the queue write table definitions, unless the source is an outbox.
func (s *schemaTracker) loadDefinitions(ctx context.Context) (err error) {
	cn := s.connector
	if s.events, _ = cn.translate().(*cdc.Events); s.events == nil || cn.resource == nil {
		return nil
	}
	s.definitions, err = s.readDefinitions(ctx)
	s.queue.SetDefinitions(s.definitions)
	return err
}

// readDefinitions reads the source's table definitions from the log.
func (f *feed) readDefinitions(ctx context.Context) (*cdc.Definitions, error) {
	cn := f.connector
	selector := cn.resource.Selector(cn.address.Database, f.server.caseInsensitive)
	return cdc.LoadDefinitions(ctx, cn.environment, f.server.engine(), selector)
}

// resetCheckpoint moves the checkpoint to the server's current position. For a resync, it also schedules a snapshot of
// every table.
func (f *feed) resetCheckpoint(executed gtids) {
	at := patch{}
	for sourceID := range f.checkpoint.At {
		at[sourceID] = nil
	}
	for sourceID, n := range executed.bySource {
		at[sourceID] = string(n.append(nil))
	}
	kind := kindMySQL
	if executed.mariadb {
		kind = kindMariaDB
	}
	resync := f.checkpoint.Resume == resumeResync
	f.pending = patch{"kind": kind, "at": at, "newest": nil, "part": nil, "held": nil, "resume": nil}
	f.position = executed
	f.checkpoint.Kind, f.checkpoint.Newest, f.checkpoint.Part, f.checkpoint.Prepared = kind, nil, nil, nil
	for _, m := range f.checkpoint.Tables {
		if resync {
			m.NeedsSnapshot, m.ResumeKey, m.Explained = true, nil, false
		}
	}
	f.resync, f.skipped = resync, true
}

// compare compares the tables with their states in the checkpoint and schedules the necessary snapshots.
func (s *schemaTracker) compare(found map[string]*table) {
	changes, states := patch{}, map[string]*tableState{}
	s.tracked = map[string]trackedTable{}
	for name, t := range found {
		s.tracked[name] = trackedTable{
			tableName: t.tableName, rows: t.rows, described: t, describedAt: time.Now(), ambiguousKey: t.ambiguousKey(),
		}
		if s.checkpoint.Tables[name] == nil {
			s.updatePart(func(p *part) { p.Added = append(p.Added, name) })
		}
		now, changed := s.compareTable(name, t)
		if states[name] = now; changed {
			changes[name] = now
		}
	}
	for name, was := range s.checkpoint.Tables {
		switch t, selected := s.catalog.parse(name); {
		case states[name] != nil:
		case selected: // it is gone, but the stream may still have its rows
			if was.Types != nil {
				was.Types = s.resumedTypes(was, nil)
			}
			states[name], s.tracked[name] = was, trackedTable{tableName: t}
		default:
			changes[name] = nil
			s.updatePart(func(p *part) { p.Inexact = true })
		}
	}
	if s.checkpoint.Tables = states; len(changes) > 0 {
		s.pending["tables"] = changes
	}
}

// updatePart changes the checkpoint's part if the source resumes within a transaction.
func (f *feed) updatePart(update func(*part)) {
	if p := f.checkpoint.Part; len(p.name()) > 0 && !f.connector.outbox {
		update(p)
		f.pending["part"] = *p
	}
}

// compareTable returns the state of a table in the catalog, and whether it differs from the one in the checkpoint.
func (s *schemaTracker) compareTable(name string, t *table) (now *tableState, changed bool) {
	cn := s.connector
	now, was := cn.stateOf(t, s.cascades), s.checkpoint.Tables[name]
	if was == nil {
		now.NeedsSnapshot = !cn.fromEnd || s.resync
		if !s.skipped { // the stream resumes at an earlier position
			now.Types = t.assumedTypes(nil)
		}
		s.inheritKeys(name, now)
		return now, true
	}
	if s.resync {
		now.inherit(was, nil)
		now.NeedsSnapshot, now.Legacy = true, false
		return now, true
	}
	if cn.fromEnd && len(was.Key) == 0 && was.Types == nil { // earlier versions did not record a unique key
		was.Key = now.Key
	}
	reason := was.changed(now, t)
	now.inherit(was, nil)
	now.Legacy = now.Legacy || was.Types == nil && len(was.Key) == 0 && len(now.Key) == 0 && !cn.outbox
	now.Types = s.resumedTypes(was, t.types)
	if now.NeedsSnapshot = was.NeedsSnapshot || was.RepeatSnapshot || reason != "" && !s.accepted && !cn.outbox; reason == "" {
		now.ResumeKey, now.RepeatSnapshot = was.ResumeKey, was.RepeatSnapshot
	}
	return now, reason != "" || !was.same(now) || was.NeedsSnapshot != now.NeedsSnapshot
}

// resumedTypes returns a table's declared types at the checkpoint. current has the catalog's types.
func (s *schemaTracker) resumedTypes(was *tableState, current declaredTypes) declaredTypes {
	types := was.declaredTypes(current).withPrecisions(was.Columns)
	// While a snapshot is pending, was.Columns may show a change that the stream has not reached.
	if was.NeedsSnapshot && s.server.mariadb && !s.connector.outbox {
		return types.confirmedBy(was.Types)
	}
	return types
}
