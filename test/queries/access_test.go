package queries

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestQueriesCannotWriteOrReachFiles(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		file := filepath.Join(t.TempDir(), "copy.db")
		for _, sql := range []string{
			"delete from loans", "update loans set title = '' returning key", "with x as (select 1) insert into loans(key) select 'k' from x",
			"drop table loans", "drop table if exists absent", "create temp table t(a)", "create view v as select 1", "delete from events",
			"insert into loans_search(loans_search) values ('delete-all')", "begin", "commit", "savepoint s", "reindex", "analyze", "vacuum",
			"vacuum into '" + file + "'", "attach '" + file + "' as other", "select load_extension('" + file + "')", "explain delete from loans",
			"pragma database_list", "pragma cache_size = 1000000", "select * from pragma_table_list", "select count(*) from pragma_table_list",
			"select * from sqlite_schema", "select count(*) from sqlite_master", "select * from temp.sqlite_master", "select * from sqlite_stat1",
			"select name from (select 'loans' as name) natural join sqlite_schema", "select * from sqlite_dbpage", "select count(*) from dbstat",
			`select * from "@types"`, `select count(*) from "@COUNTS"`, "select 1; pragma query_only = 0",
		} {
			f.fail(client.CodeInvalid, client.Query{SQL: sql})
		}
		if _, err := os.Stat(file); err == nil {
			t.Error("a query has created a file")
		}
		f.want("3", "select count(*) from loans where title != ''")
	})
}

const (
	salariesView = "{kind: view, name: salaries, topic: salary, columns: {amount: data.amount, name: data.name}, search: [name]}"
	readerRule   = "{kind: access, name: reader, subjects: [token:reader], actions: [read], topics: [loan]}"
	queryRule    = "{kind: access, name: reader, subjects: [token:reader], actions: [query], views: ['loan*']}"
)

// enforce enables access control, and returns a client that may read only the topic loan.
func enforce(f *fixture) (admin, reader *fixture) {
	admin = connect(f.t, f.node, f.node.Internals().AdminToken)
	token := must(admin.CreateToken(f.t.Context(), "reader", 0))(f.t)
	admin.apply(readerRule)
	must(admin.EnableAccessControl(f.t.Context(), 0, true))(f.t)
	return admin, connect(f.t, f.node, token.Secret)
}

// withEachPermission runs a test for a caller that may read the topic loan, and for one that may only query its view.
func withEachPermission(t *testing.T, test func(t *testing.T, admin, reader *fixture, rule string)) {
	for name, rule := range map[string]string{"read": readerRule, "query": queryRule} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				admin, reader := enforce(startLibrary(t))
				admin.apply(rule)
				test(t, admin, reader, rule)
			})
		})
	}
}

// A caller gets the same response whether or not a view that it may not read exists.
func TestOtherViewsAreInvisible(t *testing.T) {
	withEachPermission(t, func(t *testing.T, admin, reader *fixture, rule string) {
		const unusedSubquery = "select 1 from (select (select 1 from Salaries) as unused)"
		statements := []string{
			"select * from salaries", "select count(*) from main.SALARIES", "select absent from salaries", "select amount from salaries",
			"select * from salarie", "select * from salary", "select amont from loans", "select * from salaries_search('ann')", "select * from salaries_search_content",
			"select amount from (select 100 as amount) natural join salaries", "select 1 from loans left join salaries using (key)",
			"select 1 from loans join salaries using (title)", "select 'k' in salaries", "explain select * from salaries",
			"select * from loans union select * from salaries", "with salaries as (select 1) select count(*) from salaries",
			"delete from salaries", "create table salaries(a)", "drop table if exists salaries", "select * from pragma_table_info('salaries')",
			"select * from loans indexed by salaries", "select distinct topic from events", "select * from events where topic = 'salary'",
			unusedSubquery, "select 1 from (select (select 1 from salaries_search) as unused)",
			"select topic from events where key = 'l-1'", "select count(*) from events where type = 'Changed'",
		}
		respond := func(sql string) string {
			result, err := reader.Query(t.Context(), client.Query{SQL: sql})
			if err != nil {
				return string(client.CodeOf(err)) + ": " + err.Error()
			}
			return format(result.Rows)
		}
		before := map[string]string{}
		for _, sql := range statements {
			before[sql] = respond(sql)
		}
		admin.apply(salariesView)
		admin.put("salary", "l-1", `{"amount": 100, "name": "ann"}`)
		admin.want("100", "select amount from salaries")
		admin.want("1", unusedSubquery)
		for _, sql := range statements {
			_, _ = admin.Query(t.Context(), client.Query{SQL: sql}) // fills the caches
			if got := respond(sql); got != before[sql] {
				t.Errorf("%s\n with the view: %s\n without: %s", sql, got, before[sql])
			}
		}
		reader.want(map[string]string{readerRule: "loan", queryRule: ""}[rule], "select distinct topic from events")
		var names []string
		for _, table := range must(reader.Tables(t.Context()))(t) {
			names = append(names, table.Name)
		}
		if got := strings.Join(names, " "); got != "events loans" {
			t.Errorf("the tables are %s", got)
		}
		connect(t, admin.node, "").fail(client.CodeUnauthenticated, client.Query{SQL: "select 1"})
	})
}

func TestLosingPermissionEndsQueries(t *testing.T) {
	withEachPermission(t, func(t *testing.T, admin, reader *fixture, rule string) {
		const sql = "select count(*) from loans"
		reader.want("3", sql)
		next := reader.watch(sql)
		must(next())(t)
		var err error
		revoked := false
		for _, err = range reader.QueryBatches(t.Context(), client.Query{SQL: endless + "select i from n cross join loans"}) {
			if !revoked {
				admin.apply(strings.Replace(rule, "loan", "other", 1))
				revoked = true
			}
		}
		if client.CodeOf(err) != client.CodeForbidden {
			t.Errorf("the running query ended with %v", err)
		}
		if _, err := next(); client.CodeOf(err) != client.CodeForbidden {
			t.Errorf("the live query ended with %v", err)
		}
		reader.fail(client.CodeInvalid, client.Query{SQL: sql})
	})
}

func TestErrorKeysRequireReadPermission(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, reader := enforce(start(t))
		admin.apply("{kind: access, name: observer, subjects: [token:reader], actions: [observe]}")
		for topic, want := range map[string]string{"loan": "ann", "salary": ""} {
			admin.apply("{kind: view, name: " + topic + ", topic: " + topic + ", columns: {n: {value: data.n, type: integer}}}")
			admin.put(topic, "ann", `{"n":"none"}`)
			admin.query("select * from " + topic)
			all, _, err := reader.Views(t.Context(), topic)
			if err != nil || all[0].ErrorRows != 1 || strings.Join(all[0].ErrorKeys, ",") != want {
				t.Errorf("%s: got %+v, %v; want the keys %q", topic, all, err, want)
			}
		}
	})
}

func TestPermissiveModeRecordsOnlyRealDenials(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := startLibrary(t).node
		admin := connect(t, n, n.Internals().AdminToken)
		reader := connect(t, n, must(admin.CreateToken(t.Context(), "reader", 0))(t).Secret)
		admin.apply(queryRule)
		admin.apply(salariesView)
		for denials, name := range []string{"loans", "salaries"} {
			must(reader.watch("select count(*) from " + name)())(t)
			<-time.After(time.Second)
			all := must(admin.Access(t.Context(), time.Hour))(t).Refusals
			own := slices.DeleteFunc(all, func(r client.Refusal) bool { return r.Subject != "token:reader" })
			if len(own) != denials {
				t.Errorf("the denials after a query of %s are %+v", name, own)
			}
		}
	})
}
