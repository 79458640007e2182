package mysql

import (
	"context"
	"strings"
	"time"
)

// findCascades finds the tables with cascading foreign keys, whose cascaded changes are not written to the binlog.
func (f *feed) findCascades(ctx context.Context) error {
	if f.cascades = map[string]string{}; f.origin.outbox || !f.server.mariadb && f.server.atLeast(9, 6) {
		return nil
	}
	where, args := in("constraint_schema", "table_name", f.origin.tables)
	all, err := ask(ctx, f.sql, "select constraint_schema, table_name, constraint_name, delete_rule, update_rule from information_schema.referential_constraints "+
		"where (delete_rule in ('CASCADE', 'SET NULL') or update_rule in ('CASCADE', 'SET NULL')) and "+where, args...)
	for _, row := range all {
		f.cascades[row[0]+"."+row[1]] = "has foreign key " + row[2] + ", whose cascading changes are not written to the binlog (on delete " +
			strings.ToLower(row[3]) + ", on update " + strings.ToLower(row[4]) + ")"
	}
	return err
}

// readCascades schedules a snapshot of each such table that is due for one. If periodic snapshots are disabled, it
// returns a warning for each table instead.
func (f *feed) readCascades(ctx context.Context) (warnings []string, err error) {
	every := f.origin.cascadesEvery
	for name, why := range f.cascades {
		if every == 0 {
			warnings = append(warnings, name+" "+why+"; set mysql.cascades_every")
			continue
		}
		if err = f.readAgain(ctx, name, time.Now().Add(-every)); err != nil {
			return nil, err
		}
	}
	return warnings, nil
}

// onUnseenXA handles the commit of an XA transaction that was prepared before the source started, whose rows the stream
// never delivers. It schedules a snapshot of all tables, or records a warning for an outbox.
func (f *feed) unseen(name string) patch {
	if f.origin.outbox {
		advice := "XA transaction " + name + " was prepared before the source started and committed afterward; its events were not captured"
		f.advice.Store(&advice)
		return nil
	}
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	marks := patch{}
	for name, was := range f.at.Tables {
		now := *was
		now.Unread, now.After = true, nil
		f.at.Tables[name], marks[name] = &now, &now
	}
	f.want()
	return patch{"tables": marks}
}

// wakeSnapshotter makes the snapshotter check for unread tables.
func (f *feed) want() {
	select {
	case f.wanted <- struct{}{}:
	default:
	}
}

// resnapshotIfOlder schedules a snapshot of a table whose last one finished before the given time.
func (f *feed) readAgain(ctx context.Context, name string, before time.Time) error {
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	was := f.at.Tables[name]
	if was == nil || was.Unread || !time.Unix(was.Read, 0).Before(before) {
		return nil
	}
	now := *was
	now.Unread, now.After = true, nil
	f.at.Tables[name] = &now
	f.want()
	_, err := f.queue.Put(ctx, moves(patch{"tables": patch{name: patch{"unread": true, "after": nil}}}), 0)
	return err
}
