package mysql

import (
	"cmp"
	"context"
	"strings"
	"time"
)

// missesCascades reports whether the changes of cascading foreign keys are needed but not written to the binlog.
func (f *feed) missesCascades() bool {
	logged := !f.server.mariadb && f.server.atLeast(9, 6) && f.server.values["innodb_native_foreign_keys"] != "ON"
	return !logged && !f.connector.outbox
}

// findCascades sets the cascade field of tables. It uses SHOW CREATE TABLE, because MariaDB's information_schema hides
// constraints from a user who has only the SELECT privilege.
func (f *feed) findCascades(ctx context.Context, tables ...*table) error {
	if !f.missesCascades() {
		return nil
	}
	for _, t := range tables {
		all, err := queryRows(ctx, f.sql, "show create table "+quoted(t.schema, t.name))
		switch errorNumber(err) {
		case errNoTable: // the stream will deliver the statement that dropped it
			continue
		case errTableDenied: // the user has privileges only on some columns
			all, err = queryRows(ctx, f.sql, "select '', concat('constraint `', constraint_name, '` on delete ', delete_rule, "+
				"' on update ', update_rule) from information_schema.referential_constraints "+
				"where constraint_schema = ? and table_name = ?", t.schema, t.name)
		}
		if err != nil {
			return err
		}
		for _, row := range all {
			t.cascade = cmp.Or(t.cascade, cascadeOf(row[1]))
		}
	}
	return nil
}

// cascadeOf describes the first cascading foreign key of a CREATE TABLE statement, or returns "".
func cascadeOf(definition string) string {
	s, name := &statement{words: tokenize(definition)}, ""
	for len(s.words) > 0 {
		if s.accept("constraint") {
			name = s.column()
		} else if action := s.cascade(); action != "" {
			return "has foreign key " + name + ", whose cascading changes are not written to the binlog (" + action + ")"
		} else {
			s.next()
		}
	}
	return ""
}

// cascade returns the referential action at the start of the statement if it changes rows, or "".
func (s *statement) cascade() string {
	for _, action := range []string{"on delete cascade", "on delete set null", "on update cascade", "on update set null"} {
		if s.accept(strings.Fields(action)...) {
			return action
		}
	}
	return ""
}

// rejectCascade returns an error with the remedy if a table's cascaded changes would never be captured.
func (cn *Connector) rejectCascade(t *table) error {
	if t.cascade == "" || cn.cascadesInterval != 0 {
		return nil
	}
	return stop("%s %s. Remove the referential action and change these rows in the application, or set "+
		"mysql.cascades_every to resync the table periodically", t, t.cascade)
}

// cascades returns the description of a cascading foreign key for each table that has one.
func (f *feed) cascades() map[string]string {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	all := map[string]string{}
	for name, m := range f.at.Tables {
		if m.Cascade != "" {
			all[name] = m.Cascade
		}
	}
	return all
}

// scheduleCascadeSnapshots schedules a snapshot of each table with cascading foreign keys whose last snapshot is older
// than cascadesInterval. If periodic snapshots are disabled, it returns a warning for each such table instead.
func (f *feed) scheduleCascadeSnapshots(ctx context.Context) (warnings []string, err error) {
	every := f.connector.cascadesInterval
	for name, why := range f.cascades() {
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
