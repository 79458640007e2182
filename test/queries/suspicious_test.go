package queries

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// wantSuspicious checks whether a query has the warning suspicious_comparison. It must have no other.
func (f *fixture) wantSuspicious(want bool, sql string, params ...any) *client.QueryResult {
	f.t.Helper()
	result := f.query(sql, params...)
	var codes []string
	if want {
		codes = []string{"suspicious_comparison"}
	}
	if !slices.Equal(slices.Compact(result.WarningCodes), codes) {
		f.t.Errorf("%s %v: got the warnings %q, want the codes %q", sql, params, result.Warnings, codes)
	}
	return result
}

// The views have the same rows. In each, n is a number, s is its text, and word is other text.
const notationViews = `
{kind: view, name: plain, topic: t, columns: {n: data.n, s: data.s, word: data.word, note: data.note}, search: [s]}
---
kind: view
name: typed
topic: t
columns:
  n: {value: data.n, type: integer}
  s: {value: data.s, type: text}
  word: {value: data.word, type: text}
  note: {value: data.note, type: text}
`

func startNotations(t *testing.T) *fixture {
	f := start(t)
	f.apply(notationViews)
	f.put("t", "42", `{"n": 42, "s": "42", "word": "2026-01-01", "note": 42}`)
	f.put("t", "43", `{"n": 43, "s": "43", "word": "2028-01-01", "note": "rush"}`)
	return f
}

// A statement must warn exactly if its result differs from the one with declared types.
func TestUntypedComparisonWarnsIfTypesWouldMatter(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startNotations(t)
		check := func(condition string, params ...any) {
			t.Helper()
			sql := "select key from plain a where " + condition + " order by key"
			want := format(f.wantSuspicious(false, strings.ReplaceAll(sql, "plain", "typed"), params...).Rows)
			f.wantSuspicious(format(f.query(sql, params...).Rows) != want, sql, params...)
		}
		for _, column := range []string{"n", "s"} {
			for _, form := range []string{
				"C = V", "V = C", "C <> V", "C is V", "C in (V)", "C not in (V)", "C between V and V", "(C, 1) = (V, 1)",
				"case C when V then 1 end", "key in (select key from (select key, C as x from plain) where x = V)",
				"C >= V and C <= V",
			} {
				form = strings.ReplaceAll(form, "C", column)
				for literal, param := range map[string]any{"42": 42, "'42'": "42", "'x'": "x"} {
					check(strings.ReplaceAll(form, "V", literal))
					check(strings.ReplaceAll(form, "V", "?1"), param)
				}
			}
			for _, operand := range []string{"key", "cast('42' as integer)", "40 + 2", "'4' || '2'", "null"} {
				check(column + " = " + operand)
			}
			check(column + " in (42, '42')")
			check(column + " in (select n from plain)")
			check(column + " in (select key from plain)")
			check("exists (select 1 from plain b where a." + column + " = b.n)")
			check("exists (select 1 from (select " + column + " as n from plain) join plain using (n))")
		}
		check("n in (select value from json_each(?))", []int{42})
		check("n in (select value from json_each(?))", []string{"42"})
		check("n in (select value from json_each(?))", `[ "42", "43" ]`)
		check("n = $1::text", 42)
		check("n = $1::int", "42")
		check("word < 2027")
		check("word = 2027")
		check("note = 'rush' or note = 42 or note = lower('RUSH')")
		check("note = '42'")
	})
}

func TestNumberComparedWithItsText(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startNotations(t)
		for sql, want := range map[string]bool{
			"select max(n) > '5' from plain":                                true,
			"select 1 from plain where coalesce(n, 0) > '5'":                true,
			"select 1 from plain where s > -5":                              true,
			"select 1 from plain_search where s = 42":                       true,
			"select n from plain except select s from plain":                true,
			"select key from plain intersect select n from plain":           true,
			"select s from plain intersect select key from plain":           false,
			"select n from plain union select s from plain":                 false,
			"select 1 from plain a join typed b on a.s = b.n and a.n = b.s": false,
			"with recursive r(a, b) as (select null, null union " +
				"select coalesce(b, n), coalesce(a, s) from r, plain) select 1 from r": false,
		} {
			f.wantSuspicious(want, sql)
		}
		for condition, want := range map[string]bool{
			"data ->> 'n' = '42'": true, "data ->> 'n' > '5'": true, "'42' = (data ->> 'n')": true,
			"data ->> 's' = 42": true, "data ->> 's' > -5": true, "json_extract(data, '$.n') in ('1', '42')": true,
			"data ->> 'n' between 1 and '50'": true, "total = '42'": true,
			"key in (select key from (select key, data ->> 'n' as n from events) where n = '42')": false, // a known limit

			"data ->> 'n' = 42": false, "data ->> 's' = '42'": false, "data ->> 'n' = 'x'": false,
			"data ->> 'note' = 42": false, "data ->> 'none' = '42'": false, "data ->> 'n' in (42, '42')": false,
			"cast(data ->> 'n' as text) = '42'": false, "cast(data ->> 's' as numeric) = 42": false,
			"data ->> 'n' = data ->> 's'": false,
		} {
			f.wantSuspicious(want, "select data ->> 'n' as total from events where "+condition)
		}
		f.wantSuspicious(true, "with e as (select data ->> 'n' as n from events) select 1 from e where n > '5'")
		const byParameter = "select key from events where data ->> 'n' = ?"
		for param, want := range map[any]string{"42": "", 42: "42", "x": ""} {
			if got := format(f.wantSuspicious(param == "42", byParameter, param).Rows); got != want {
				t.Errorf("%s %#v: got %q, want %q", byParameter, param, got, want)
			}
		}
		f.wantSuspicious(true, "select 1 from events where data ->> 'n' in (select value from json_each(?))", []string{"42"})
		f.wantPlan("AUTOMATIC", "with e as materialized (select data ->> 'n' as n from events) "+
			"select (select count(*) from e where n = 42 and plain.n) from plain")
	})
}

func TestWarningFollowsTheValuesOfAColumn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: v, topic: t, columns: {x: data.x}}")
		const sql = "select key from v where x = 42"
		f.wantSuspicious(false, sql)
		for _, x := range []string{`null`, `"none"`, `42`, `"42"`} {
			f.put("t", x, `{"x": `+x+`}`)
			f.wantSuspicious(x == `"42"`, sql)
		}
	})
}

func TestEventTimeThatNoProducerHasSet(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("t", "1", `{}`)
		clauses := map[string]bool{
			"where time > '2020-01-01'": true, "where time between '2020' and now()": true, "where time like '20%'": true,
			"where date(time) = date(recorded)": true, "order by time desc": true,
			"where key in (select key from (select key, time as at from events) where at < now())": true,

			"": false, "where recorded > '2020'": false, "where coalesce(time, recorded) > '2020'": false,
			"where time is null or time > '2020'": false, "where time not null and time > '2020'": false,
			"where topic = 'other' and time > '2020'": false,
		}
		for clause, want := range clauses {
			f.wantSuspicious(want, "select distinct * from events "+clause)
		}
		timed := change("t", "2", `{}`)
		timed.Events[0].Time = time.Date(2019, 1, 1, 0, 0, 0, 0, time.UTC)
		must(f.Append(t.Context(), timed))(t)
		for clause := range clauses {
			f.wantSuspicious(false, "select * from events "+clause)
		}
	})
}
