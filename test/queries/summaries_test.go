package queries

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const dailyFines = "select date(due) as day, count(*) as loans, sum(fine) as fines from loans group by 1"

// summarizedLoans is loansView with two summaries.
const summarizedLoans = loansView + `summaries:
  daily: {sql: "` + dailyFines + `", indexes: [[fines]]}
  by_key: {sql: "select barcode as key, count(*) as n from loans group by 1"}
`

func startSummarized(t *testing.T) *fixture {
	f := start(t)
	f.apply(summarizedLoans)
	f.put("loan", "a", `{"due": "2026-03-01T09:00:00Z", "fine": "1.5", "barcode": 7}`)
	f.put("loan", "b", `{"due": "2026-03-01T10:00:00Z", "fine": "0.125", "barcode": 7}`)
	f.put("loan", "c", `{"due": "2026-03-02T09:00:00Z", "barcode": 10}`)
	return f
}

const selectDaily = "select * from loans_daily order by day"

func TestSummaryIsReadLikeATable(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startSummarized(t)
		f.want("2026-03-01,2,1.625;2026-03-02,1,<nil>", selectDaily)
		f.want("2", "select count(*) from main.LOANS_DAILY")
		f.want("3", "select sum(loans) from loans_daily where day >= ?", time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC))
		f.want("1", "select loans from loans_daily where day = ?", "2026-03-02")
		f.want("7;10", "select key from loans_by_key where key > 6 order by key")
		f.want("a,2;b,2;c,1", "select l.key, d.loans from loans l join loans_daily d on d.day = date(l.due) order by 1")
		f.want("3", "select count(*) from loans join loans_by_key k on barcode = k.key")
		for _, condition := range []string{"day = '2026-03-01'", "day >= date('now', '-7 days')", "fines > 1"} {
			plan := format(f.query("explain query plan select * from loans_daily where " + condition).Rows)
			if !strings.Contains(plan, "SEARCH loans_daily USING INDEX") {
				t.Errorf("%s uses no index: %s", condition, plan)
			}
		}
		if e := f.fail(client.CodeInvalid, client.Query{SQL: "select * from loans_dayly"}); !strings.Contains(e.Message, "loans_daily") {
			t.Errorf("no suggestion: %v", e)
		}
		for _, internal := range []string{"@1 summary daily", "@1 totals daily"} {
			f.fail(client.CodeInvalid, client.Query{SQL: `select count(*) from "` + internal + `"`})
			f.fail(client.CodeInvalid, client.Query{SQL: `select count(*) from loans_daily, "` + internal + `"`})
		}
		f.refuseAt("run its statement with at", "-1s", selectDaily)

		tables := must(f.Tables(t.Context()))(t)
		want := client.Table{
			Name: "loans_daily", Topic: "loan", PrimaryKey: []string{"day"}, Indexes: [][]string{{"day"}, {"fines"}},
			Columns: []client.Column{{Name: "day", Type: "text"}, {Name: "loans", Type: "integer"}, {Name: "fines", Type: "decimal"}},
		}
		if len(tables) != 4 || fmt.Sprintf("%+v", tables[3]) != fmt.Sprintf("%+v", want) {
			t.Errorf("the tables are %+v", tables)
		}
	})
}

func TestLiveQueryOfASummary(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startSummarized(t)
		next := f.watch("select n from loans_by_key where key = '7'") // the key is not that of a stream
		for _, want := range []string{"2", "3", "4"} {
			if got := must(next())(t); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
			f.put("loan", "new-"+want, `{"barcode": 7}`)
		}
	})
}

func TestSummaryFollowsItsDefinition(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startSummarized(t)
		f.want("2", "select count(*) from loans_daily")
		f.apply(strings.Replace(summarizedLoans, "as fines", "as fines, avg(fine) as mean", 1))
		f.want("0.8125", "select mean from loans_daily where loans = 2")
		f.put("loan", "b", `{"fine": "2"}`)
		f.want("2026-03-01,2,3.5,1.75;2026-03-02,1,<nil>,<nil>", selectDaily)

		f.apply(strings.NewReplacer("name: loans", "name: lent\nwas: loans", "from loans", "from lent").Replace(summarizedLoans))
		f.put("loan", "c", `{"fine": "4"}`)
		f.want("7.5", "select sum(fines) from lent_daily")
		f.fail(client.CodeInvalid, client.Query{SQL: selectDaily})
	})
}

func TestSummaryHasThePermissionsOfItsView(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, analyst := enforce(startSummarized(t))
		const rule = "{kind: access, name: reader, subjects: [token:reader], actions: [query], views: [%s]}"
		analyst.run(client.Query{SQL: selectDaily}) // it may read the topic, and caches the statement
		admin.apply(fmt.Sprintf(rule, "loans_daily"))
		hidden := analyst.fail(client.CodeInvalid, client.Query{SQL: selectDaily})
		if !strings.Contains(hidden.Message, "no such table") {
			t.Errorf("with a rule that names only the summary: %v", hidden)
		}
		admin.apply(fmt.Sprintf(rule, "loans"))
		analyst.want("2026-03-01,2,1.625;2026-03-02,1,<nil>", selectDaily)

		// Without a handler, the new table is never complete. The old summary may show what has been removed.
		admin.apply("{kind: view, name: loans, topic: loan, with_state: true, columns: {title: state.title}}")
		analyst.fail(client.CodeUnavailable, client.Query{SQL: selectDaily, Stale: true})
	})
}

func TestBuildsReadTheirOwnSummaries(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("loan", "a", "{}")
		labeled := func(label string) string {
			return `{kind: view, name: loans, topic: loan, summaries: {all: {sql: "select '` + label + `' as label from loans group by 1"}}}`
		}
		const sql = "select label from loans_all"
		first, second := f.startBuild(labeled("first")), f.startBuild(labeled("second"))
		first.want("first", sql)
		second.want("second", sql)
		f.startBuild("{kind: view, name: loans, topic: loan}").fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: sql})

		asView := f.startBuild(`{kind: view, name: loans_all, topic: loan, columns: {label: "'view'"}}`)
		asView.want("view", sql)
		first.want("first", sql)
		f.want("view", sql)
		_, _, err := f.Apply(t.Context(), []client.Declarations{{Text: []byte(labeled("plain"))}})
		if err == nil || !strings.Contains(err.Error(), "taken or reserved") {
			t.Errorf("a plain view takes the name of a running build's: %v", err)
		}
	})
}

func TestSummaryReplacesTheViewOfAStoppedBuild(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("loan", "a", "{}")
		old := f.startBuild("{kind: view, name: loans_all, topic: loan, columns: {n: '7'}}")
		f.startBuild("{kind: view, name: loans, topic: loan, summaries: {all: {sql: select count(*) as n from loans}}}")
		f.want("7", "select n from loans_all")
		old.hold.Release()
		for range 12 {
			awaitSurveys()
		}
		f.want("1", "select n from loans_all")
	})
}

func TestNewColumnOfASummaryIsAwaited(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startSummarized(t)
		f.want("2", "select count(*) from loans_daily")
		// Without a handler, the new table is never complete. The summary daily already has a column named fines.
		f.apply(`{kind: view, name: loans, topic: loan, with_state: true, columns: {fine: {value: state.fine, type: decimal}},
			summaries: {by_key: {sql: "select fine, sum(fine) as fines from loans group by 1"}}}`)
		f.fail(client.CodeUnavailable, client.Query{SQL: "select fines from loans_by_key"})
		f.fail(client.CodeUnavailable, client.Query{SQL: "select fine from loans_by_key"})
	})
}

func TestRefusedSummaryChangesNothing(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: loans_taken, topic: loan}")
		view := func(fields, name, sql string) string {
			return fmt.Sprintf("{kind: view, name: loans, topic: loan, %s summaries: {%s: {sql: %q}}}", fields, name, sql)
		}
		const valid = "select count(*) as n from loans"
		refuse := func(want, text string) {
			t.Helper()
			_, _, err := f.Apply(t.Context(), []client.Declarations{{Text: []byte(text)}})
			if client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), want) {
				t.Errorf("%s\n got %v\nwant %q", text, err, want)
			}
		}
		refuse("only count, sum and avg", view("", "all", "select max(revision) as n from loans"))
		refuse("lower-case letters", view("", "All", valid))
		refuse("the maximum is 4096", view("", "all", valid+strings.Repeat(" ", 4096)+";"))
		refuse("cannot be combined with captured", view("captured: true,", "all", valid))
		refuse("taken or reserved", view("", "taken", valid))
		refuse("taken or reserved", view("", "search", valid))
		refuse("taken or reserved", view("history: true,", "history", valid))
		refuse(`"nn", which is not one of its results`, strings.Replace(view("", "all", valid), "{sql", "{indexes: [[nn]], sql", 1))

		service := client.Service{Name: "teams", Kinds: []client.Kind{teams}}
		options := client.Options{Addrs: []string{f.node.Addr()}, Dial: testkit.Dialer(t)}
		_, err := client.Start(t.Context(), options, service, client.WithResources(view("", "all", "select now() as n from loans")))
		if err == nil || !strings.Contains(err.Error(), "now() is not allowed") {
			t.Errorf("start: %v", err)
		}
		f.fail(client.CodeInvalid, client.Query{SQL: "select * from loans"})

		f.apply(view("", "a_b", valid))
		refuse("a summary of view loans", "{kind: view, name: loans_a_b, topic: loan}")
		refuse("taken or reserved", `{kind: view, name: loans_a, topic: loan, summaries: {b: {sql: "select count(*) as n from loans_a"}}}`)
	})
}

func TestNodeWithoutViewsRefusesSummaries(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t, node.WithViews(nil))
		_, _, err := f.Apply(t.Context(), []client.Declarations{{Text: []byte(summarizedLoans)}})
		if client.CodeOf(err) != client.CodeUnsupported {
			t.Errorf("got %v, want the code unsupported", err)
		}
	})
}
