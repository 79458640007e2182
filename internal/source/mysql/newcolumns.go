package mysql

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// MySQL has no stable table IDs, so the source cannot trace a table through unselected names or skipped parts of the
// binlog. Instead, it checks each column that first appears in a table that a pattern selects; see
// cdc.Database.CheckNewColumns.

// openNewColumns checks the tables in the catalog against their stored states. The tables at the source's first start
// are exempt. executed is the server's position.
func (f *feed) openNewColumns(catalog map[string]*table, stored map[string]*tableState, first bool, executed gtids) error {
	if f.checkpoint.ConfirmExclusions {
		f.checkpoint.ConfirmedAt = executed.String()
		f.pending["confirmed_at"] = f.checkpoint.ConfirmedAt
		return nil
	}
	if f.checkpoint.ConfirmedAt != "" && (f.skipped || f.passed(f.checkpoint.ConfirmedAt, f.position)) {
		f.checkpoint.ConfirmedAt, f.pending["confirmed_at"] = "", nil
	}
	if first {
		return nil
	}
	for name, t := range catalog {
		if err := f.checkNewColumns(name, stored[name], queryOf(t).rel); err != nil {
			return err
		}
	}
	return nil
}

// checkStreamedColumns checks a layout at the stream's position, unless a confirmation covers that position. The caller
// holds merger.mu.
func (f *feed) checkStreamedColumns(name string, of *cdc.Relation) error {
	tracked, captured := f.tracked[name]
	if !f.guardsNewColumns() || tracked.checked == of {
		return nil
	}
	if f.checkpoint.ConfirmedAt != "" && !f.passed(f.checkpoint.ConfirmedAt, f.merger.emitted) {
		return nil
	}
	if err := f.checkNewColumns(name, f.checkpoint.Tables[name], of); err != nil {
		return err
	}
	if captured {
		tracked.checked = of
		f.tracked[name] = tracked
	}
	return nil
}

// guardsNewColumns reports whether the source has both patterns and excluded columns.
func (f *feed) guardsNewColumns() bool {
	return f.connector.rows != nil && len(f.connector.rows.Excluded) > 0 && f.catalog.patterns != nil
}

// checkNewColumns checks the columns of a layout that a table's state, which may be nil, has never had.
func (f *feed) checkNewColumns(name string, m *tableState, of *cdc.Relation) error {
	if !f.guardsNewColumns() || f.catalog.lists(tableName{of.Schema, of.Table}) {
		return nil
	}
	var known, added, renamed []string
	if m != nil {
		known = append(m.columnNames(), m.Dropped...)
	}
	for _, c := range of.Columns {
		column, l := strings.ToLower(c.Name), f.checkpoint.Lineages[name]
		if !slices.Contains(known, column) && (l == nil || !l.excludes(column)) {
			added = append(added, column)
		}
	}
	for _, l := range f.checkpoint.Lineages {
		for _, a := range l.Aliases {
			renamed = append(renamed, a.Name)
		}
	}
	return f.connector.rows.CheckNewColumns(of.Schema, of.Table, added, renamed)
}
