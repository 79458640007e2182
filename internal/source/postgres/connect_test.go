package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/servers"
)

// Each of these fails with a remedy before anything is created upstream.
func TestUnsupportedConfigurations(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table items(id int primary key); create view looks as select * from items; create unlogged table fast(id int primary key);
		create table hidden(id int primary key); alter table hidden enable row level security; create table private(id int primary key);
		drop role if exists reader; drop role if exists replicator; create role reader login; create role replicator login replication;
		grant select on items, hidden to replicator; create table hyper(id int primary key);
		create trigger ts_insert_blocker before insert on hyper for each row execute function suppress_redundant_updates_trigger()`)
	as := func(role string) string { return strings.Replace(url, "postgres@", role+"@", 1) }
	for name, c := range map[string]struct{ url, table, want string }{
		"absent":     {url, "nothing", "table public.nothing not found"},
		"view":       {url, "looks", "views and foreign tables"},
		"unlogged":   {url, "fast", `alter table "public"."fast" set logged`},
		"hypertable": {url, "hyper", "TimescaleDB hypertables"},
		"stream":     {as("reader"), "items", `alter role "reader" replication`},
		"select":     {as("replicator"), "private", `grant select on "public"."private"`},
		"rows":       {as("replicator"), "hidden", "bypassrls"},
		"owner":      {as("replicator"), "items", `create publication "gesta_owner" for table only "public"."items" with (publish = 'insert, update, delete, truncate'`},
		"no table":   {strings.Replace(url, "/"+strings.ToLower(t.Name()), "/nowhere", 1), "items", "nowhere"},
		"quoted \\'": {url, `a"b\'c`, `public.a"b\'c`},
	} {
		t.Run(name, func(t *testing.T) {
			newFakeLog(t, settings{url: c.url, name: "gesta_" + strings.Fields(name)[0], tables: []tableName{{"public", c.table}}}).expectStop(c.want)
		})
	}
	if made := run(t, sql, "select count(*) from pg_publication")[0][0]; made != "0" {
		t.Errorf("there are %s publications", made)
	}
}

func TestLogicalWALIsRequired(t *testing.T) {
	p, err := servers.StartPostgres()
	servers.Require(t, err)
	t.Cleanup(p.Stop)
	want := "wal_level is replica: set it to logical"
	if versionOf(sessionAt(t, p.URL)) >= 19 { // this version raises wal_level automatically
		want = "not found"
	}
	newFakeLog(t, settings{url: p.URL, tables: []tableName{{"public", "items"}}}).expectStop(want)
}

func TestPoolerIsDetected(t *testing.T) {
	database(t)
	url, stop, err := servers.StartPgBouncer(shared.Postgres)
	servers.Require(t, err)
	t.Cleanup(stop)
	newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}}).expectStop("connection pooler")
}

// The table's owner created the publication, and the source's role has only read access.
func TestUserManagedPublication(t *testing.T) {
	url, sql := database(t)
	if versionOf(sql) < 15 {
		t.Skip("NOTE: publications have neither columns nor filters before version 15")
	}
	run(t, sql, `create table items(id int primary key, name text, secret text, double text generated always as (name || name) stored);
		insert into items(id, name, secret) values (1, 'one', 'x'), (2, 'two', 'y');
		create publication theirs for table items(id, name) where (id > 1);
		drop role if exists guest; create role guest login replication; grant select on items to guest`)
	j := newFakeLog(t, settings{url: strings.Replace(url, "postgres@", "guest@", 1), publication: "theirs", tables: []tableName{{"public", "items"}}})
	must(t, j.open())
	j.readUntil("R items >2,two")
	run(t, sql, "update items set name = 'zwei' where id = 2; insert into items(id, name) values (0, 'zero'), (3, 'three')")
	j.readUntil("I items >3,three")
	j.expect("R items >2,two", "-", "U items >2,zwei", "I items >3,three", "-")
}

// Values have the same format regardless of role and database settings.
func TestRoleSettingsDoNotAffectValues(t *testing.T) {
	url, sql := database(t)
	name := quoted(strings.ToLower(t.Name()))
	run(t, sql, fmt.Sprintf(`alter database %[1]s set datestyle = 'German'; alter database %[1]s set timezone = 'Asia/Tokyo';
		alter database %[1]s set bytea_output = 'escape'; alter database %[1]s set intervalstyle = 'iso_8601';
		alter database %[1]s set extra_float_digits = -10`, name))
	run(t, sql, `create table items(id int primary key, at timestamptz, raw bytea, long interval, x float8);
		insert into items values (1, '2024-01-15 12:00Z', '\x00ff', '1 day 2 hours', 0.1)`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	must(t, j.open())
	j.readUntil(`R items >1,2024-01-15 12:00:00+00,\x00ff,1 day 02:00:00,0.1`)
	run(t, sql, "insert into items select 2, at, raw, long, x from items")
	j.readUntil(`I items >2,2024-01-15 12:00:00+00,\x00ff,1 day 02:00:00,0.1`)
}
