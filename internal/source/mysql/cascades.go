package mysql

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"
)

// MariaDB, and MySQL before 9.6, do not write the changes of cascading foreign keys to the binlog. When the stream
// shows a change that can cascade, the tables that it can reach get a new snapshot.

// affectedBy returns the tables that the changes of a rows event can cascade into. r may be nil.
func (r *cascadeRules) affectedBy(e *replication.RowsEvent) (tables []string) {
	if r == nil || e.Flags&replication.NO_FOREIGN_KEY_CHECKS_F != 0 || e.Type() == replication.EnumRowsEventTypeInsert {
		return nil
	}
	if e.Type() == replication.EnumRowsEventTypeDelete {
		return r.onDelete
	}
	for _, rule := range r.onUpdate {
		if slices.ContainsFunc(rule.columns, func(name string) bool { return mayUpdate(e, name) }) {
			tables = append(tables, rule.tables...)
		}
	}
	return tables
}

// mayUpdate reports whether an update event may change a column.
func mayUpdate(e *replication.RowsEvent, column string) bool {
	n := slices.IndexFunc(e.Table.ColumnName, func(name []byte) bool { return strings.EqualFold(string(name), column) })
	if n < 0 || len(e.Rows) == 0 {
		return true
	}
	for i := 0; i+1 < len(e.Rows); i += 2 {
		if slices.Contains(e.SkippedColumns[i+1], n) {
			continue
		}
		if slices.Contains(e.SkippedColumns[i], n) || !reflect.DeepEqual(e.Rows[i][n], e.Rows[i+1][n]) {
			return true
		}
	}
	return false
}

// recheckCascades schedules snapshots of the tables whose cascades may have been missed, because the graph was read
// from a catalog that is ahead of the stream. changed reports that the graph has changed. The caller holds merger.mu.
func (s *schemaTracker) recheckCascades(all []effect, changed bool, o *outcome) {
	if !s.cascades.enabled {
		return
	}
	s.cascadeWarnings = s.cascades.warnings()
	var stale []string
	for _, e := range all {
		if e.cascades { // the foreign key may have changed rows and been dropped since
			stale = append(stale, s.catalog.nameOf(e.table))
		}
		if e.cascades || e.created && e.reason != "" || e.from.name != "" {
			stale = append(stale, s.cascades.rules(e.table).tables()...)
		}
	}
	if changed {
		for name, m := range s.checkpoint.Tables {
			if now := s.cascades.describe(s.tracked[name].tableName); now != m.Cascade {
				m.Cascade, stale = now, append(stale, name)
				o.set("tables", name, *m)
			}
		}
	}
	for _, name := range stale {
		s.delaySnapshot(name, staleCascade, o)
	}
}

// scheduleCascadeSnapshots schedules a snapshot of each table with cascading foreign keys whose last snapshot is older
// than cascadesInterval, if that is set.
func (f *feed) scheduleCascadeSnapshots(ctx context.Context) error {
	interval := f.connector.cascadesInterval
	var names []string
	f.merger.mu.Lock()
	for name, m := range f.checkpoint.Tables {
		if m.Cascade != "" && interval != 0 {
			names = append(names, name)
		}
	}
	f.merger.mu.Unlock()
	for _, name := range names {
		if err := f.resnapshotIfOlder(ctx, name, time.Now().Add(-interval)); err != nil {
			return err
		}
	}
	return nil
}
