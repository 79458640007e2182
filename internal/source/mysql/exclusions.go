package mysql

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// This file applies lineages to the stream and to snapshots. Once the feed runs, merger.mu guards the lineages.

// openLineages reconciles the checkpoint's lineages with exclude_columns. states are the checkpoint's table states as
// they were stored, and executed is the server's position.
func (f *feed) openLineages(catalog map[string]*table, states map[string]*tableState, executed gtids) {
	changes, stored := patch{}, f.checkpoint.Lineages
	for name := range stored {
		changes[name] = nil
	}
	f.checkpoint.Lineages = map[string]*lineage{}
	confirmed := f.checkpoint.ConfirmExclusions
	if confirmed {
		f.pending["confirm_exclusions"] = nil
	}
	tables := map[string]tableName{}
	for name := range stored { // the lineage of a dropped table applies to a later one with its name
		if t, selected := f.catalog.parse(name); selected {
			tables[name] = t
		}
	}
	for name, t := range f.tracked {
		tables[name] = t.tableName
	}
	for name, t := range tables {
		entries, l := f.connector.rows.ExcludedNames(t.schema, t.name), stored[name]
		var columns []string
		if catalog[name] != nil {
			columns = columnNames(queryOf(catalog[name]).rel)
		}
		if l == nil {
			l = newLineage(states[name], entries, columns)
		}
		f.finishEdit(l, f.position)
		edited := !slices.Equal(l.Entries, entries)
		if edited || confirmed || f.skipped && l.EditedAt != "" {
			if l.edit(entries, executed.String()) && !f.connector.fromEnd {
				f.scheduleSnapshot(name)
			}
			l.Confirmed = confirmed
			if confirmed || edited && cdc.ContainsAll(columns, entries) {
				l.Approved = columns
			}
		}
		l.Replaced = l.Replaced || f.skipped
		if f.finishEdit(l, f.position); len(l.Entries) > 0 || len(l.Aliases) > 0 {
			copied := *l
			f.checkpoint.Lineages[name], changes[name] = l, &copied
		}
	}
	if len(changes) > 0 {
		f.pending["lineages"] = changes
	}
}

// newLineage starts a lineage from the table's stored state, or from the catalog if there is none.
func newLineage(m *tableState, entries, columns []string) *lineage {
	l := &lineage{Entries: entries, Columns: columns}
	if m == nil {
		return l
	}
	l.Columns = m.columnNames()
	if m.Target != "" { // sources that start from the end do not record Excluded
		l.Entries = nil
		for _, name := range m.Excluded {
			l.Entries = append(l.Entries, strings.ToLower(name))
		}
		slices.Sort(l.Entries)
	}
	return l
}

// scheduleSnapshot requests a new snapshot of a table while the feed opens.
func (f *feed) scheduleSnapshot(name string) {
	m := f.checkpoint.Tables[name]
	if m == nil {
		return
	}
	m.NeedsSnapshot, m.ResumeKey = true, nil
	changes, _ := f.pending["tables"].(patch)
	if changes == nil {
		changes = patch{}
	}
	changes[name], f.pending["tables"] = m, changes
}

// finishEdit completes a pending edit if the stream has passed it.
func (f *feed) finishEdit(l *lineage, passed gtids) {
	if l.EditedAt != "" && f.passed(l.EditedAt, passed) {
		l.finishEdit()
	}
}

// passed reports whether the stream has passed a GTID set from the checkpoint.
func (f *feed) passed(position string, passed gtids) bool {
	at, err := readGTIDs(position, f.server.mariadb)
	// After a restart, passed no longer knows the earlier servers of a MariaDB domain, so numbers have to decide.
	return err == nil && (at.within(passed) || len(at.minus(passed).bySource) == 0)
}

// columnNames returns a relation's column names in lower case.
func columnNames(of *cdc.Relation) []string {
	names := make([]string, len(of.Columns))
	for i, c := range of.Columns {
		names[i] = strings.ToLower(c.Name)
	}
	return names
}

// flagExcluded verifies a table's layout at the stream's position and flags its excluded columns. It also returns the
// lineage if it changed and must be written to the checkpoint. The caller holds merger.mu.
func (f *feed) flagExcluded(name string, of *cdc.Relation) (flagged *cdc.Relation, changed *lineage, err error) {
	if err = f.checkStreamedColumns(name, of); err != nil {
		return nil, nil, err
	}
	l := f.checkpoint.Lineages[name]
	if l == nil {
		return of, nil, nil
	}
	columns, editedAt := columnNames(of), l.EditedAt
	f.finishEdit(l, f.merger.emitted)
	if l.Altered || l.Replaced || l.EditedAt != editedAt || !slices.Equal(l.Columns, columns) {
		if suspicion := l.observe(columns); suspicion != "" {
			return nil, nil, cdc.UncertainExclusion(name, suspicion, columns)
		}
		copied := *l
		changed = &copied
	}
	return of.WithExcluded(func(i int) bool { return l.excludes(columns[i]) }), changed, nil
}

// flagQueried is like flagExcluded for the relation of a snapshot, and queues the changed lineage.
func (s *snapshotter) flagQueried(ctx context.Context, name string, of *cdc.Relation) (*cdc.Relation, error) {
	flagged, changed, err := s.flagExcluded(name, of)
	if err == nil && changed != nil {
		_, err = s.queue.Put(ctx, checkpointBatch(patch{"lineages": patch{name: changed}}), 0)
	}
	return flagged, err
}

// followDDL applies the effects of a statement to the lineages, and adds those that changed to o. The caller holds
// merger.mu.
func (s *schemaTracker) followDDL(effects []namedEffect, o *outcome) error {
	for _, e := range effects {
		entries := s.connector.rows.ExcludedNames(e.table.schema, e.table.name)
		if s.checkpoint.Lineages[e.name] == nil && len(entries) > 0 { // the table is new
			s.checkpoint.Lineages[e.name] = &lineage{Entries: entries}
		}
		if err := s.checkTableRename(&e); err != nil {
			return err
		}
	}
	for _, e := range effects {
		l := s.checkpoint.Lineages[e.name]
		if l == nil {
			continue
		}
		if s.finishEdit(l, s.merger.emitted); e.renames != nil {
			l.alter(e.renames)
		} else {
			l.Replaced = true
		}
		o.set("lineages", e.name, *l)
	}
	return nil
}

// checkTableRename stops the source if a table with excluded columns takes the name of another selected table, for
// which those columns are not excluded. A confirmation covers only the renames that precede it.
func (s *schemaTracker) checkTableRename(e *namedEffect) error {
	from, to := s.checkpoint.Lineages[s.catalog.nameOf(e.from)], s.checkpoint.Lineages[e.name]
	if from == nil || from.Confirmed && !s.passed(from.EditedAt, s.merger.emitted) {
		return nil
	}
	for _, name := range from.Columns {
		if from.excludes(name) && (to == nil || !to.excludes(name)) {
			reason := "it was renamed from " + e.from.String() + ", where column " + name + " is excluded"
			return cdc.UncertainExclusion(e.name, reason, from.Columns)
		}
	}
	return nil
}

// sameColumns reports whether the column names of a relation in the stream can be used to query the table, which may
// be ahead of the stream, without reading an excluded column.
func (f *feed) sameColumns(name string, streamed, current *cdc.Relation) bool {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	l := f.checkpoint.Lineages[name]
	return l == nil || cdc.SuspectedRename(columnNames(streamed), columnNames(current), l.excludes) == ""
}

// renameWarnings lists the columns that are excluded only because of an earlier name. The caller holds merger.mu.
func (f *feed) renameWarnings() (warnings []string) {
	for table, l := range f.checkpoint.Lineages {
		for _, name := range l.Columns {
			if entries := l.excludedBy(name); len(entries) > 0 && entries[0] != name && l.EditedAt == "" {
				warnings = append(warnings, cdc.RenameWarning(table, name, entries[0]))
			}
		}
	}
	slices.Sort(warnings)
	return warnings
}
