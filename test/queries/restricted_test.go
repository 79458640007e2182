package queries

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// startAnalyst returns a client that may only query the view loans, whose row l-4 has an error.
func startAnalyst(t *testing.T) (admin, analyst *fixture) {
	admin, analyst = enforce(startLibrary(t))
	admin.apply(queryRule)
	admin.put("loan", "l-4", `{"title": "Ulysses", "barcode": "private"}`)
	return admin, analyst
}

func TestQueryPermissionMasksErrors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, analyst := startAnalyst(t)
		for sql, want := range map[string]string{
			"select l._error from loans l where key = 'l-4'":                                   "<nil>",
			"select count(*) from main.LOANS where _ERROR is not null":                         "0",
			"select count(_error) from (select * from loans)":                                  "0",
			"with x as materialized (select * from loans) select count(_error) from x":         "0",
			"select count(*) from loans, json_each(loans._error)":                              "0",
			"select key from loans order by _error desc, key limit 1":                          "l-1",
			"select count(b._error) from loans a full join loans b using (key)":                "0",
			"select count(_error) from (loans a join (select 'natural join') b) c":             "0",
			"select _error from loans_search('ulysses') s join loans on loans.rowid = s.rowid": "<nil>",
		} {
			for range 2 { // each caller finds the other's statement in the caches
				full, masked := admin.query(sql), analyst.query(sql)
				if format(masked.Rows) != want || format(full.Rows) == want || masked.Columns[0] != full.Columns[0] {
					t.Errorf("%s\n with query: %v\n with read: %v", sql, masked, full)
				}
			}
		}
		for _, sql := range []string{
			"select 1 from loans a natural join loans b", "select 1 from loans a left natural /**/ join loans b",
			"select _error from loans a full join loans b using (key, [_ERROR])",
			"select 1 from loans a join loans b using ('_error')", "select 1 from loans a \uFEFFnatural join loans b",
		} {
			must(admin.Query(t.Context(), client.Query{SQL: sql}))(t)
			analyst.fail(client.CodeInvalid, client.Query{SQL: sql})
		}
	})
}

func TestLiveQueriesDoNotShareErrors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, analyst := startAnalyst(t)
		const sql = "select count(*), count(_error) from loans"
		nextFull, nextMasked := admin.watch(sql), analyst.watch(sql)
		for _, want := range []string{"4,1 4,0", "5,2 5,0", "6,3 6,0"} {
			if got := must(nextFull())(t) + " " + must(nextMasked())(t); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
			admin.put("loan", want, `{"barcode": "private"}`)
		}
	})
}

func TestQueryPermissionExcludesThePast(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, analyst := startAnalyst(t)
		admin.apply(loansView + "history: true")
		history := client.Query{SQL: "select * from loans_history"}
		past := client.Query{SQL: "select * from loans", At: "pos:" + admin.put("loan", "l-5", "{}")}
		admin.run(history)
		admin.run(past)
		analyst.fail(client.CodeInvalid, history)
		analyst.refuseAt("requires the read permission", "", history.SQL)
		analyst.fail(client.CodeForbidden, past)
		if tables := must(analyst.Tables(t.Context()))(t); len(tables) != 2 || tables[1].History {
			t.Errorf("the tables are %+v", tables)
		}
	})
}

func TestQueryPermissionWaitsForTheNewDefinition(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, analyst := startAnalyst(t)
		// Without a handler, the new table is never complete.
		admin.apply("{kind: view, name: loans, topic: loan, with_state: true, columns: {title: state.title}}")
		const sql = "select count(member) from loans"
		admin.want("3", sql)
		analyst.fail(client.CodeUnavailable, client.Query{SQL: sql})
		analyst.fail(client.CodeUnavailable, client.Query{SQL: sql, Stale: true})
		admin.apply("{kind: view, name: loans, topic: loan, columns: {title: data.title}}")
		analyst.fail(client.CodeInvalid, client.Query{SQL: sql})
		analyst.want("4", "select count(title) from loans")
	})
}

func TestExposedViewsRequireReadToDefine(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, manager := startAnalyst(t)
		const rule = "{kind: access, name: manager, subjects: [token:reader], actions: [manage_views], topics: ['*']}"
		const narrow = "{kind: view, name: loans, topic: loan, columns: {title: data.title}}"
		admin.apply(rule)
		admin.apply(narrow)
		manager.apply(narrow) // unchanged
		manager.apply(salariesView)
		changes := []string{
			loansView,
			strings.Replace(salariesView, "salaries", "loan_new", 1),
			strings.Replace(salariesView, "salaries", "loan_renamed, was: salaries", 1),
		}
		for _, text := range changes {
			_, _, err := manager.Apply(t.Context(), []client.Declarations{{Text: []byte(text)}})
			if client.CodeOf(err) != client.CodeForbidden {
				t.Errorf("%s: %v", text, err)
			}
		}
		if _, _, err := manager.RollbackResource(t.Context(), "view", "loans", 0); client.CodeOf(err) != client.CodeForbidden {
			t.Errorf("rollback: %v", err)
		}
		admin.apply(strings.Replace(rule, "manage_views", "manage_views, read", 1))
		for _, text := range changes {
			manager.apply(text)
		}
	})
}
