package queries

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestValuesKeepTheirTypes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		const sql = "select key, due, fine, renewed, notes, barcode, 1.5, x'ff', cast(x'ff' as text), null from loans where key = 'l-1'"
		want := []any{"l-1", time.Date(2020, 2, 29, 23, 30, 0, 0, time.UTC), client.Decimal("9.50"), true, json.RawMessage(`{"a":[1]}`),
			int64(9007199254740993), 1.5, []byte{255}, []byte{255}, nil}
		if result := f.query(sql); !reflect.DeepEqual(result.Rows, [][]any{want}) || result.Position == "" {
			t.Errorf("got %#v", result)
		}
		a := must(testcluster.HTTPClient(t).Post("http://"+f.node.HTTPAddr()+"/v1/query", "application/json", strings.NewReader(`{"sql": "`+sql+`", "typed": true}`)))(t)
		defer a.Body.Close()
		body := string(must(io.ReadAll(a.Body))(t))
		if !strings.Contains(body, `{"name":"key","type":"text","key_of":"loan"}`) || !strings.Contains(body, `"typed":true`) ||
			!strings.Contains(body, `[["l-1","2020-02-29T23:30:00Z","9.50",true,{"a":[1]},9007199254740993,1.5,{"base64":"/w=="}`) {
			t.Errorf("got %s", body)
		}
		result := f.query("select decimal_sum(fine), max(l.due) as last, now(), count(*), max(key) from loans l")
		if got := fmt.Sprint(result.Columns); got != "[{decimal_sum(fine) decimal} {last timestamp} {now() timestamp} {count(*) } {max(key) }]" {
			t.Errorf("the columns are %s", got)
		}
	})
}

func TestStatements(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		<-time.After(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))) // two loans are overdue
		f := startLibrary(t)
		for sql, want := range map[string]string{
			"select key from loans where due < now() order by due":                                                                           "l-1;l-2",
			"select key from loans where due = '2020-03-01T05:00:00+05:30'":                                                                  "l-1",
			"select key from loans where fine > 9 order by fine desc":                                                                        "l-2;l-1",
			"select member, decimal_sum(fine) as total from loans group by 1 order by total":                                                 "ann,9.50;bob,10.30",
			"select member from loans group by 1 having decimal_sum(fine) > 10":                                                              "bob",
			"select member from loans group by 1 having max(fine) > 10":                                                                      "bob",
			"select member from loans group by 1 having min(due) = '2020-03-01T00:30:00+01:00'":                                              "ann",
			"select decimal_sum(fine) filter (where fine < 10) over (order by key) from loans":                                               "9.50;9.50;9.70",
			"select 'now()', 1 /* now( */ as \"max(fine)\", 2 -- decimal_sum(":                                                               "now(),1,2",
			"select typeof(max(due)) from (select unixepoch(due) as due from loans where fine > 0)":                                          "integer",
			"select date('2020-01-01T23:59:59.999999999Z'), strftime('%H', '2020-01-01T22:59:59.999999999Z')":                                "2020-01-01,22",
			"with now(a) as (select 7) select a from now":                                                                                    "7",
			"with recursive n(i) as (select 1 union all select i + 1 from n limit 5) select count(*) from n":                                 "5",
			"select key from loans_search where loans_search match search_terms('\"miser')":                                                  "l-1",
			"select title from loans join (select 'l-2' as key) using (key)":                                                                 "Dune",
			"select value from loans, json_each(notes -> 'a') where loans.key = 'l-1'":                                                       "1",
			"select count(*) from loans l join events e on e.topic = 'loan' and e.key = l.key":                                               "3",
			"select 'Ab' like 'a_', 'Ab' glob 'a?', 'a%' like 'a!%' escape '!', instr('abc', 'c'), trim('xax', 'x'), replace('a', 'a', 'b')": "1,0,1,3,a,b",
			`select json_array(json_patch('{"a":1}', '{"b":2}'));`:                                                                           `[{"a":1,"b":2}]`,
		} {
			f.want(want, sql)
			f.want(want, sql) // from the cache
		}
	})
}

func TestComparisonWithAnotherTypeWarns(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		for condition, want := range map[string]int{"due < '03/01/2026'": 1, "due > 1700000000": 1, "fine > '9,50'": 1, "due < '2026-03-01' and fine > 9": 0} {
			if got := f.query("select key from loans where " + condition).WarningCodes; strings.Join(got, "") != strings.Repeat("mismatched_comparison", want) {
				t.Errorf("%s has the warnings %q, want %d", condition, got, want)
			}
		}
		f.want("0", "select count(*) from loans_search where loans_search match search_terms(null)")
	})
}

func TestParameters(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.want("l-1", "select key from loans where due = ? and fine = ? and renewed = ?",
			time.Date(2020, 2, 29, 18, 30, 0, 0, time.FixedZone("", -5*3600)), client.Decimal("9.5"), true)
		f.want("b,a,b", "select $2, $1, $2", "a", "b")
		if got := must(f.Query(t.Context(), client.Query{SQL: "select :a, @b, $a", Named: map[string]any{"a": 1, "b": "x"}}))(t); format(got.Rows) != "1,x,1" {
			t.Errorf("got %v", got.Rows)
		}
		for _, q := range []client.Query{
			{SQL: "select ?"}, {SQL: "select 1", Params: []any{1}}, {SQL: "select ?", Named: map[string]any{"a": 1}},
			{SQL: "select :a, :b", Named: map[string]any{"a": 1}}, {SQL: "select :a", Named: map[string]any{"a": 1, "b": 1}},
			{SQL: "select ?", Params: []any{client.Decimal("ten")}},
		} {
			if e := f.fail(client.CodeInvalid, q); e.Details["field"] != "params" {
				t.Errorf("%+v: %v", q, e)
			}
		}
	})
}

func TestMistakesHaveAPositionAndASuggestion(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		// A caret marks the expected position.
		for marked, want := range map[string]string{
			"select 'é' as laons from ^laons":      "no such table: laons; did you mean loans?",
			"select ^l.titel from loans l":         "no such column: l.titel; did you mean title?",
			`select ^"membr" from loans`:           "did you mean member?",
			"select ^recordd from events":          "did you mean recorded?",
			"select ^decimalsum(1)":                "did you mean decimal_sum?",
			"select * ^form loans":                 `near "form": syntax error`,
			"select * from^":                       "incomplete input",
			"select 1; ^delete from loans":         "only one statement",
			"select decimal_sum(title) from loans": "is not a number",
			" -- nothing":                          "empty",
		} {
			e := f.fail(client.CodeInvalid, client.Query{SQL: strings.Replace(marked, "^", "", 1)})
			offset, err := strconv.Atoi(e.Details["sql_offset"])
			if err != nil {
				offset = -1
			}
			if !strings.Contains(e.Message, want) || offset != strings.IndexByte(marked, '^') {
				t.Errorf("%s: got %q at %d", marked, e.Message, offset)
			}
		}
	})
}

func TestMissingTableThatIsATopic(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.put("shop.orders", "o-1", "{}")
		for sql, want := range map[string]string{
			"select * from shop.orders": "select * from events where topic = 'shop.orders', or define a view",
			"select * from Loan":        "select * from events where topic = 'loan', or query a view of it: loans",
		} {
			if e := f.fail(client.CodeInvalid, client.Query{SQL: sql}); !strings.Contains(e.Message, want) {
				t.Errorf("%s: got %q, want %q", sql, e.Message, want)
			}
		}
	})
}

func TestCachedStatementFollowsTheDefinition(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("a", "k", `{"x": 1, "y": 2}`)
		f.fail(client.CodeInvalid, client.Query{SQL: "select * from v"})
		f.apply("{kind: view, name: v, topic: a, columns: {x: data.x}}")
		before := f.query("select * from v").Columns
		f.apply("{kind: view, name: v, topic: a, columns: {x: data.x, y: data.y}}")
		f.want("2", "select y from v")
		if after := f.query("select * from v"); len(after.Columns) != len(before)+1 || len(after.Rows[0]) != len(after.Columns) {
			t.Errorf("the columns were %v, and the result is %v", before, after)
		}
	})
}

func TestLargeResultArrivesInParts(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		parts, rows := 0, int64(0)
		for part, err := range f.QueryBatches(t.Context(), client.Query{SQL: endless + "select i from n limit 30000"}) {
			for _, row := range must(part, err)(t).Rows {
				if rows++; row[0] != rows {
					t.Fatalf("row %d is %v", rows, row)
				}
			}
			parts++
		}
		if rows != 30000 || parts < 3 {
			t.Errorf("got %d rows in %d parts", rows, parts)
		}
	})
}

// watch returns a function that waits for the next result of a live query.
func (f *fixture) watch(sql string) func() (string, error) {
	ctx, cancel := context.WithCancel(f.t.Context())
	next, stop := iter.Pull2(f.Watch(ctx, client.Query{SQL: sql}))
	f.t.Cleanup(func() { cancel(); stop() })
	return func() (string, error) {
		result, err, _ := next()
		if err != nil {
			return "", err
		}
		return format(result.Rows), nil
	}
}

func TestLiveQuerySendsOnlyChanges(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		next := f.watch("select key from loans where member = 'ann' order by key")
		want := func(want string) {
			t.Helper()
			if got := must(next())(t); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		want("l-1")
		other := f.watch("select count(*) from loans")
		must(other())(t)
		f.put("loan", "l-4", `{"member": "cy"}`)
		must(other())(t) // the first query has had the same occasion to run
		f.put("loan", "l-5", `{"member": "ann"}`)
		want("l-1;l-5")
		must(f.DeleteStream(t.Context(), "loan", "l-1", false))(t)
		want("l-5")

		for sql, code := range map[string]client.Code{
			"select count(*) from events": client.CodeInvalid, "select 1 from loans join events using (key)": client.CodeInvalid,
			endless + "select i from n limit 1001": client.CodeTooLarge,
		} {
			if _, err := f.watch(sql)(); client.CodeOf(err) != code {
				t.Errorf("%s: %v", sql, err)
			}
		}
		must(f.watch(endless + "select i from n limit 1000")())(t)
	})
}
