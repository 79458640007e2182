package tables

import (
	"context"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// This file handles the tables that an earlier release has written, which includes those that it continued after a
// rollback. A release drops the fields of progress that it does not know, so a missing field identifies such a table.

// rebuildReasons lists why the rows of an earlier release may be wrong. Such a table serves, with a warning, until a
// new one has been built.
//
// A future correction adds a flag to progress, which newTable sets. Its row tests that flag and the view's definition,
// and never the rows or the log. Without the flag, the new table would match too, and be rebuilt forever.
var rebuildReasons = []struct {
	applies func(*Table) bool
	// supersedes also marks the serving table as Definition.Superseded. Such rows come first.
	supersedes bool
}{
	{applies: (*Table).hasLegacyRows, supersedes: true},
	{applies: (*Table).mayHaveRefusedZoneNames},
	{applies: (*Table).lacksInt64Text},
}

// needsRebuild reports whether one of rebuildReasons applies to the table, and whether that supersedes it.
func (t *Table) needsRebuild() (needed, superseded bool) {
	for _, reason := range rebuildReasons {
		if reason.applies(t) {
			return true, reason.supersedes
		}
	}
	return false, false
}

// hasLegacyRows reports whether a release before 0.5 may have written wrong rows, for one of two reasons:
//
// It treated the row events of a captured table as patches. With the column data.after.prefs.role, an update that set
// prefs to {} kept the role. It also never updated a row of a view named excluded; see upsert.
func (t *Table) hasLegacyRows() bool {
	return !t.progress.Corrected && (t.Plan.OfCapturedTable || t.Def.Name == "excluded")
}

// lacksInt64Text reports whether a table must be built again, because it may have rows for which the 64-bit integers of
// Protobuf states were only numbers, as in release 0.5. An expression that needed their text has either failed, or is
// one that MayUseInt64Text reports. Such a table has also not recorded its Int64Columns.
//
// For example, `state.cents == "0"` was false in release 0.5, and is true now.
func (t *Table) lacksInt64Text() bool {
	p := &t.progress
	if p.Int64Text && !p.Unmarked {
		return false
	}
	if !t.Plan.MayUseInt64Text && p.Errors == 0 && !t.mayHaveInt64Columns() {
		return false
	}
	d := t.Def.Deployment(t.o.States)
	// While a handler is attached to a node of release 0.5, a new table would get the same states, and be replaced in
	// turn.
	return d.HasProtobufStates && !d.HasUnmarkedStates
}

// mayHaveInt64Columns reports whether a column without a type has held a number that may come from a state.
func (t *Table) mayHaveInt64Columns() bool {
	for i := range t.onlyText {
		if t.Plan.MayStoreInt64(i) && !t.onlyText[i].Load() {
			return true
		}
	}
	return false
}

// mayHaveRefusedZoneNames reports what loadZoneNames has found.
func (t *Table) mayHaveRefusedZoneNames() bool { return !t.progress.ZoneNames }

// refusedZoneName matches the _error of a row whose time with a zone name did not fit its column in release 0.5.
const refusedZoneName = `*[0-9Z][[]*does not fit the type timestamp*`

// loadZoneNames sets progress.ZoneNames for a table of an earlier release, unless that may have refused a time with a
// zone name. Such a table is built again, so that it agrees with the tables that other nodes build.
//
// For example, Java writes 2026-03-01T09:00:00+01:00[Europe/Berlin]. Release 0.5 stored NULL and an error for it, or
// skipped the event if its where called timestamp().
func (t *Table) loadZoneNames(db *dbfile.Conn) error {
	p := &t.progress
	if p.ZoneNames {
		return nil
	}
	parsesTimes := t.Plan.ParsesTimes()
	if parsesTimes && (p.Errors > 0 || p.Unmatched > 0) {
		return nil
	}
	pattern := refusedZoneName
	if parsesTimes {
		// The progress does not count the errors of past versions. If a later event has corrected the row, only its
		// history still has the failure of timestamp(), whose text the pattern need not match.
		pattern = "*"
	}
	rows := t.Names.Rows
	if t.KeepsHistory {
		rows = t.Names.History
	}
	refused, err := db.Integer(
		"select exists (select 1 from "+rows+" where _error is not null and _error glob ?)", pattern)
	p.ZoneNames = refused == 0
	return err
}

// inferVersions completes the progress of a table that release 32ad92ea has written. After a rollback, that release
// also used the snapshots of higher versions, without recording that.
//
// It stored only the lowest version. A table for version 2 with oldest_state 1 gets the versions [2, 1], and is thus
// mixed.
func (t *Table) inferVersions() {
	p := &t.progress
	if p.OldestState == nil || len(p.Versions) > 0 {
		return
	}
	p.Inferred = true
	oldest := *p.OldestState
	p.AddVersion(max(t.Def.StateVersion, oldest))
	p.AddVersion(oldest)
}

// findTextColumns scans a table that an earlier release has written, and saves the result.
func (t *Table) findTextColumns(db *dbfile.Conn) ([]int, error) {
	untyped := t.textColumns()
	if len(untyped) == 0 {
		return nil, nil
	}
	var tests []string
	for _, i := range untyped {
		tests = append(tests, "max(typeof("+sqlite.Quote(t.Plan.Columns[i].Name)+") not in ('text', 'null'))")
	}
	columns := []int{}
	err := db.Raw().Query("select "+strings.Join(tests, ", ")+" from "+t.Names.Rows, func(row *sqlite.Stmt) error {
		for at, i := range untyped {
			if row.Column(at).Int() == 0 {
				columns = append(columns, i)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return columns, t.setProgress(db, "text_columns", columns)
}

// measureLegacyTables measures the tables that an earlier release has written.
func (w *Writer) measureLegacyTables(ctx context.Context) (err error) {
	for _, t := range w.set.filter(func(t *Table) bool { return t.progress.Base == nil }) {
		measure := func(conn *sqlite.Conn) error { return w.measure(conn, t) }
		err = errors.Join(err, w.File.Read(ctx, measure))
		w.set.Publish(func() {}) // the status may be waiting
	}
	return err
}

// scanLegacyDates observes the rows and versions that an earlier release has written. Queries and writes continue.
func (w *Writer) scanLegacyDates(ctx context.Context) (err error) {
	for _, t := range w.set.filter(func(t *Table) bool { return t.Plan.NeedsDateScan() }) {
		err = errors.Join(err, w.saveDates(ctx, t))
	}
	return err
}

// saveDates scans all rows and versions of a table, and saves the kinds of their dates.
func (w *Writer) saveDates(ctx context.Context, t *Table) error {
	var s scan
	w.File.Inspect(func() { s = t.beginScan() })
	columns, observe := t.Plan.DateScan()
	from := "select " + sqlite.QuoteList(columns) + " from "
	query := from + s.names.Rows
	if t.KeepsHistory {
		query += " union all " + from + s.names.History
	}
	err := w.File.Read(ctx, func(conn *sqlite.Conn) error { return conn.Query(query, observe) })
	return w.endScan(s, err, func(db *dbfile.Conn) error {
		w.set.Publish(func() {
			t.Plan.EndDateScan()
			t.changes++ // live queries lose their warnings
		})
		return t.setProgress(db, "dates", t.Plan.HeldDates())
	})
}
