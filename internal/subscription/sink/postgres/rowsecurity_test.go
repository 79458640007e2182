package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestRowSecurity(t *testing.T) {
	db := newDatabase(t)
	role := fmt.Sprint("writer", serial)
	db.exec(fmt.Sprintf(`create role %s login; grant create on schema public to %[1]s;
		create table t (id text primary key, n int); grant all on t to %[1]s`, role))
	url := strings.Replace(db.url, "postgres@", role+"@", 1)
	upsert := openAs(t, url, `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`, sqlsinktest.Lane("upsert"))
	custom := openAs(t, url, `{"statements": {"A": {"sql": "UPDATE public.t SET n = 2 WHERE id = $1", "args": ["key"]}}}`,
		sqlsinktest.Lane("custom"))
	upsert.Write(event{"A", "a", `{"n": 1}`})
	db.exec("alter table t enable row level security") // while the sinks are running
	for _, step := range []struct{ sql, hidesFromUpsert, hidesFromStatement string }{
		{"select", "SELECT", "SELECT"},
		{"create policy admin on t to postgres using (true); create policy few on t using (n > 5)", "SELECT", "SELECT"},
		{"create policy s on t for select using (true)", "UPDATE", "UPDATE"},
		{"create policy u on t for update to " + role + " using (true)", "DELETE", ""},
		{"create policy everything on t using (true)", "", ""},
		{"create policy r on t as restrictive for update using (n > 5)", "UPDATE", "UPDATE"},
		{"alter role " + role + " bypassrls", "", ""},
	} {
		db.exec(step.sql)
		expect := func(command string, all ...error) {
			t.Helper()
			for _, err := range all {
				if command == "" && err != nil {
					t.Errorf("%s: %v", step.sql, err)
				} else if command != "" && !strings.Contains(sqlsinktest.WantFailure(t, err, subscription.FaultSink, "").Message, command) {
					t.Errorf("%s: got %v, want %s", step.sql, err, command)
				}
			}
		}
		expect(step.hidesFromUpsert, upsert.Reach(t.Context()), upsert.Try(event{"gesta.deleted", "a", ""}))
		expect(step.hidesFromStatement, custom.Reach(t.Context()), custom.Try(event{"A", "a", "{}"}))
	}
	if got := db.rows("select * from t"); got != "[]" {
		t.Error(got)
	}
}

func TestAccessesOf(t *testing.T) {
	got := accessesOf(`with d as (Delete From only "a b".c returning *) merge into m using d on true when matched then do nothing`)
	if want := []Access{{`"a b"."c"`, deletes}, {`"m"`, UpdatesAndDeletes}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestRowSecurityOfIndirectTables checks that neither comments nor views hide a table from the check.
func TestRowSecurityOfIndirectTables(t *testing.T) {
	db := newDatabase(t)
	role := fmt.Sprint("writer", serial)
	db.exec(fmt.Sprintf(`create role %s login; grant create on schema public to %[1]s; create table t (n int, id text primary key); create table u (n int);
		alter table t enable row level security; create view owned as select * from t; grant all on t, u, owned to %[1]s`, role))
	hides := map[string]bool{
		"update -- note\n t set n = 1": true, `delete /* /* u */ */ from U&"\0074"`: true, "update owned set n = 1": false,
		"with i as (insert into t values (1)) update u set n = length($x$ update t set $x$)": false,
	}
	if db.rows("select where current_setting('server_version_num')::int >= 150000") != "[]" {
		db.exec("create view invoked with (security_invoker = on) as select * from t; grant all on invoked to " + role)
		hides["update invoked set n = 1"] = true
		url := strings.Replace(db.url, "postgres@", role+"@", 1)
		s := open(t, url, `{"table": "invoked", "upsert": {"id": "key"}, "columns": "data"}`)
		sqlsinktest.WantFailure(t, s.Try(event{"gesta.deleted", "a", ""}), subscription.FaultSink, "")
		sqlsinktest.WantFailure(t, s.Reach(t.Context()), subscription.FaultSink, "")
	}
	for sql, want := range hides {
		s := open(t, strings.Replace(db.url, "postgres@", role+"@", 1), fmt.Sprintf(`{"statements": {"A": {"sql": %q}}}`, sql))
		if err := s.Reach(t.Context()); (err != nil) != want || want && !strings.Contains(err.Error(), "row-level security") {
			t.Errorf("%s: got %v", sql, err)
		}
	}
}
