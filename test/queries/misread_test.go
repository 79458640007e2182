package queries

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// The expected results are those of plain SQLite, on which programs of release 0.4 rely.
func TestMisreadExpressionsAreAnsweredUnlessTyped(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		const interest = "(with recursive r(n, v) as (select 0, total union all select n + 1, v * 1.0025 from r where n < 360) " +
			"select round(v, 2) from r where n = 360)"
		for _, c := range [][2]string{
			{"placed - '1990-06-01' - (strftime('%m-%d', placed) < '06-01')", "35;35;35"},
			{"shipped - placed", "0;<nil>;<nil>"},
			{"-date(placed) / 10", "-202;-202;-202"},
			{"placed + total", "2035.5;2126;2045.99"},
			{"sum(placed)", "6077"},
			{"max(placed) - min(placed)", "1"},
			{"round(placed)", "2026;2026;2025"},
			{"cast(placed as decimal)", "2026;2026;2025"},
			{"cast(placed as time)", "2026;2026;2025"},
			{"cast('1.5 days' as interval)", "1;1;1"},
			{"cast(ref as json)", "1;1;0"},
			{"cast(total * 2 as uuid)", "19;200;41.98"},
			{"cast(ref as timestamp)", "1;1;0"},
			{"cast(quantity || '.5e1' as datetime)", "25;1005;35"},
			{"cast(json_quote(quantity) ->> '$' as timestamp) > 20", "0;1;0"},
			{"cast(json_quote(quantity) ->> '$' as timestamp) between 3 and 20", "0;0;1"},
			{"date(cast(ref as timestamp), 'unixepoch')", "1970-01-01;1970-01-01;1970-01-01"},
			{"count(*) over (order by placed range 1 preceding)", "1;1;1"},
			{"count(*) over (order by total range between unbounded preceding and 1 following)", "1;3;2"},
			{"date(placed, '+1 week')", "<nil>;<nil>;<nil>"},
			{"date(placed, quantity || iif(paid, ' days', ' weeks'))", "2026-03-03;<nil>;<nil>"},
			{"quantity in (?1, 3)", "0;0;1"},
			{"paid not in (?1)", "1;1;<nil>"},
			{"placed in (?1)", "0;0;0"},
			{"total * 1e900 * -1e900", "-Inf;-Inf;-Inf"},
			{"total * 1e-900 * 1e-900", "0;0;0"},
			{interest, "23.34;245.68;51.57"},
		} {
			q := client.Query{SQL: "select " + c[0] + " from orders where ?1 is not null order by key", Params: []any{[]int{1}}}
			for range 2 { // the second run uses the cached statement
				q.Typed = false
				result, err := f.Query(t.Context(), q)
				if err != nil {
					t.Errorf("%s: got %v, want %s", c[0], err, c[1])
					break
				}
				if got := format(result.Rows); got != c[1] || !slices.Contains(result.WarningCodes, "misread_expression") {
					t.Errorf("%s: got %s and %v, want %s and misread_expression", c[0], got, result.WarningCodes, c[1])
				}
				if warnings := f.query("select cast(placed as timestamp) from orders").Warnings; len(warnings) > 0 {
					t.Errorf("the query after %s has the warnings %q, want none", c[0], warnings)
				}
				q.Typed = true
				f.fail(client.CodeInvalid, q)
			}
		}
	})
}

// Release 0.4 returned the year for such a cast. Release 0.5 answers these statements even if they are typed.
func TestDateCastComparedWithNumberWarns(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for want, conditions := range map[bool][]string{
			true: {
				"cast(placed as date) = 2026", "2026.0 < day", "day = '2026'", "day = ?1", "day in (2025, 2026)",
				"day between 2025 and 2026", "day = quantity", "day = total", "day = ref", "+day is 2026",
				"case day when 2026 then 1 end", "coalesce(day, 0) = 2026", "nullif(day, 2026)",
				"(day, key) = (2026, 'a')", "2026 in (select max(day) from o)", "day in (select quantity from o)",
				"exists (select 1 from o join (select 2026 as day) using (day))",
				"exists (select 1 from o a join o b on a.day = b.quantity)",
			},
			false: {
				"day = '2026-03-01'", "day > ''", "day = date(shipped)", "day < placed", "day is null",
				"cast(placed as integer) = 2026", "cast(quantity as date) = 2", "length(day) = 10",
			},
		} {
			for _, condition := range conditions {
				sql := "with o as (select *, cast(placed as date) as day from orders) select ?1 from o where " + condition
				for _, typed := range []bool{false, true} {
					codes := f.run(client.Query{SQL: sql, Params: []any{2026}, Typed: typed}).WarningCodes
					if slices.Contains(codes, "misread_expression") != want {
						t.Errorf("%s, typed %t: got %v, want misread_expression: %t", condition, typed, codes, want)
					}
				}
			}
		}
	})
}

func TestLargeCompilationIsAnsweredUnlessTyped(t *testing.T) {
	testkit.Slow(t, "compiles a statement of more than 32 MiB")
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		sql := "with c0(n) as (select quantity from orders where key = 'a')"
		for i := range 17 {
			sql += fmt.Sprintf(", c%d(n) as (select n + n from c%d)", i+1, i)
		}
		sql += " select n from c17"
		f.fail(client.CodeTooLarge, client.Query{SQL: sql, Typed: true})
		result := must(f.Query(t.Context(), client.Query{SQL: sql}))(t)
		if got := fmt.Sprint(result.Rows, result.WarningCodes); got != "[[262144]] [untyped_statement]" {
			t.Errorf("got %s, want 262144 with untyped_statement", got)
		}
	})
}
