package postgres

import (
	"cmp"
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// open connects and determines whether the feed can start or resume.
func (f *feed) open(ctx context.Context) error {
	if err := f.connectAndInspect(ctx); err != nil {
		return err
	}
	if !f.connector.hasPatterns() {
		if err := f.require(1); err != nil {
			return err
		}
	}
	if err := f.loadDefinitions(ctx); err != nil {
		return err
	}
	stored, open := f.checkpoint, f.openExisting
	if f.checkpoint.At == 0 || f.checkpoint.Resume == resumeResync {
		open = f.openNew
	}
	if err := open(ctx); err != nil {
		return err
	}
	f.openSnapshots(stored)
	if patterns := f.connector.patternsDigest(); patterns != stored.Patterns {
		f.pending["patterns"] = patterns
	}
	f.states.open(f)
	if err := f.excluded.open(ctx, f, stored); err != nil {
		return err
	}
	f.warnings = append(f.warnings, f.identityWarnings()...)
	var err error
	if f.notes, err = f.ambiguousKeyNotes(ctx); err != nil {
		return err
	}
	if err := f.openCoverage(ctx); err != nil {
		return err
	}
	return f.catalog.open(ctx, f)
}

// connectAndInspect opens the sessions and verifies the server and the tables.
func (f *feed) connectAndInspect(ctx context.Context) (err error) {
	o := f.connector
	if f.sql, err = o.connect(ctx, nil); err != nil {
		return err
	}
	if f.server, err = inspectServer(ctx, f.sql); err != nil {
		return err
	}
	o.serverStart.Store(&f.server.startTime)
	if f.replication, err = o.connect(ctx, map[string]string{"replication": "database", "wal_sender_timeout": senderTimeout}); err != nil {
		return err
	}
	if err = f.server.identify(ctx, f.replication); err != nil {
		return err
	}
	if f.tableSet, err = f.selectTables(ctx, f.sql); err != nil {
		return err
	}
	// A table may have been renamed since f.server.end was read. Its changes up to the rename have the correct name.
	later := f.server
	if err = later.identify(ctx, f.replication); err != nil {
		return err
	}
	f.selectedAt = later.end
	return f.unsupported()
}

// openNew starts without a checkpoint, or for a resync. An existing slot that the checkpoint does not name belongs to
// another client.
func (f *feed) openNew(ctx context.Context) error {
	o := f.connector
	slot := cmp.Or(o.slot, f.checkpoint.Slot, o.name)
	if slot != f.checkpoint.Slot {
		taken, err := findSlot(ctx, f.sql, slot, f.server.version)
		if err != nil {
			return err
		}
		if taken != nil {
			return stop("replication slot %s already exists and was not created by this source. If it is unused, run: "+
				"select pg_drop_replication_slot(%s)", slot, literal(slot))
		}
		if err = dropSlot(ctx, f.sql, f.checkpoint.Slot, f.server.version); err != nil { // the slot under its previous name
			return err
		}
	}
	if err := o.publications.ensure(ctx, f.sql, f.tables); err != nil {
		return err
	}
	unread := !o.fromEnd || f.checkpoint.Resume == resumeResync
	for _, m := range f.checkpoint.Tables { // a snapshot was scheduled but not completed
		unread = unread || m.NeedsSnapshot
	}
	f.checkpoint.Slot = slot
	return f.resetCheckpoint(ctx, unread)
}

// resetCheckpoint prepares a checkpoint without a position, so that a new slot is created. If unread is true, all
// tables get a snapshot.
func (f *feed) resetCheckpoint(ctx context.Context, unread bool) error {
	states, err := f.openStates(ctx)
	if err != nil {
		return err
	}
	old := f.checkpoint.Tables
	f.checkpoint.Tables = nil
	changes, _ := f.checkpoint.compare(states, func(string) bool { return unread }, (*tableState).snapshotReason)
	for name, was := range old {
		if states[name] == nil {
			changes[name] = nil
		} else {
			states[name].inherit(was)
		}
	}
	f.checkpoint.System, f.checkpoint.Timeline, f.checkpoint.At, f.checkpoint.Part, f.checkpoint.Tables = f.server.system, f.server.timeline, 0, nil, states
	f.pending = patch{"slot": f.checkpoint.Slot, "system": f.checkpoint.System, "timeline": f.checkpoint.Timeline, "at": nil, "part": nil, "resume": nil, "tables": changes}
	if f.checkpoint.Guarded = unread && len(f.tables) > 0 && !f.connector.outbox; f.checkpoint.Guarded {
		f.pending["guarded"] = true
	}
	return nil
}

// openStates returns the current states of the feed's tables. It fails if one has been dropped or replaced meanwhile.
func (f *feed) openStates(ctx context.Context) (map[string]*tableState, error) {
	var names []tableName
	for _, t := range f.tables {
		names = append(names, t.tableName())
	}
	states, err := f.readTableStates(ctx, f.sql, names...)
	if err != nil {
		return nil, err
	}
	for _, t := range f.tables {
		if m := states[t.String()]; m == nil || m.OID != t.oid {
			return nil, errAltered(t)
		}
	}
	return states, nil
}

// openExisting resumes from the checkpoint if the server still has all later changes. If an operator has accepted a
// gap, it continues from the slot's position or from a new slot instead.
func (f *feed) openExisting(ctx context.Context) error {
	s, err := findSlot(ctx, f.sql, f.checkpoint.Slot, f.server.version)
	if err != nil {
		return err
	}
	if slot := f.connector.slot; slot != "" && slot != f.checkpoint.Slot {
		f.warnings = append(f.warnings, "the source still uses replication slot "+f.checkpoint.Slot+"; a resync replaces it with "+slot)
	}
	accepted := f.checkpoint.Resume == resumeAccept
	if accepted && (s == nil || s.lost != "") {
		if err = f.connector.publications.ensure(ctx, f.sql, f.tables); err != nil {
			return err
		}
		return f.resetCheckpoint(ctx, false)
	}
	f.pending = patch{}
	if accepted {
		f.pending["resume"] = nil
	}
	if accepted && (cdc.IsGap(s.check(f.checkpoint.At)) || cdc.IsGap(f.server.checkHistory(ctx, f.replication, f.checkpoint))) {
		f.checkpoint.System, f.checkpoint.Timeline, f.checkpoint.At, f.checkpoint.Part = f.server.system, f.server.timeline, s.confirmed, nil
		f.pending = patch{"system": f.checkpoint.System, "timeline": f.checkpoint.Timeline, "at": f.checkpoint.At, "part": nil, "resume": nil}
	}
	if err = f.claimSlot(ctx, s); err != nil {
		return err
	}
	if !accepted { // before ensure restores the options
		if f.unpublished, err = f.outboxUnpublished(ctx, f.sql); err != nil {
			return err
		}
	}
	if err = f.connector.publications.ensure(ctx, f.sql, f.tables); err != nil {
		return err
	}
	return f.compare(ctx, accepted)
}

// claimSlot verifies that the stream can resume from the checkpoint, and terminates any session that holds the slot.
func (f *feed) claimSlot(ctx context.Context, s *slot) error {
	if err := f.server.checkHistory(ctx, f.replication, f.checkpoint); err != nil {
		return err
	}
	if f.checkpoint.Timeline != f.server.timeline {
		f.pending["timeline"] = f.server.timeline
		f.warnings = append(f.warnings, "a standby was promoted. If the old primary restarts as a primary, run on it: select pg_drop_replication_slot("+
			literal(f.checkpoint.Slot)+"), because its copy of the slot would retain WAL indefinitely")
	}
	if s == nil {
		return gap("replication slot %s no longer exists: the source dropped it to protect the database's disk, it was "+
			"dropped manually, or a standby without it was promoted. Changes after %s are missing", f.checkpoint.Slot, f.checkpoint.At)
	}
	if err := s.check(f.checkpoint.At); err != nil {
		return err
	}
	return s.terminateHolder(ctx, f.sql)
}

// changed compares two states of a table. It returns why the table needs a new snapshot or, for an outbox, why events
// may be missing. It returns "" if neither applies.
func (c *Connector) changed(was, now *tableState) string {
	if c.outbox {
		return was.missedChangesReason(now)
	}
	return was.snapshotReason(now)
}

// compare schedules a snapshot for each table that is new to the source or that changed in a way the stream does not
// report. accepted means that an operator has confirmed that nothing is missing.
func (f *feed) compare(ctx context.Context, accepted bool) error {
	states, err := f.openStates(ctx)
	if err != nil {
		return err
	}
	missing := f.missingTables()
	for _, name := range missing { // keep the old state, to compare with when the table returns
		states[name] = f.checkpoint.Tables[name]
	}
	changed := f.connector.changed
	if accepted {
		changed = func(*tableState, *tableState) string { return "" }
	}
	changes, again := f.checkpoint.compare(states, f.readsNewTable, changed)
	for _, name := range missing {
		if states[name].Published != interrupted && !f.connector.outbox {
			states[name].Published, changes[name] = interrupted, patch{"published": interrupted}
		}
	}
	if f.connector.outbox && len(again) > 0 {
		return gap("%s, so events written to it while it was not published may be missing", again[0])
	}
	if len(changes) > 0 {
		f.pending["tables"] = changes
	}
	for name, m := range states {
		if changes[name] == nil {
			m.NeedsSnapshot, m.ResumeKey = f.checkpoint.Tables[name].NeedsSnapshot, f.checkpoint.Tables[name].ResumeKey
		}
	}
	f.checkpoint.Tables = states
	return nil
}

// readsNewTable reports whether a table that is new to the source gets a snapshot. A source that skips the existing
// rows does read a table that has come to match its unchanged patterns, because those rows are new.
func (f *feed) readsNewTable(name string) bool {
	return !f.connector.fromEnd || f.checkpoint.Patterns == f.connector.patternsDigest() &&
		slices.ContainsFunc(f.tables, func(t *table) bool { return t.matched && t.String() == name })
}

// patternsDigest returns the value of position.Patterns.
func (s *settings) patternsDigest() string {
	if !s.fromEnd || !s.hasPatterns() {
		return ""
	}
	return digest(digest(s.source.Postgres.Tables...), digest(s.source.Postgres.ExcludeTables...))
}
