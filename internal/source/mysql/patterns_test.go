package mysql

import (
	"errors"
	"slices"
	"strings"
	"testing"

	address "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// A pattern follows the tables of a database through every way of creating and removing them.
func TestPatterns(t *testing.T) {
	steps := []string{
		"create table a(id int primary key, n int); insert into a values (1, 1); create table nothing(id int primary key)",
		"create table b like a; insert into b values (2, 2); create table c (primary key (id)) as select * from a",
		"create view v as select * from a; rename table v to w; create table skip_me like a; insert into skip_me values (3, 3)",
		"rename table skip_me to d, c to skip_c; update d set n = 4; truncate b",
		"create table _a_gho like a; alter table _a_gho add m int; insert into _a_gho select *, 5 from a; rename table a to _a_del, _a_gho to a",
		"rename table a to tmp, d to a, tmp to d; alter table b rename to e; insert into e values (6, 6)",
		"create table brief(id int primary key); truncate brief; insert into brief values (1); drop table brief, a",
		"create table a(name char(3), n int, primary key (name, n)); insert into a values ('x', 7)",
		"create table f(id int primary key) engine = MyISAM; insert into f values (8); alter table f engine = InnoDB",
		"set sql_log_bin = 0; create table g(id int primary key); insert into g values (1); set sql_log_bin = 1; insert into g values (9)",
		"drop database $db; create database $db; use $db; create table d(id int primary key); insert into d values (10)",
	}
	forEachServer(t, func(t *testing.T, d *database) {
		for _, stride := range []int{1, 3, len(steps)} {
			d.run("drop database "+d.name, "create database "+d.name, "use "+d.name)
			r := d.replicate(resource.MySQLSource{ExcludeTables: []string{"skip_*"}})
			if notes, err := r.connector.Check(t.Context()); err != nil || len(notes) != 2 {
				t.Fatalf("a pattern and an exclusion without tables have the notes %q and the error %v", notes, err)
			}
			r.converge()
			for some := range slices.Chunk(steps, stride) {
				if stride > 1 {
					r.close()
				}
				d.script(strings.ReplaceAll(strings.Join(some, ";"), "$db", d.name))
				r.converge()
			}
			for _, name := range []string{"v", "w", "skip_me", "skip_c", "_a_gho", "_a_del", "tmp"} {
				if r.latest(name) != nil {
					t.Errorf("%s was captured", name)
				}
			}
			if tables := r.checkpoint["tables"].(map[string]any); len(tables) != 1 || len(r.feed.Status().Tables) != 1 {
				t.Errorf("dropped tables remain in the checkpoint %v or the status %v", tables, r.feed.Status().Tables)
			}
			r.close()
		}
	})
}

// A table that cannot be captured is reported, and does not stop the others.
func TestPatternReportsUncapturedTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key); create table old(id int primary key) engine = MyISAM")
		r := d.replicate(resource.MySQLSource{})
		if notes, err := r.connector.Check(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], d.name+".old") {
			t.Errorf("got the notes %q and the error %v", notes, err)
		}
		must(t, r.open())
		d.script("create table recent like old; insert into recent values (1); insert into old values (1)")
		r.awaitWarning(d.name + ".old")
		r.awaitWarning(d.name + ".recent")
		d.script("drop table old; alter table recent engine = InnoDB")
		r.converge()
	})
}

// A table that disappears without a statement in the binlog is dropped when a snapshot misses it.
func TestPatternAfterUnloggedDrop(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table items(id int primary key); create table others(id int primary key)")
	r := d.replicate(resource.MySQLSource{})
	r.converge()
	d.script("set sql_log_bin = 0; drop table items; set sql_log_bin = 1; set binlog_format = STATEMENT; insert into others values (1)")
	r.converge()
}

// Excluded columns stay excluded in a table that is recreated, and a rename that would expose them stops the source.
func TestPatternWithExcludedColumns(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		r := d.replicate(resource.MySQLSource{ExcludeColumns: []string{"users.password"}})
		r.converge()
		d.script("create table users(id int primary key, password text); insert into users values (1, 'secret')")
		r.converge()
		d.script("alter table users rename column password to pw; rename table users to _users_old")
		r.converge()
		r.close()
		d.script("rename table _users_old to users; insert into users values (2, 'secret')")
		must(t, r.tryDrain())
		d.run("rename table users to people")
		if err := r.tryDrain(); !errors.As(err, new(*source.StopError)) {
			t.Errorf("got %v, want a stop", err)
		}
		if lines := strings.Join(r.lines(), "\n"); strings.Contains(lines, "secret") || !strings.Contains(lines, `{"id":2}`) {
			t.Error(lines)
		}
	})
}

func TestSelectionIgnoresCase(t *testing.T) {
	s := &settings{tables: []tableName{{"CRM", "Users"}}, address: &address.Address{Database: "Shop"}}
	s.resource = &resource.Source{MySQL: &resource.MySQLSource{Tables: []string{"CRM.Users", "Shop_*.Orders"}}}
	for table, want := range map[tableName][2]string{
		{"crm", "users"}:     {"", "CRM.Users"},
		{"Shop_1", "Orders"}: {"Shop_1.Orders", "shop_1.orders"},
		{"shop_1", "ORDERS"}: {"", "shop_1.orders"},
	} {
		if got := [2]string{newSelection(s, false).nameOf(table), newSelection(s, true).nameOf(table)}; got != want {
			t.Errorf("%s: got %q, want %q", table, got, want)
		}
	}
}
