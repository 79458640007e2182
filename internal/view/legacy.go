package view

import (
	"context"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// hasLegacyRows reports whether an earlier release may have written wrong rows: it treated the row events of a captured table
// as patches, and did not update a view with the name that upserts use. The caller holds tableSet.mu.
func (t *table) hasLegacyRows() bool {
	return !t.progress.Corrected && (t.plan.OfCapturedTable || t.def.Name == "excluded")
}

// lacksInt64Text reports whether a table must be built again, because it may have rows for which the 64-bit integers of
// Protobuf states were only numbers, as in release 0.5. An expression that needed their text has either failed, or is
// one that MayUseInt64Text reports. Such a table has also not recorded its Int64Columns. The caller holds the read lock.
func (t *table) lacksInt64Text() bool {
	p := &t.progress
	if p.Int64Text && !p.Unmarked {
		return false
	}
	if !t.plan.MayUseInt64Text && p.Errors == 0 && !t.mayHaveInt64Columns() {
		return false
	}
	d := t.def.deployment(t.o.States)
	return d.HasProtobufStates && !d.HasUnmarkedStates
}

// mayHaveInt64Columns reports whether a column without a type has held a number that may come from a state.
func (t *table) mayHaveInt64Columns() bool {
	for i := range t.onlyText {
		if t.plan.MayStoreInt64(i) && !t.onlyText[i].Load() {
			return true
		}
	}
	return false
}

// refusedZoneName matches the _error of a row whose time with a zone name did not fit its column in release 0.5.
const refusedZoneName = `*[0-9Z][[]*does not fit the type timestamp*`

// loadZoneNames sets progress.ZoneNames for a table of an earlier release, unless that may have refused a time with a
// zone name. Such a table is built again, so that it agrees with the tables that other nodes build.
func (t *table) loadZoneNames(db *dbfile.Conn) error {
	p := &t.progress
	if p.ZoneNames {
		return nil
	}
	parsesTimes := t.plan.ParsesTimes()
	if parsesTimes && (p.Errors > 0 || p.Unmatched > 0) {
		return nil
	}
	pattern := refusedZoneName
	if parsesTimes {
		pattern = "*" // the progress does not count the errors of past versions
	}
	rows := t.names.Rows
	if t.history {
		rows = t.names.History
	}
	refused, err := db.Integer(
		"select exists (select 1 from "+rows+" where _error is not null and _error glob ?)", pattern)
	p.ZoneNames = refused == 0
	return err
}

// needsRepair reports whether a table must be built again, because an earlier release may have computed wrong rows. The
// caller holds the read lock.
func (t *table) needsRepair() bool {
	return !t.progress.ZoneNames || t.lacksInt64Text()
}

// inferVersions completes the progress of a table that release 32ad92ea has written. After a rollback, that release
// also used the snapshots of higher versions, without recording that.
func (t *table) inferVersions() {
	p := &t.progress
	if p.OldestState == nil || len(p.Versions) > 0 {
		return
	}
	p.Inferred = true
	oldest := *p.OldestState
	p.AddVersion(max(t.def.StateVersion, oldest))
	p.AddVersion(oldest)
}

// findTextColumns scans a table that an earlier release has written, and saves the result.
func (t *table) findTextColumns(db *dbfile.Conn) ([]int, error) {
	untyped := t.textColumns()
	if len(untyped) == 0 {
		return nil, nil
	}
	var tests []string
	for _, i := range untyped {
		tests = append(tests, "max(typeof("+sqlite.Quote(t.plan.Columns[i].Name)+") not in ('text', 'null'))")
	}
	columns := []int{}
	err := db.Raw().Query("select "+strings.Join(tests, ", ")+" from "+t.names.Rows, func(row *sqlite.Stmt) error {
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
func (w *writer) measureLegacyTables(ctx context.Context) (err error) {
	for _, t := range w.set.filter(func(t *table) bool { return t.progress.Base == nil }) {
		measure := func(conn *sqlite.Conn) error { return w.measure(conn, t) }
		err = errors.Join(err, w.file.Read(ctx, measure))
		w.set.publish(func() {}) // the status may be waiting
	}
	return err
}

// scanLegacyDates observes the rows and versions that an earlier release has written. Queries and writes continue.
func (w *writer) scanLegacyDates(ctx context.Context) (err error) {
	for _, t := range w.set.filter(func(t *table) bool { return t.plan.NeedsDateScan() }) {
		err = errors.Join(err, w.saveDates(ctx, t))
	}
	return err
}

// saveDates scans all rows and versions of a table, and saves the kinds of their dates.
func (w *writer) saveDates(ctx context.Context, t *table) error {
	var s scan
	w.file.Inspect(func() { s = t.beginScan() })
	columns, observe := t.plan.DateScan()
	from := "select " + sqlite.QuoteList(columns) + " from "
	query := from + s.names.Rows
	if t.history {
		query += " union all " + from + s.names.History
	}
	err := w.file.Read(ctx, func(conn *sqlite.Conn) error { return conn.Query(query, observe) })
	return w.endScan(s, err, func(db *dbfile.Conn) error {
		w.set.publish(func() {
			t.plan.EndDateScan()
			t.changes++ // live queries lose their warnings
		})
		return t.setProgress(db, "dates", t.plan.HeldDates())
	})
}
