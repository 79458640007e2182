package mysql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// exclusionFixture is a source on the table users. Every value that must not be captured contains "secret".
type exclusionFixture struct {
	*fakeLog
	exec         func(statements ...string)
	newConnector func() *Connector
	excluded     []string
	others       []string // further selected tables
	lastID       int

	otherExcluded []string // excluded columns of those tables, as table.column
}

var testLimits = &limits.Limits{CommitEvents: 4096, CommitBytes: 4 << 20}

func newExclusionFixture(d *database) *exclusionFixture {
	r := &exclusionFixture{fakeLog: d.newLog(), exec: d.run}
	r.newConnector = func() *Connector {
		m := &resource.MySQLSource{Tables: []string{d.name + ".users"}}
		for _, table := range r.others {
			m.Tables = append(m.Tables, d.name+"."+table)
		}
		for _, column := range r.excluded {
			m.ExcludeColumns = append(m.ExcludeColumns, d.name+".users."+column)
		}
		for _, column := range r.otherExcluded {
			m.ExcludeColumns = append(m.ExcludeColumns, d.name+"."+column)
		}
		o, err := New(source.Environment{ID: d.name, Limits: testLimits}, &resource.Source{Topic: "shop", MySQL: m}, d.url)
		must(d.t, err)
		return o
	}
	d.run("create table users(id int primary key, name text, password text, note text)",
		"insert into users values (1, 'ann', 'secret', 'public')")
	r.configure("password")
	r.mustCatchUp()
	return r
}

func TestExcludedColumnSurvivesMigration(t *testing.T) {
	for _, m := range exclusionMigrations {
		for suffix, stopped := range map[string]bool{"": false, "_down": true} {
			t.Run(m.name+suffix, func(t *testing.T) {
				forEachServer(t, func(_ *testing.T, d *database) { m.test(newExclusionFixture(d), stopped) })
			})
		}
	}
}

func TestExclusionScenarios(t *testing.T) {
	for name, scenario := range exclusionScenarios {
		t.Run(name, func(t *testing.T) {
			forEachServer(t, func(_ *testing.T, d *database) { scenario(newExclusionFixture(d)) })
		})
	}
}

func TestUnselectedTablesAreSkipped(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		// Both tables are called <database>.a.b when schema and name are joined with a dot.
		other := quoted(d.name+".a", "b")
		d.run("drop database if exists "+quoted(d.name+".a"), "create database "+quoted(d.name+".a"),
			"create table `a.b`(id int primary key)", "insert into `a.b` values (1)")
		j := d.newLog("a.b")
		must(t, j.open())
		j.readUntil("R a.b >1")
		for _, name := range []string{other, "users"} {
			d.run("create table "+name+"(id int primary key)", "insert into "+name+" values (1), (2)",
				"delete from "+name+" where id = 1", "truncate "+name)
		}
		d.run("insert into `a.b` values (3)")
		j.readUntil("I a.b >3")
		j.expect("R a.b >1", "-", "I a.b >3", "-")
	})
}

// configure replaces the source's exclude_columns, as applying the resource does.
func (r *exclusionFixture) configure(columns ...string) {
	r.close()
	r.excluded = columns
	r.connector = r.newConnector()
}

// catchUp inserts a row and consumes batches until it has arrived and no snapshot is pending. It reconnects after
// transient errors, and returns the error if the source stops. It fails the test if a secret is written.
func (r *exclusionFixture) catchUp() *source.StopError {
	r.t.Helper()
	r.lastID++
	r.exec(fmt.Sprintf("insert into users(id) values (%d)", 1000+r.lastID))
	for arrived, failures := false, 0; !arrived || strings.Contains(string(r.at()), `"unread":true`); {
		var b source.Batch
		var err error
		if r.feed == nil {
			err = r.open()
		}
		if err == nil {
			b, err = r.next()
		}
		if err != nil {
			r.close()
			if stopped := (*source.StopError)(nil); errors.As(err, &stopped) {
				return stopped
			}
			if failures++; failures > 3 || errors.Is(err, context.DeadlineExceeded) {
				r.t.Fatal(err)
			}
			continue
		}
		r.write(b)
		for _, e := range b.Events {
			if strings.Contains(string(e.Data), "secret") {
				r.t.Fatalf("excluded data was captured: %s", lineOf(e))
			}
			arrived = arrived || path.Base(e.Key) == strconv.Itoa(1000+r.lastID)
		}
	}
	return nil
}

func (r *exclusionFixture) mustCatchUp() {
	r.t.Helper()
	if stopped := r.catchUp(); stopped != nil {
		r.t.Fatalf("the source stopped: %v", stopped)
	}
}

// resume restarts the source with source.Resync, Accept or ConfirmExclusions.
func (r *exclusionFixture) resume(mode string) {
	r.close()
	var p map[string]any
	must(r.t, json.Unmarshal([]byte(mode), &p))
	merge(r.checkpoint, p)
}

// expectCaptured checks that an event since the last call contains a text.
func (r *exclusionFixture) expectCaptured(text string) {
	r.t.Helper()
	if all := strings.Join(r.lines(), "\n"); !strings.Contains(all, text) {
		r.t.Fatalf("no event contains %s:\n%s", text, all)
	}
	r.commits = nil
}

// migration changes users(id, name, password, note), in which password is excluded.
type migration struct {
	name       string
	statements []string
	// remedy is nil if the source must continue. Otherwise it must stop, and continue with these excluded columns.
	remedy []string
}

const (
	renamePassword = "alter table users rename column password to hash"
	touchRows      = "update users set id = id + 10 where id < 1000"
)

var swapNames = []string{
	"alter table users rename column password to tmp", "alter table users rename column name to password",
	"alter table users rename column tmp to name",
}

// replaceTable swaps in a copy of the table that has the given columns.
func replaceTable(columns, values string) []string {
	return []string{
		"create table _users_new(id int primary key, " + columns + ")",
		"insert into _users_new select id, " + values + " from users",
		"rename table users to users_old, _users_new to users",
	}
}

var exclusionMigrations = []migration{
	{name: "rename", statements: []string{renamePassword}},
	{name: "rename_twice", statements: []string{renamePassword, touchRows, "alter table users rename column hash to h2"}},
	{name: "swap", statements: swapNames},
	{name: "swap_and_back", statements: slices.Concat(swapNames, []string{touchRows}, swapNames)},
	{name: "reuse_name", statements: []string{renamePassword, "alter table users add password text"}},
	{name: "drop_and_add", statements: []string{
		"alter table users drop column password", touchRows, "alter table users add password text",
		"update users set password = 'secret'",
	}},
	{name: "add_under_alias", statements: []string{
		renamePassword, touchRows, "", "alter table users drop column hash", "alter table users add hash text",
		"update users set hash = 'secret'",
	}},
	{name: "other_columns", statements: []string{
		"alter table users drop column name", touchRows, "alter table users add age int", touchRows,
	}},
	{name: "replace", statements: replaceTable("name text, password text, note text, age int", "name, password, note, 1")},
	{name: "replace_renamed", remedy: []string{"hash"},
		statements: replaceTable("name text, hash text, note text", "name, password, note")},
	{name: "replace_swapped", remedy: []string{"name"},
		statements: replaceTable("password text, name text, note text", "name, password, note")},
	{name: "change", statements: []string{"alter table users add n decimal(4,2) first, CHANGE `Password` `pass word` text after id"}},
	{name: "swap_at_once", statements: []string{"alter table users change password name text, change column name password text"}},
	{name: "comments", statements: []string{"alter table users /*!50100 rename column */ password --\tto x\n to hash"}},
	{name: "add_then_rename", statements: []string{
		"alter table users drop password", "alter table users add password varchar(9) default 'secret'", renamePassword,
	}},
	{name: "unlogged", remedy: []string{"hash"},
		statements: []string{"", "set sql_log_bin = 0", renamePassword, "set sql_log_bin = 1"}},
}

// run executes the migration. An empty statement lets a running source catch up.
func (m *migration) run(r *exclusionFixture) {
	for _, statement := range slices.Concat([]string{touchRows}, m.statements, []string{touchRows}) {
		if statement == "" {
			running := r.feed != nil
			if r.mustCatchUp(); !running {
				r.close()
			}
		} else {
			r.exec(statement)
		}
	}
}

func (m *migration) test(r *exclusionFixture, stopped bool) {
	if stopped {
		r.close()
	}
	m.run(r)
	if m.remedy != nil {
		for range 2 { // a retry must not get past the stop
			if r.catchUp() == nil {
				r.t.Fatal("the source did not stop")
			}
		}
		r.configure(m.remedy...)
	}
	r.mustCatchUp()
	r.close()
	r.exec(touchRows)
	r.mustCatchUp()
	r.expectCaptured(`"note":"public"`)
	r.resume(source.Resync)
	r.mustCatchUp()
	r.expectCaptured(`"note":"public"`)
}

var exclusionScenarios = map[string]func(r *exclusionFixture){
	// The backlog still uses the old name when exclude_columns already has the new one.
	"edit_while_behind": func(r *exclusionFixture) {
		r.configure("hash")
		r.exec(touchRows, renamePassword, touchRows)
		r.mustCatchUp()
	},
	"swap_and_edit": func(r *exclusionFixture) {
		r.configure("name")
		r.exec(slices.Concat([]string{touchRows}, swapNames, []string{touchRows})...)
		r.mustCatchUp()
	},
	"remove_entry": func(r *exclusionFixture) {
		r.exec("update users set password = 'harmless'", renamePassword)
		r.mustCatchUp()
		r.configure()
		r.mustCatchUp()
		r.expectCaptured(`"hash":"harmless"`)
	},
	// The table takes the name of another selected table, for which nothing is excluded.
	"swap_selected_tables": func(r *exclusionFixture) {
		r.exec("create table people(id int primary key, name text, password text, note text)")
		r.others = []string{"people"}
		r.configure("password")
		r.mustCatchUp()
		r.close()
		r.exec("alter table people rename to tmp", "alter table users rename to people", "alter table tmp rename to users",
			"update people set note = 'changed'")
		if r.catchUp() == nil {
			r.t.Fatal("the source did not stop")
		}
	},
	"confirmation_covers_only_earlier_renames": func(r *exclusionFixture) {
		const swap = "rename table people to tmp, users to people, tmp to users"
		r.exec("create table people(id int primary key, name text, password text, note text)",
			"update users set password = 'harmless'")
		r.others = []string{"people"}
		r.configure("password")
		r.mustCatchUp()
		r.close()
		r.exec(swap)
		r.resume(source.ConfirmExclusions)
		r.mustCatchUp()
		r.exec("update users set password = 'secret'", swap, "update people set note = 'changed'")
		if r.catchUp() == nil {
			r.t.Fatal("the source did not stop")
		}
	},
	"old_checkpoint": func(r *exclusionFixture) {
		r.close()
		delete(r.checkpoint, "lineages")
		r.exec(touchRows, renamePassword, touchRows)
		r.mustCatchUp()
	},
	"confirm": func(r *exclusionFixture) {
		r.exec(replaceTable("name text, note text", "name, 'copied'")...)
		if r.catchUp() == nil {
			r.t.Fatal("the source did not stop")
		}
		r.resume(source.ConfirmExclusions)
		r.mustCatchUp()
		r.expectCaptured(`"note":"copied"`)
		if r.checkpoint["confirm_exclusions"] != nil {
			r.t.Fatal("the confirmation is still in the checkpoint")
		}
	},
	"accepting_history_does_not_confirm": func(r *exclusionFixture) {
		r.close()
		r.exec(replaceTable("name text, hash text, note text", "name, password, note")...)
		r.resume(source.Accept)
		if r.catchUp() == nil {
			r.t.Fatal("the source did not stop")
		}
	},
	"confirming_keeps_pending_snapshots": func(r *exclusionFixture) {
		r.exec("create table people(id int primary key)", "insert into people values (1)")
		r.others = []string{"people"}
		r.configure("password")
		r.mustCatchUp()
		r.close()
		r.exec("alter table people add status varchar(9) default 'active'")
		r.exec(replaceTable("name text, note text", "name, note")...)
		r.resume(source.ConfirmExclusions)
		r.mustCatchUp()
		r.expectCaptured(`"status":"active"`)
	},
	"during_snapshot": func(r *exclusionFixture) {
		r.exec(`insert into users(id, name, password) with recursive s(n) as (select 0 union all select n + 1 from s where n < 54)
			select 2000 + a.n * 55 + b.n, 'bob', 'secret' from s a, s b`)
		r.mustCatchUp()
		r.resume(source.Resync)
		must(r.t, r.open())
		for r.commits = nil; len(r.lines()) == 0; {
			b, err := r.next()
			must(r.t, err)
			r.write(b)
		}
		r.exec(swapNames...)
		r.mustCatchUp()
	},
	// A value that a minimal row image omits is read from the table, in which its name now belongs to the excluded
	// column.
	"minimal_image": func(r *exclusionFixture) {
		r.close()
		r.exec("set binlog_row_image = MINIMAL", touchRows, "set binlog_row_image = FULL")
		r.exec(swapNames...)
		r.mustCatchUp()
	},
	// A resync skips the part of the binlog that contains the rename.
	"rename_in_gap": func(r *exclusionFixture) {
		r.resume(source.Resync)
		r.exec(swapNames...)
		if r.catchUp() == nil {
			r.t.Fatal("the source did not stop")
		}
		r.configure("name")
		r.mustCatchUp()
	},
}
