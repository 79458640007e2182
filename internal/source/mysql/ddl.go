package mysql

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// schemaTracker follows the captured tables through DDL statements. Only the stream's goroutine uses it.
type schemaTracker struct {
	*feed
	cascades *cascadeGraph
	// events and definitions are nil if the source writes no definitions.
	events      *cdc.Events
	definitions *cdc.Definitions
	unverified  []catalogRead // in the order in which they were read
	// generation changes whenever the listener's knowledge of tables is out of date. It also provides their versions.
	generation uint64
}

// outcome is the effect of a statement on the log.
type outcome struct {
	emptied []*cdc.Relation
	tables  []*tabledef.Table // see source.Batch.Tables
	changes patch             // checkpoint changes by section
}

// set records a change to one entry of a section of the checkpoint.
func (o *outcome) set(section, name string, value any) {
	if o.changes == nil {
		o.changes = patch{}
	}
	if o.changes[section] == nil {
		o.changes[section] = patch{}
	}
	o.changes[section].(patch)[name] = value
}

// namedEffect is an effect on a selected table, with the table's name in the checkpoint.
type namedEffect struct {
	effect
	name string
	// defined is the result of alterDefinition.
	defined bool
}

// applyStatement determines the effect of a statement on the captured tables. The catalog can be ahead of the
// statement; in that case, a table that has changed since gets a snapshot, which sees the later change.
func (s *schemaTracker) applyStatement(ctx context.Context, g gtid, schema, text string) (*outcome, error) {
	all, o := effects(schema, text), &outcome{}
	if err := s.applyEffects(ctx, g, all, o); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(all, func(e effect) bool { return e.kind == anyRowsChanged }) {
		s.deferSnapshots(o)
	}
	if o.changes["tables"] != nil {
		s.wakeSnapshotter()
	}
	return o, nil
}

// discover returns the name under which a table in the binlog is captured, or "". It adopts a table that a pattern
// selects although the stream has not shown its creation.
func (s *schemaTracker) discover(ctx context.Context, g gtid, t tableName) (name string, o *outcome, err error) {
	name, o = s.catalog.nameOf(t), &outcome{}
	if name == "" || s.stateOf(name) != nil {
		return name, o, nil
	}
	generation := s.generation
	if err = s.applyEffects(ctx, g, []effect{{table: t, kind: tableDefined}}, o); s.stateOf(name) == nil {
		name, s.generation = "", generation // otherwise, each of the table's transactions would repeat the lookup
	}
	s.wakeSnapshotter()
	return name, o, err
}

// selected returns the effects on selected tables. It replaces an effect on a database with those on its tables.
func (s *schemaTracker) selected(all []effect) (named []namedEffect) {
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	for _, e := range all {
		if name := s.catalog.nameOf(e.table); name != "" {
			if s.checkpoint.Tables[name] != nil || !e.written && e.kind != tableTruncated {
				named = append(named, namedEffect{effect: e, name: name})
			}
		} else if database := s.catalog.fold(e.table); e.dropped && database.name == "" {
			maps.DeleteFunc(s.uncaptured, func(t tableName, _ string) bool { return t.schema == database.schema })
			for name, t := range s.tracked {
				if e.table = t.tableName; s.catalog.fold(e.table).schema == database.schema {
					named = append(named, namedEffect{effect: e, name: name})
				}
			}
		}
	}
	return named
}

// applyEffects applies the effects of transaction g, and adds the result to o.
func (s *schemaTracker) applyEffects(ctx context.Context, g gtid, all []effect, o *outcome) error {
	named := s.selected(all)
	if len(named) == 1 && named[0].kind == tableTruncated {
		s.truncate(named[0].name, o)
		return nil
	}
	var outdated, names []tableName
	for i := range all {
		outdated = append(outdated, s.cascades.outdatedBy(&all[i])...)
	}
	if len(named) == 0 && len(outdated) == 0 {
		return nil
	}
	s.generation++
	for _, e := range named {
		if listed := s.catalog.lists(e.table); listed || !e.dropped {
			names = append(names, e.table)
		}
	}
	if err := s.dropListed(ctx, named); err != nil {
		return err
	}
	if err := s.awaitCatalog(ctx, g); err != nil {
		return err
	}
	found, err := s.awaitTables(ctx, names...)
	if err != nil {
		return err
	}
	cascadesChanged, err := s.cascades.update(ctx, found, outdated)
	if err != nil {
		return err
	}
	executed, err := s.server.executed(ctx, s.sql)
	if err != nil {
		return err
	}
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	defer s.wakeWatcher()
	if err = s.applyNamed(named, found, executed, o); err == nil {
		s.recheckCascades(all, cascadesChanged, o)
	}
	return err
}

// applyNamed updates the states of the tables that a statement names. found holds those that were in the catalog before
// the server had executed the given transactions. The caller holds merger.mu.
func (s *schemaTracker) applyNamed(named []namedEffect, found map[string]*table, executed gtids, o *outcome) error {
	if err := s.followDDL(named, o); err != nil {
		return err
	}
	for _, e := range named {
		if t := found[e.name]; t != nil && t.problem == nil && s.guardsNewColumns() {
			if err := s.checkStreamedColumns(e.name, queryOf(t).rel); err != nil {
				return err
			}
		}
	}
	types := make([]declaredTypes, len(named)) // determined first, because a statement can swap tables
	for i, e := range named {
		types[i] = s.typesAfter(&e, found[e.name])
	}
	read := catalogRead{executed: executed}
	for i, e := range named {
		t, captured := found[e.name], s.checkpoint.Tables[e.name] != nil
		delete(s.uncaptured, s.catalog.fold(e.table))
		switch {
		case s.connector.outbox && e.kind == tableRowsChanged && !s.skipsGaps:
			return gap("%s %s, so events may be missing", e.name, e.reason)
		case e.dropped && !s.catalog.lists(e.table):
			s.drop(e.name, o)
		case t != nil && t.problem != nil:
			s.uncaptured[s.catalog.fold(e.table)] = t.problem.Error()
		case t != nil || captured || e.created || e.from.name != "":
			if e.defined = s.alterDefinition(&e, t, o); !e.defined && (e.alter.renamed || len(e.alter.filled) > 0) {
				e.reason = cmp.Or(e.reason, reasonAltered)
			}
			s.redefine(&e, t, types[i], o)
			read.tables = append(read.tables, readTable{e.name, s.generation, t})
		}
	}
	if len(read.tables) > 0 {
		s.unverified = append(s.unverified, read)
	}
	return nil
}

// typesAfter returns a table's declared types after a statement. t is the table in the catalog, or nil. The caller
// holds merger.mu.
func (s *schemaTracker) typesAfter(e *namedEffect, t *table) declaredTypes {
	was := s.checkpoint.Tables[e.name]
	switch origin := cmp.Or(e.from, e.like); {
	case e.created && e.reason == "" && was != nil && !s.isDropped(e.name): // IF NOT EXISTS
		return was.declaredTypes(nil)
	case origin.name != "":
		was = s.checkpoint.Tables[s.catalog.nameOf(origin)]
	case e.created:
		return declaredTypes{}.altered(&e.effect)
	}
	switch replaced := s.checkpoint.Tables[e.name]; {
	case was != nil:
		return was.declaredTypes(nil).altered(&e.effect)
	case t != nil && replaced != nil && s.connector.outbox: // no snapshot can replace its rows
		return t.assumedTypes(replaced.Types)
	case t != nil:
		return t.assumedTypes(nil)
	}
	return declaredTypes{}
}

// redefine updates a table's state after a statement and schedules a snapshot if needed. t is nil if a later statement
// has removed the table. The caller holds merger.mu.
func (s *schemaTracker) redefine(e *namedEffect, t *table, types declaredTypes, o *outcome) {
	was, tracked := s.checkpoint.Tables[e.name], s.tracked[e.name]
	reason, now := e.reason, &tableState{}
	if was == nil {
		was, reason, tracked.tableName = &tableState{}, "is new", s.catalog.fold(e.table)
	}
	if t == nil {
		*now = *was
	} else {
		now, tracked.tableName, tracked.rows = s.connector.stateOf(t, s.cascades), t.tableName, t.rows
		tracked.ambiguousKey = t.ambiguousKey()
		base := was
		if e.defined {
			base = was.altered(&e.effect, t)
		}
		now.inherit(base, slices.Collect(maps.Keys(e.renames)))
		reason = cmp.Or(reason, e.alter.changesRows(now.Dropped, t), base.changed(now, t))
		if was.NeedsSnapshot && e.alter.mayReorder(t) {
			reason = cmp.Or(reason, "has a key column that was redefined during its snapshot")
		}
	}
	now.Types, tracked.version, tracked.described, tracked.describedAt = types, s.generation, t, time.Now()
	s.tracked[e.name] = tracked
	s.definitions.SetIncomplete(tracked.schema, tracked.name, now.Legacy)
	reason = cmp.Or(reason, s.inheritKeys(e.name, now))
	switch {
	case reason != "" && !s.connector.outbox:
		now.NeedsSnapshot, now.ResumeKey, now.RepeatSnapshot = true, nil, false
		now.Rescheduled = was.NeedsSnapshot
		now.Explained = now.Explained || !s.catalog.lists(e.table)
		s.expedite(e.name)
	case was.same(now):
		return
	default:
		now.NeedsSnapshot, now.ResumeKey, now.RepeatSnapshot = was.NeedsSnapshot, was.ResumeKey, was.RepeatSnapshot
	}
	s.setState(e.name, now)
	s.merger.unfinished = true
	o.set("tables", e.name, *now)
}

// drop stops capturing a table that a pattern selects. The caller holds merger.mu.
func (s *schemaTracker) drop(name string, o *outcome) {
	if s.checkpoint.Tables[name] == nil {
		return
	}
	s.retainKeys(name, o)
	o.tables = s.appendDropped(o.tables, name)
	o.set("tables", name, nil)
	o.set("began", name, nil)
	delete(s.checkpoint.Tables, name)
	delete(s.tracked, name)
	s.expedite(name)
	s.state.ForgetTable(name)
}

// truncate adds a TRUNCATE of a table to o. Its relation has no types, so it does not define the table.
func (s *schemaTracker) truncate(name string, o *outcome) {
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	t := s.tracked[name]
	if s.catalog.lists(t.tableName) || s.definitions == nil || s.latest(name) != nil { // otherwise it never had rows
		o.emptied = append(o.emptied, keyRelation(&cdc.Relation{Schema: t.schema, Table: t.name}, s.checkpoint.Tables[name].keyColumns()))
	}
}

// hints returns what a table map does not show about a table. redefined reports that the map differs from the previous
// one although the stream had no statement in between.
func (s *schemaTracker) hints(name string, redefined bool) *layoutHints {
	s.merger.mu.Lock()
	defer s.merger.mu.Unlock()
	if tracked := s.tracked[name]; redefined && !s.connector.outbox {
		s.generation++
		tracked.version, tracked.described = s.generation, nil
		s.tracked[name] = tracked
	}
	m := s.checkpoint.Tables[name]
	return &layoutHints{mariadb: s.server.mariadb, types: m.declaredTypes(nil).byColumn(), columns: m.columnNames()}
}

// awaitCatalog waits until the catalog reflects transaction g. MySQL writes DDL to the binlog before it commits it to
// the data dictionary, whereas MariaDB's catalog queries wait for the statement's lock.
func (s *schemaTracker) awaitCatalog(ctx context.Context, g gtid) error {
	if s.server.mariadb {
		return nil
	}
	return cdc.Poll(ctx, visibilityInterval, func() (bool, error) {
		executed, err := s.server.executed(ctx, s.sql)
		return err == nil && executed.has(g), err
	})
}

// missingTableTimeout is how long a table may be missing. Restoring a backup drops tables and recreates them right
// away.
const missingTableTimeout = 30 * time.Second

// awaitTables is like catalog.find, but fails if a table does not meet catalog.require within missingTableTimeout.
func (f *feed) awaitTables(ctx context.Context, names ...tableName) (map[string]*table, error) {
	const again = 500 * time.Millisecond
	for end := time.Now().Add(missingTableTimeout); ; {
		found, err := f.catalog.find(ctx, names...)
		if err != nil {
			return nil, err
		}
		err = f.catalog.require(found, names, func(name string) bool { return f.stateOf(name) != nil })
		if err == nil || time.Now().After(end) {
			return found, err
		}
		if err = retry.Sleep(ctx, again); err != nil {
			return nil, err
		}
	}
}
