package queries

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/apply/viewuse"
	"github.com/gesta-db/gesta/internal/base/text/yamltext"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
)

// build is a process that queries its own views.
type build struct {
	t             testing.TB
	queries       gestav1.QueriesClient
	hold          *viewuse.Hold
	tables, token string
}

// withTables returns a build that passes a value of tables, and holds nothing.
func (f *fixture) withTables(tables string) *build {
	return &build{t: f.t, queries: gestav1.NewQueriesClient(testcluster.DialGRPC(f.t, f.node.Addr())), tables: tables}
}

// startedViews returns a file with some views under their stored names, and those names.
func startedViews(t testing.TB, views string) (file string, names []string) {
	var text strings.Builder
	for _, d := range must(resource.Read(resource.File{Text: []byte(views)}))(t) {
		d = must(d.AsStartedView())(t)
		names = append(names, d.Name)
		text.WriteString("---\n")
		check(t, yamltext.WriteResource(&text, d.Kind, d.Name, d.Spec))
	}
	return text.String(), names
}

// startBuild does for some views what StartBuild does.
func (f *fixture) startBuild(views string) *build {
	file, names := startedViews(f.t, views)
	b := f.withTables(resource.FormatTables(names))
	b.hold = f.node.Internals().ViewUse.Hold("library", names)
	f.apply(file)
	check(f.t, b.hold.Ready(f.t.Context(), func(string) bool { return true }))
	return b
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (b *build) open(q *gestav1.QueryRequest) gestav1.Queries_QueryClient {
	ctx := b.t.Context()
	if b.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+b.token)
	}
	q.Tables = b.tables
	return must(b.queries.Query(ctx, q))(b.t)
}

// outcome describes everything that a caller learns from a query, except its position.
func (b *build) outcome(q *gestav1.QueryRequest) string {
	r, err := b.open(q).Recv()
	return fmt.Sprint(r.GetColumns(), r.GetRows(), r.GetWarnings(), err, status.Convert(err).Details())
}

func firstText(r *gestav1.QueryResponse) string { return r.GetRows()[0].GetValues()[0].GetText() }

func (b *build) want(want, sql string) {
	b.t.Helper()
	if got := firstText(must(b.open(&gestav1.QueryRequest{Sql: sql}).Recv())(b.t)); got != want {
		b.t.Errorf("%s: got %q, want %q", sql, got, want)
	}
}

func (b *build) fail(want codes.Code, q *gestav1.QueryRequest) {
	b.t.Helper()
	if r, err := b.open(q).Recv(); status.Code(err) != want {
		b.t.Errorf("%s: got %v, %v; want %s", q.Sql, r, err, want)
	}
}

// labeledLoans returns a definition whose column label identifies it.
func labeledLoans(label string) string {
	return fmt.Sprintf(`{kind: view, name: loans, topic: loan, history: true, search: [label],
		columns: {label: "'%s'", %[1]s: {value: data.n, type: integer}}}`, label)
}

const selectLabel = "select max(label) from loans"

// awaitSurveys lets enough virtual time pass for the use of views to be recorded.
func awaitSurveys() { <-time.After(11 * time.Second) }

var statementForms = []string{
	"select * from loans",
	"select count(*) from loans",
	`select LOANS.key, "Loans".loans, main.loans.fine * 2, [loans].* from main.` + "`LOANS`",
	"select l.rowid, l.title from 'loans' l",
	"select loans.rowid, loans from loans not indexed order by loans",
	"select*from/**/loans--loans",
	"select 'loans', key as loans from loans where title <> 'from loans'",
	"select loans.key, b.key from loans join loans b using (fine)",
	"select count(*) from loans natural join (select 'bob' as member)",
	"select loans.key from (loans)",
	"select a.key from (loans) a",
	"select loans.key from (select 1), (loans)",
	"select loans.key from (select 1) join ((loans)) on loans.fine > 1",
	"select loans.key from (select 'l-1' as key) left join (loans) using (key)",
	"select loans.key, b.key from (select 1), (loans join loans b on b.key = loans.key)",
	"select (select count(*) from loans), (select max(fine) from loans) + 1",
	`select "(select count(*) from loans)" from (select (select count(*) from loans))`,
	"select * from (select (select max(fine) from loans), 1) union select 2.5, 2",
	"select 1 where 0 and exists (select 1 from loans)",
	"select key from loans where (select * from loans limit 1) in loans",
	"with loans as (select 7 as n) select * from loans where 7 in loans",
	"with loans as (select key from main.loans limit 1) select count(*) from loans, main.loans b",
	"with a as (select * from loans), loans as (select 1) select * from a, main.loans",
	"with recursive loans(n) as (select 1 union all select n + 1 from loans where n < 2) select n from loans, main.loans b",
	"select (with loans as (select 1) select count(*) from loans), count(*) from loans",
	"select loans.key, e.type from loans join events e on e.topic = 'loan' and e.key = loans.key",
	"select j.key from loans, json_each(loans.notes) j",
	"select sum(fine) over (order by (select count(*) from loans)) from loans limit (select count(*) - 1 from loans)",
	"values ((select count(*) from loans))",
	"select 'loans', count(*) from events",
	"select loans_history.key, valid_from from Loans_History",
	"select key, rank from loans_search('dune')",
	"select s.key, highlight(loans_search, 0, '[', ']') from loans_search s where s.loans_search match 'dune'",
	"select loans_search.*, bm25(LOANS_SEARCH) from loans_search join loans using (key) where loans_search = 'dune'",
	"select key from loans where key in (select key from main.loans_search where title match 'emma')",
	"with loans_search as (select 1 as n) select n from loans_search, loans",
	"select key from loans_search('nothing:dune')",
	"select key from loans where due > 'soon'",
	"select 1 from loans where loans.titel = 1",
	"select key from loans, loans_history",
	"select 1 from loans, loanz",
	"select 1 from loan",
	"select 1 from loans where",
	"select 1 from loans(1)",
	"select 1 from loans, sqlite_schema",
	"delete from loans",
	"select fine" + strings.Repeat(" + fine", 900) + " as total from loans",
}

// A started view is indistinguishable from a plain one, even if another definition has its name.
func TestStartedViewBehavesLikeAPlainOne(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		definition := strings.Replace(loansView, "columns:", "history: true\ncolumns:\n  loans: data.member", 1)
		f := startLibrary(t)
		check(t, f.DeleteResource(t.Context(), "view", "loans"))
		f.apply(definition)
		at := "pos:" + f.put("loan", "l-4", `{"title": "Ulysses", "barcode": "invalid"}`)
		f.put("loan", "l-1", `{"fine": 1}`)
		outcomes := func(b *build) (all []string) {
			for _, sql := range statementForms {
				for _, q := range []*gestav1.QueryRequest{{Sql: sql}, {Sql: sql, Typed: true}, {Sql: sql, At: at}} {
					all = append(all, fmt.Sprintf("%.200s: %s", sql, b.outcome(q)))
				}
			}
			tables := must(b.queries.ListTables(t.Context(), &gestav1.ListTablesRequest{Tables: b.tables}))(t)
			return append(all, tables.String())
		}
		want := outcomes(f.withTables(""))
		compare := func(b *build) {
			t.Helper()
			for i, got := range outcomes(b) {
				if got != want[i] {
					t.Errorf("\n got %s\nwant %s", got, want[i])
				}
			}
		}
		own := f.startBuild(definition)
		check(t, f.DeleteResource(t.Context(), "view", "loans"))
		compare(f.withTables(""))
		f.apply(definition + "where: key == 'none'")
		f.want("0", "select count(*) from loans")
		compare(own)
	})
}

func TestBuildsShareNoStatementsOrResults(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("loan", "0", "{}")
		builds := map[string]*build{"old": f.startBuild(labeledLoans("old")), "new": f.startBuild(labeledLoans("new"))}
		const sql = "select max(label) || count(*) from loans"
		live := map[string]gestav1.Queries_QueryClient{}
		for label, b := range builds {
			live[label] = b.open(&gestav1.QueryRequest{Sql: sql, Follow: true})
		}
		for _, count := range []string{"1", "2", "3"} {
			for label, b := range builds {
				b.want(label+count, sql)
				r := must(live[label].Recv())(t)
				if firstText(r) != label+count || len(r.Warnings) > 0 { // not even missing_field
					t.Fatalf("got %v, want %s without warnings", r, label+count)
				}
			}
			f.put("loan", count, "{}")
		}
		builds["old"].fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: "select new from loans"})
		builds["old"].fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: `select 1 from "` + builds["new"].tables + `"`})

		body := fmt.Sprintf(`{"sql": %q, "tables": %q, "strict": true}`, sql, builds["new"].tables)
		url := "http://" + f.node.HTTPAddr() + "/v1/query"
		response := must(testcluster.HTTPClient(t).Post(url, "application/json", strings.NewReader(body)))(t)
		defer response.Body.Close()
		if got := must(io.ReadAll(response.Body))(t); !bytes.Contains(got, []byte("new4")) {
			t.Errorf("HTTP returned %s, want new4", got)
		}
	})
}

func TestMissingTableIsNotReplaced(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("loan", "1", "{}")
		f.apply(labeledLoans("plain"))
		bare := f.startBuild("{kind: view, name: loans, topic: loan}")
		own := f.startBuild(labeledLoans("own"))
		own.want("own", selectLabel)
		check(t, f.DeleteResource(t.Context(), "view", own.tables, client.Force()))
		own.fail(codes.Unavailable, &gestav1.QueryRequest{Sql: selectLabel})
		own.fail(codes.Unavailable, &gestav1.QueryRequest{Sql: selectLabel, Stale: true})
		for _, sql := range []string{"select count(*) from loans_history", "select count(*) from loans_search"} {
			own.fail(codes.Unavailable, &gestav1.QueryRequest{Sql: sql})
			bare.fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: sql})
		}
		f.withTables("loans").fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: selectLabel})
		f.startBuild(labeledLoans("own"))
		own.want("own", selectLabel)
	})
}

func TestOtherClientsReadTheOldestDefinitionInUse(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		wantEverywhere := func(label string) {
			t.Helper()
			for _, m := range members {
				m.want(label, selectLabel)
			}
		}
		members[0].put("loan", "1", "{}")
		old := members[0].startBuild(labeledLoans("old"))
		next := members[1].startBuild(labeledLoans("new"))
		members[2].withTables(next.tables).want("new", selectLabel)
		awaitSurveys()
		wantEverywhere("old")
		live := members[2].watch(selectLabel)
		must(live())(t)
		old.hold.Release()
		if got := must(live())(t); got != "new" {
			t.Errorf("the live query returned %s after the rollout, want new", got)
		}
		next.hold.Release()
		awaitSurveys()
		wantEverywhere("new")
		members[2].startBuild(labeledLoans("old"))
		wantEverywhere("old")
		members[0].apply(labeledLoans("plain"))
		wantEverywhere("plain")
	})
}

func TestTablesDoNotWidenAccess(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, _ := enforce(start(t))
		token := must(admin.CreateToken(t.Context(), "web", 0))(t).Secret
		admin.apply("{kind: access, name: web, subjects: [token:web], actions: [query], views: [loans]}")
		admin.put("loan", "1", `{"n": "private"}`)
		old := admin.startBuild(labeledLoans("old"))
		next := admin.startBuild(labeledLoans("new"))
		other := admin.startBuild(strings.Replace(labeledLoans("other"), "topic: loan", "topic: salary", 1))
		old.token, next.token, other.token = token, token, token

		old.want("old", selectLabel)
		next.want("new", "select coalesce(_error, label) from loans")
		next.fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: "select * from loans_history"})
		other.fail(codes.InvalidArgument, &gestav1.QueryRequest{Sql: selectLabel})
		old.hold.Release()
		awaitSurveys()
		old.fail(codes.Unavailable, &gestav1.QueryRequest{Sql: selectLabel})

		admin.apply("{kind: access, name: manager, subjects: [token:web], actions: [manage_views], topics: [loan]}")
		wider, _ := startedViews(t, labeledLoans("wider"))
		if _, err := connect(t, admin.node, token).EnsureResources(t.Context(), wider); client.CodeOf(err) != client.CodeForbidden {
			t.Errorf("defining an exposed view without read returned %v, want forbidden", err)
		}
	})
}

func TestStartedViewsAreManagedByTheirPlainName(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f, ctx := start(t), t.Context()
		f.startBuild(labeledLoans("unused")).hold.Release()
		old, next := f.startBuild(labeledLoans("old")), f.startBuild(labeledLoans("new"))
		for _, name := range []string{"", "loans"} {
			views, _, err := f.Views(ctx, name)
			if err != nil || len(views) != 2 || views[0].View != "loans" || views[1].View != next.tables {
				t.Errorf("the views named %q are %+v, %v; want loans and %s", name, views, err, next.tables)
			}
		}
		check(t, f.RebuildView(ctx, "loans"))
		stored, _, _ := f.node.Host().Meta().Resources(resource.KindView)
		if slices.ContainsFunc(stored, func(r resource.Resource) bool { return r.Timeline == "" }) {
			t.Errorf("not all definitions are rebuilt: %+v", stored)
		}

		r := must(f.Resource(ctx, "view", "loans"))(t)
		var exported strings.Builder
		check(t, yamltext.WriteResource(&exported, r.Kind, r.Name, r.Spec))
		if e := must(f.EnsureResources(ctx, exported.String()))(t)[0]; e.Name != old.tables || e.Action != "unchanged" {
			t.Errorf("applying the export has the effect %+v, want %s unchanged", e, old.tables)
		}
		colliding, _ := startedViews(t, labeledLoans("a")+"\n---\n{kind: view, name: loans_history, topic: loan}")
		for _, file := range []string{
			exported.String() + "indexes: [[label]]", "{kind: view, name: x, topic: loan, was: " + old.tables + "}", colliding,
		} {
			if _, err := f.EnsureResources(ctx, file); client.CodeOf(err) != client.CodeInvalid {
				t.Errorf("%s: got %v, want invalid", file, err)
			}
		}

		old.hold.Release()
		if err := f.DeleteResource(ctx, "view", "loans"); client.CodeOf(err) != client.CodeConflict {
			t.Errorf("deleting the view of a running build returned %v, want conflict", err)
		}
		next.hold.Release()
		check(t, f.DeleteResource(ctx, "view", "loans"))
		f.fail(client.CodeInvalid, client.Query{SQL: selectLabel})
	})
}

func TestUnusedHistoryDoesNotPreventRetention(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		const policy = "{kind: topic, name: loan, keep: {bytes: 1MiB}}"
		f := start(t)
		old := f.startBuild(labeledLoans("old"))
		if _, err := f.EnsureResources(t.Context(), policy); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("the policy returned %v while the history is in use, want invalid", err)
		}
		old.hold.Release()
		f.startBuild("{kind: view, name: loans, topic: loan}")
		f.apply(policy)
		rollback, _ := startedViews(t, labeledLoans("old"))
		if _, err := f.EnsureResources(t.Context(), rollback); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("reviving the history returned %v, want invalid", err)
		}
		awaitSurveys()
		old.fail(codes.Unavailable, &gestav1.QueryRequest{Sql: "select * from loans_history"})
	})
}

func TestStrictQueries(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.put("loan", "l-4", `{"barcode": "invalid"}`)
		b := f.withTables("")
		for _, c := range []struct {
			sql, code string
			fails     bool
		}{
			{"select key from loans where due > 'soon'", "mismatched_comparison", true},
			{"select fine + title from loans", "non_numeric_operand", true},
			{"select date('2026-01-01') - date('1990-05-01')", "non_numeric_operand", true},
			{"select date(now(), 'localtime')", "local_time", false},
			{"select key from loans", "row_errors", false},
		} {
			for _, q := range []*gestav1.QueryRequest{{}, {Strict: true}, {Strict: true, Follow: true}} {
				q.Sql = c.sql
				if c.fails && q.Strict {
					b.fail(codes.InvalidArgument, q)
				} else if got := must(b.open(q).Recv())(t).WarningCodes; !slices.Contains(got, c.code) {
					t.Errorf("%v: got the warnings %q, want %s", q, got, c.code)
				}
			}
		}
	})
}

// BenchmarkStartedLookups compares lookups in a plain view and in a started one, with and without the statement cache.
func BenchmarkStartedLookups(b *testing.B) {
	for _, kind := range []string{"Plain", "Started"} {
		f := startLibrary(b)
		caller := f.withTables("")
		if kind == "Started" {
			caller = f.startBuild(loansView)
		}
		for step, name := range []string{"Cached", "Uncached"} {
			b.Run(kind+name, func(b *testing.B) {
				for n := 0; b.Loop(); n += step {
					stream := caller.open(&gestav1.QueryRequest{Sql: fmt.Sprint("select * from loans where key = 'l-2' --", n)})
					must(stream.Recv())(b)
					_, _ = stream.Recv() // the end of the stream
				}
			})
		}
	}
}
