package queries

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func (f *fixture) plan(sql string, params ...any) string {
	f.t.Helper()
	return format(f.query("explain query plan "+sql, params...).Rows)
}

func (f *fixture) wantPlan(want, sql string, params ...any) {
	f.t.Helper()
	if got := f.plan(sql, params...); !strings.Contains(got, want) {
		f.t.Errorf("%s with %v: the plan %s lacks %s", sql, params, got, want)
	}
}

func TestPlannerChoosesTheSelectiveIndex(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		fill := func(distinctA, distinctB int) {
			for first := 0; first < 1200; first += 8 {
				var commit []client.Append
				for i := first; i < first+8; i++ {
					data := fmt.Sprintf(`{"a": %d, "b": %d, "c": 1}`, i%distinctA, i%distinctB)
					commit = append(commit, change("t", fmt.Sprint(i), data))
				}
				must(f.Commit(t.Context(), commit))(t)
			}
		}
		awaitIndex := func(column string) {
			t.Helper()
			testkit.Eventually(t, "the plan uses the index on "+column, func() bool {
				return strings.Contains(f.plan("select * from v where a = 'x' and b = 1 and c = 1"), "("+column+"=?)")
			})
		}
		const view = "{kind: view, name: v, topic: t, columns: {a: data.a, b: data.b, c: data.c%s}, indexes: [[a], [b]%s]}"
		f.apply(fmt.Sprintf(view, "", ""))
		fill(600, 2)
		awaitIndex("a")
		fill(2, 600)
		awaitIndex("b")
		for _, column := range []string{"", ", d: data.d"} { // a new index, and then a new build
			f.apply(fmt.Sprintf(view, column, ", [c]"))
			testkit.Eventually(t, "the view has changed", func() bool {
				isBuilt := column == "" || len(f.query("select d from v limit 1").Rows) == 1
				return isBuilt && strings.Contains(f.plan("select * from v where c = 1"), "(c=?)")
			})
			awaitIndex("b")
		}
		for _, sql := range []string{"select * from sqlite_stat1", "select count(*) from sqlite_stat1"} {
			f.fail(client.CodeInvalid, client.Query{SQL: sql})
		}
	})
}

func TestPrefixGlobUsesAnIndex(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.wantPlan("(key>? AND key<?)", "select * from loans where key GLOB 'l-*'")
		f.wantPlan("(member>? AND member<?)", "select * from loans where member glob ?", "b*")
		f.wantPlan("SCAN loans", "select * from loans where member glob ?", "*b")
		for i, member := range []string{`"Bob"`, `"böb"`, `"b*"`, `12`, `"12"`, `-1.5`, `null`} {
			f.put("loan", fmt.Sprint("m-", i), `{"member": `+member+`}`)
		}
		for _, source := range []string{"loans where %smember", "loans where %skey", "loans where %sdue", "loans where %sfine",
			"events where %skey", "events where %srecorded", "events where %soffset"} {
			sql := "select key from " + source + " %s glob ? order by 1"
			for _, pattern := range []any{"b*", "B*", "bö*", "b[*]", "b?b", "*b", "1*", "-*", "l-*", "2020-02*", "2*", "", 12, nil} {
				scanned := f.query(fmt.Sprintf(sql, "(", "|| '')"), pattern)
				f.want(format(scanned.Rows), fmt.Sprintf(sql, "", ""), pattern)
			}
		}
	})
}

// The shape of an operand decides whether SQLite compares the key '07' with 7 as text or as a number.
func TestPlanOfEventsListsOnlyWhatNarrowsTheRead(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.put("loan", "l-1", `{"barcode": 7}`)
		f.put("copy", "7", "{}")
		f.put("copy", "07", "{}")
		const from = "select count(*) from loans l cross join events e where l.key = 'l-1' and e.topic = 'copy' and "
		for condition, isNumeric := range map[string]bool{
			"e.key = l.barcode": true, "l.barcode = e.key": true, "e.key in (select barcode from loans)": true,
			"e.key = (select barcode from loans where key = 'l-1')": true, "e.key = cast(l.barcode || '' as int)": true,
			"(e.type, e.key) in (select 'Changed', barcode from loans)": true,
			"(e.revision, e.key) in (select rowid, '7' from loans)":     false,
			"e.key = cast(l.barcode as text)":                           false, "e.key = json_array(l.barcode) ->> 0": false,
		} {
			want := "1"
			if isNumeric {
				want = "2"
			}
			f.want(want, from+condition)
			if plan := f.plan(from + condition); strings.Contains(plan, "topic=?, key=?") == isNumeric {
				t.Errorf("%s: the plan is %s", condition, plan)
			}
		}
		f.wantPlan("INDEX 0:all", "select * from events where revision = 2")
		f.wantPlan("count by hour", "select type, count(*) from events where recorded > '2020-01-01' group by 1")
	})
}

// These are the statements of the guide to paging.
func TestPagingOverNulls(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: loans, topic: loan, columns: {due: {value: data.due, type: timestamp}}, indexes: [[due, key]]}")
		for i := range 9 {
			due := []string{"null", `"2026-03-01T00:00:00.000000001Z"`, `"2026-01-01T00:00:00Z"`}[i%3]
			f.put("loan", fmt.Sprint(i), `{"due": `+due+`}`)
		}
		const columns = "select key, due || '' from loans "
		const undated = columns + "where due is null and key > ? order by key limit 2"
		const dated = columns + "where (due, key) > (?, ?) order by due, key limit 2"
		var all [][]any
		for page := f.query(undated, "").Rows; len(page) > 0; page = f.query(undated, all[len(all)-1][0]).Rows {
			all = append(all, page...)
		}
		for page := f.query(columns + "where due is not null order by due, key limit 2").Rows; len(page) > 0; {
			all = append(all, page...)
			last := page[len(page)-1]
			page = f.query(dated, last[1], last[0]).Rows
		}
		f.want(format(all), columns+"order by due, key")
		f.wantPlan("(due=? AND key>?)", undated, "")
		f.wantPlan("((due,key)>(?,?))", dated, "2026-01-01", "")
	})
}

func TestSearchedKeyAllowsJoinsByName(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.apply("{kind: view, name: titles, topic: loan, columns: {name: data.title}, search: [key, name]}")
		f.want("bob", "select member from titles_search(search_terms('L-2')) join loans using (key)")
	})
}

func TestRowsInTransitCountAsMemory(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t, withLimits(func(l *query.Limits) { l.Memory = 40 << 20 }))
		f.wantLimit("query_memory", "select zeroblob(16000000)")
		for range 8 {
			f.query("select zeroblob(3000000)")
		}
	})
}

func TestJoinStartsWithRareNulls(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: books, topic: book, split: data.items, columns: {id: item}, indexes: [[id]]}")
		f.apply("{kind: view, name: loans, topic: loan, split: data.items, indexes: [[book]], " +
			"columns: {book: item.book, returned: item.returned, lost: item.lost}}")
		books := "0"
		loans := `{"book": 0, "lost": 1}`
		for i := 1; i < 100; i++ {
			books += fmt.Sprint(",", i)
			loans += strings.Repeat(fmt.Sprintf(`, {"book": %d, "returned": 1}`, i), 16)
		}
		f.put("book", "k", `{"items": [`+books+`]}`)
		f.put("loan", "k", `{"items": [`+loans+`]}`)
		const join = "select b.key, b.id from loans l join books b on b.id = l.book where "
		testkit.Eventually(t, "the views have statistics", func() bool {
			return strings.Contains(f.plan(join+"lost is null"), "SCAN b") &&
				strings.Contains(f.plan(join+"returned is not null"), "SCAN b")
		})
		for _, rare := range []string{"returned is null", "lost is not null"} {
			f.wantPlan("SCAN l", join+rare)
			f.want("k,0", join+rare)
		}
	})
}

func TestRareValueUsesItsIndex(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: v, topic: t, split: data.items, columns: {n: item.n, status: item.s}, indexes: [[n], [status]]}")
		items := `{"s": "open"}`
		for i := range 2000 {
			items += fmt.Sprintf(`, {"n": %d, "s": "done"}`, i%100)
		}
		f.put("t", "k", `{"items": [`+items+`]}`)
		testkit.Eventually(t, "the view has statistics", func() bool {
			return strings.Contains(f.plan("select * from v where n = 1 and status = 'done'"), "(n=?)")
		})
		f.wantPlan("(status=?)", "select * from v where status = 'open' order by key limit 20")
		f.wantPlan("(status=?)", "select * from v where status in ('open', 'new', 'held', 'failed')")
	})
}
