package queries

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// The columns ref and buyer have the same values, but only ref has an index.
func TestConvertedColumnKeepsItsIndex(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, ref := range []string{`7`, `"7"`, `"007"`, `0`, `9.5`, `"9.50"`, `100`, `"20"`, `0.1`, `null`} {
			f.put("order", ref, `{"quantity": 1, "ref": `+ref+`}`)
		}
		for _, condition := range []string{
			"ref in (select key from customers where ?)",
			"(ref, quantity) in (select key, 1 from customers where ?)",
			"ref in (select key from customers where ? union all select null)",
			"ref = (select key from customers where name = 'ann' and ?)",
			"(select key from customers where name = 'bob' and ?) = ref",
			"ref is (select key from customers where not ?)",
			"ref in ((select key from customers where name = 'ann' and ?), 'x')",
			"ref = ?", "ref in (?, 0.1, '20')", "ref > ?", "? >= ref", "ref < ? + 1", "ref between 1 and ?",
		} {
			for _, not := range []string{"", "not"} {
				sql := "select key from orders where ? = 1 and " + not + " (" + condition + ") and ? = 2 order by +key"
				params := []any{1, client.Decimal("9.5"), 2}
				scanned := f.query(strings.ReplaceAll(sql, "ref", "buyer"), params...)
				f.want(format(scanned.Rows), sql, params...)
				if plan := f.plan(sql, params...); not == "" && strings.Contains(plan, "SCAN orders") {
					t.Errorf("%s: the plan is %s", condition, plan)
				}
			}
		}
		f.wantPlan("AUTOMATIC", "select * from customers c cross join orders on buyer = c.key")
		const nested = "select count(o.key) from customers c left join (orders o join (select 1)) on buyer = c.key"
		f.wantPlan("AUTOMATIC", nested)
		f.want("4", nested)
	})
}

func TestUntypedColumnJoinsDecimalsAndTimestamps(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, ref := range []string{`9.5`, `"9.500"`, `100`, `"2026-03-01 03:00+01:00"`, `null`} {
			f.put("order", ref, `{"ref": `+ref+`}`)
		}
		for condition, want := range map[string]string{
			"i.ref = o.total":    "a,2;b,1;c,0",
			"o.total = i.buyer":  "a,2;b,1;c,0",
			"i.ref = o.placed":   "a,1;b,0;c,0",
			"o.placed = i.buyer": "a,1;b,0;c,0",
		} {
			sql := "select o.key, count(i.key) from orders o left join orders i on " + condition + " where o.quantity group by 1"
			f.want(want, sql)
			f.wantPlan("SEARCH i USING AUTOMATIC", sql)
		}
	})
}

func TestKeyEqualsNumberWithDecimalPlaces(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, key := range []string{"2", "2.0", "9.5", "9.50", "19"} {
			f.put("customer", key, "{}")
		}
		for condition, want := range map[string]string{
			"c.key = total * 2.0":                                               "19",
			"c.key = total":                                                     "9.5;9.50",
			"ref * 1.0 = c.key":                                                 "1",
			"c.key = quantity / ?":                                              "2;2.0",
			"c.key = round(total + total)":                                      "19",
			"c.key in ('x', quantity * ?, ref)":                                 "1;2;2.0;x",
			"c.key = (select total * 2 from orders where paid)":                 "19",
			"c.key in (select total * 2.0 from orders)":                         "19",
			"(c.key, 1) in (select quantity * 1.0, ref from orders where paid)": "2;2.0",
		} {
			params := slices.Repeat([]any{1.0}, strings.Count(condition, "?")+1)
			sql := "select c.key from orders cross join customers c where paid and " + condition + " and ? order by +c.key"
			f.want(want, sql, params...)
			f.wantPlan("(key=?)", sql, params...)
		}
		f.want("7", "select count(*) from customers c, orders where paid and c.key <> total * 2.0")
		f.want("19", "select c.key from customers c join (select round(ref * 19.0) n from orders where paid) on c.key = n")
		f.wantPlan("AUTOMATIC", "select * from customers c left join orders on c.key = discount")
		f.wantPlan("AUTOMATIC", "select * from customers c left join (select avg(ref) n from orders group by paid) on c.key = n")
		f.wantPlan("key=?", "select * from events where key = ?", 19.0)
		f.want("19", "select key from events where key = ?", client.Decimal("19.00"))
	})
}

func TestColumnIsConvertedOnceItHasANumber(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(shopViews)
		f.put("customer", "1", "{}")
		f.put("order", "a", `{"ref": "1"}`)
		const join = "select count(o.key) from customers c left join orders o on buyer = c.key"
		f.want("1", join)
		f.wantPlan("(placed>? AND placed<?)", join+" and placed between '2026' and '2027' where c.key = '1'")
		f.wantPlan("AUTOMATIC", "select * from customers c where exists (select 1 from orders where buyer = c.key)")
		f.put("order", "b", `{"ref": 1}`)
		f.want("2", join)
	})
}

func TestKeyAsSearchExpression(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.put("loan", "l-4", `{"title": "Dune Messiah"}`)
		f.want("2", "select count(*) from loans l, loans_search where loans_search = l.title and l.key = 'l-2'")
		f.want("4", "select count(*) + count(s.rank) from loans l left join loans_search s on s.title = l.title")
	})
}
