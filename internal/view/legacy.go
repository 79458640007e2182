package view

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// hasLegacyRows reports whether an earlier release may have written wrong rows: it treated the row events of a captured table
// as patches, and did not update a view with the name that upserts use. The caller holds tableSet.mu.
func (t *table) hasLegacyRows() bool {
	return !t.progress.Corrected && (t.plan.ofCapturedTable || t.def.Name == "excluded")
}

// lacksInt64Text reports whether a table must be built again, because it may have rows for which the 64-bit integers of
// Protobuf states were only numbers, as in release 0.5. An expression that needed their text has either failed, or is
// one that MayUseInt64Text reports. Such a table has also not recorded its Int64Columns. The caller holds the read lock.
func (t *table) lacksInt64Text(states States) bool {
	p := &t.progress
	if p.Int64Text && !p.Unmarked {
		return false
	}
	if !t.plan.mayUseInt64Text && p.Errors == 0 && !t.mayHaveInt64Columns() {
		return false
	}
	d := t.def.deployment(states)
	return d.HasProtobufStates && !d.HasUnmarkedStates
}

// mayHaveInt64Columns reports whether a column without a type has held a number that may come from a state.
func (t *table) mayHaveInt64Columns() bool {
	for i, x := range t.plan.values {
		if x.mayStoreInt64 && !t.onlyText[t.plan.builtins+i].Load() {
			return true
		}
	}
	return false
}

// refusedZoneName matches the _error of a row whose time with a zone name did not fit its column in release 0.5.
const refusedZoneName = `*[0-9Z][[]*does not fit the type timestamp*`

// loadZoneNames sets progress.ZoneNames for a table of an earlier release, unless that may have refused a time with a
// zone name. Such a table is built again, so that it agrees with the tables that other nodes build.
func (t *table) loadZoneNames(f *file) error {
	p := &t.progress
	if p.ZoneNames {
		return nil
	}
	parsesTimes := slices.ContainsFunc(t.plan.expressions, func(x *expression) bool { return x.ParsesTimes() })
	if parsesTimes && (p.Errors > 0 || p.Unmatched > 0) {
		return nil
	}
	pattern := refusedZoneName
	if parsesTimes {
		pattern = "*" // the progress does not count the errors of past versions
	}
	rows := t.name()
	if t.history {
		rows = t.historyName(&t.def)
	}
	refused, err := f.integer(
		"select exists (select 1 from "+rows+" where _error is not null and _error glob ?)", pattern)
	p.ZoneNames = refused == 0
	return err
}

// needsRepair reports whether a table must be built again, because an earlier release may have computed wrong rows. The
// caller holds the read lock.
func (t *table) needsRepair(states States) bool {
	return !t.progress.ZoneNames || t.lacksInt64Text(states)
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
	p.addVersion(max(t.def.StateVersion, oldest))
	p.addVersion(oldest)
}

// findTextColumns scans a table that an earlier release has written, and saves the result.
func (t *table) findTextColumns(f *file) ([]int, error) {
	untyped := t.textColumns()
	if len(untyped) == 0 {
		return nil, nil
	}
	var tests []string
	for _, i := range untyped {
		tests = append(tests, "max(typeof("+sqlite.Quote(t.plan.columns[i].Name)+") not in ('text', 'null'))")
	}
	columns := []int{}
	err := f.conn.Query("select "+strings.Join(tests, ", ")+" from "+t.name(), func(row *sqlite.Stmt) error {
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
	return columns, f.setProgress(t, "text_columns", columns)
}

// measureLegacyTables measures the tables that an earlier release has written.
func (a analyzer) measureLegacyTables(ctx context.Context) (err error) {
	var tables []*table
	a.tables.inspect(func() {
		tables = slices.DeleteFunc(slices.Clone(a.tables.all), func(t *table) bool { return t.progress.Base != nil })
	})
	for _, t := range tables {
		measure := func(conn *sqlite.Conn) error { return a.measure(conn, t) }
		err = errors.Join(err, a.readers.read(ctx, a.file, measure))
		a.tables.publish(func() {}) // the status may be waiting
	}
	return err
}

// scanLegacyDates observes the rows and versions that an earlier release has written. Queries and writes continue.
func (a analyzer) scanLegacyDates(ctx context.Context) (err error) {
	var tables []*table
	a.tables.inspect(func() { tables = slices.Clone(a.tables.all) })
	for _, t := range tables {
		if t.plan.needsDateScan.Load() {
			err = errors.Join(err, a.saveDates(ctx, t))
		}
	}
	return err
}

// saveDates scans a table, and saves the kinds of its dates.
func (a analyzer) saveDates(ctx context.Context, t *table) error {
	f := a.file
	f.mu.Lock()
	def := t.def
	alterations := t.statistics.alterations
	f.mu.Unlock()
	err := a.readers.read(ctx, f, func(conn *sqlite.Conn) error { return t.scanDates(conn, &def) })
	f.mu.Lock()
	defer f.mu.Unlock()
	if t.dropped || t.statistics.alterations != alterations { // another table may have had the name
		return nil
	}
	if err != nil {
		return err
	}
	a.tables.publish(func() {
		t.plan.needsDateScan.Store(false)
		t.changes++ // live queries lose their warnings
	})
	return f.setProgress(t, "dates", t.plan.heldDates())
}

// scanDates observes all rows and versions of a table under a definition.
func (t *table) scanDates(conn *sqlite.Conn, d *definition) error {
	p := t.plan
	columns := p.dateColumns()
	var names []string
	for _, i := range columns {
		names = append(names, sqlite.Quote(p.columns[p.builtins+i].Name))
	}
	from := "select " + strings.Join(names, ", ") + " from "
	rows, _ := t.names(d)
	query := from + rows
	if t.history {
		query += " union all " + from + t.historyName(d)
	}
	return conn.Query(query, func(row *sqlite.Stmt) error {
		for at, i := range columns {
			p.observeDates(i, string(row.Column(at).Bytes()))
		}
		return nil
	})
}
