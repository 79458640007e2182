package mysql

import (
	"context"
	"strings"
	"time"
)

// findCascades finds the tables with cascading foreign keys, whose cascaded changes are not written to the binlog.
func (f *feed) findCascades(ctx context.Context) error {
	if f.cascades = map[string]string{}; f.connector.outbox || !f.server.mariadb && f.server.atLeast(9, 6) {
		return nil
	}
	where, args := tablesCondition("constraint_schema", "table_name", f.connector.tables)
	all, err := queryRows(ctx, f.sql, "select constraint_schema, table_name, constraint_name, delete_rule, update_rule from information_schema.referential_constraints "+
		"where (delete_rule in ('CASCADE', 'SET NULL') or update_rule in ('CASCADE', 'SET NULL')) and "+where, args...)
	for _, row := range all {
		f.cascades[row[0]+"."+row[1]] = "has foreign key " + row[2] + ", whose cascading changes are not written to the binlog (on delete " +
			strings.ToLower(row[3]) + ", on update " + strings.ToLower(row[4]) + ")"
	}
	return err
}

// scheduleCascadeSnapshots schedules a snapshot of each table with cascading foreign keys whose last snapshot is older
// than cascadesInterval. If periodic snapshots are disabled, it returns a warning for each such table instead.
func (f *feed) scheduleCascadeSnapshots(ctx context.Context) (warnings []string, err error) {
	every := f.connector.cascadesInterval
	for name, why := range f.cascades {
		if every == 0 {
			warnings = append(warnings, name+" "+why+"; set mysql.cascades_every")
			continue
		}
		if err = f.resnapshotIfOlder(ctx, name, time.Now().Add(-every)); err != nil {
			return nil, err
		}
	}
	return warnings, nil
}

// onUnseenXA handles the commit of an XA transaction that was prepared before the source started, whose rows the stream
// never delivers. It schedules a snapshot of all tables, or records a warning for an outbox.
func (f *feed) onUnseenXA(name string) patch {
	if f.connector.outbox {
		advice := "XA transaction " + name + " was prepared before the source started and committed afterward; its events were not captured"
		f.xaWarning.Store(&advice)
		return nil
	}
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	states := patch{}
	for name, was := range f.at.Tables {
		now := *was
		now.Unread, now.After = true, nil
		f.at.Tables[name], states[name] = &now, &now
	}
	f.merger.unfinished = true
	f.wakeSnapshotter()
	return patch{"tables": states}
}

// wakeSnapshotter makes the snapshotter check for unread tables.
func (f *feed) wakeSnapshotter() {
	select {
	case f.snapshotWake <- struct{}{}:
	default:
	}
}

// resnapshotIfOlder schedules a snapshot of a table whose last one finished before the given time.
func (f *feed) resnapshotIfOlder(ctx context.Context, name string, before time.Time) error {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	was := f.at.Tables[name]
	if was == nil || was.Unread || !time.Unix(was.Read, 0).Before(before) {
		return nil
	}
	now := *was
	now.Unread, now.After = true, nil
	f.at.Tables[name] = &now
	f.wakeSnapshotter()
	_, err := f.queue.Put(ctx, checkpointBatch(patch{"tables": patch{name: patch{"unread": true, "after": nil}}}), 0)
	return err
}
