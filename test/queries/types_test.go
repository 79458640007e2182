package queries

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// Orders refer to their customers by an integer, and by two untyped columns, of which only ref has an index.
const shopViews = `
{kind: view, name: customers, topic: customer, columns: {name: data.name}}
---
kind: view
name: orders
topic: order
columns:
  customer: {value: data.customer, type: integer}
  ref: data.ref
  buyer: data.ref
  quantity: {value: data.quantity, type: integer}
  total: {value: data.total, type: decimal}
  discount: {value: data.discount, type: decimal}
  placed: {value: data.placed, type: timestamp}
  shipped: {value: data.shipped, type: timestamp}
  paid: {value: data.paid, type: boolean}
indexes: [[customer], [ref], [total], [placed]]
`

func startShop(t *testing.T) *fixture {
	f := start(t)
	f.apply(shopViews)
	for key, name := range map[string]string{"1": "ann", "007": "bob", "x": "cid"} {
		f.put("customer", key, `{"name": "`+name+`"}`)
	}
	f.put("order", "a", `{"customer": 1, "ref": 1, "quantity": 2, "total": 9.50, "discount": 0.25, "paid": true,
		"placed": "2026-03-01T02:00:00Z", "shipped": "2026-03-02T08:00:00Z"}`)
	f.put("order", "b", `{"customer": 7, "ref": "1", "quantity": 100, "total": 100, "paid": false, "placed": "2026-03-02T13:00:00Z"}`)
	f.put("order", "c", `{"customer": 0, "ref": "x", "quantity": 3, "total": 20.99, "placed": "2025-12-31T23:00:00Z"}`)
	f.query("select 1 from orders, customers")
	return f
}

func TestResultTypes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		short := strings.NewReplacer("client.", "", "time.", "", " +0000 UTC", "")
		for _, c := range []struct{ expr, plain, typed string }{
			{"total / 8", "float64 12.5", "Decimal 12.5"},
			{"total / 4", "int64 25", "Decimal 25"},
			{"total / 4.0", "float64 25", "Decimal 25"},
			{"total / 3", "float64 33.333333333333336", "Decimal 33.33333333333333333333333333333333"},
			{"coalesce(total / 0, total % 0, 0 / (total - total))", "<nil> <nil>", "<nil> <nil>"},
			{"total * (1 - 0.07)", "float64 93", "Decimal 93.00"},
			{"total + 9223372036854775807", "float64 9.223372036854776e+18", "Decimal 9223372036854775907"},
			{"round(total * -0.10495, 2)", "float64 -10.5", "Decimal -10.50"},
			{"cast(total as decimal(10, 2))", "int64 100", "Decimal 100.00"},
			{"cast(total as real) / 8", "float64 12.5", "float64 12.5"},
			{"cast(total * 1.10 as text)", "string 110.0", "string 110.00"},
			{"coalesce(discount, 0)", "int64 0", "Decimal 0"},
			{"coalesce(total, total * 2)", "string 100", "Decimal 100"},
			{"coalesce(discount, total * 2)", "int64 200", "Decimal 200"},
			{"coalesce(discount, 'none')", "string none", "string none"},
			{"iif(paid, total, '007')", "string 007", "string 007"},
			{"nullif(customer, total)", "int64 7", "int64 7"},
			{"json_array(coalesce(discount, 0), sum(total), total)", `string [0,100,"100"]`, `string [0,100,"100"]`},
			{"(select max(total) from orders union all select null)", "string 100", "Decimal 100"},
			{"(select null where 0 union all select max(total) from orders)", "Decimal 100", "Decimal 100"},
			{"total < 9e999", "int64 1", "bool true"},
			{"coalesce(shipped, placed)", "string 2026-03-02T13:00:00.000000000Z", "Time 2026-03-02 13:00:00"},
			{"coalesce(shipped, '2030-01-01')", "string 2030-01-01", "Time 2030-01-01 00:00:00"},
			{"cast(placed as date)", "string 2026-03-02", "string 2026-03-02"},
			{"cast(total as boolean)", "int64 1", "bool true"},
			{"at_zone(placed, 'Asia/Kolkata')", "string 2026-03-02 18:30:00", "string 2026-03-02 18:30:00"},
			{"from_zone('2026-11-01 01:30', 'America/New_York')", "Time 2026-11-01 06:30:00", "Time 2026-11-01 06:30:00"},
			{"from_zone('2026-03-08 02:30', 'America/New_York')", "Time 2026-03-08 07:30:00", "Time 2026-03-08 07:30:00"},
		} {
			for typed, want := range map[bool]string{false: c.plain, true: c.typed} {
				result := f.run(client.Query{SQL: "select " + c.expr + " from orders where key = 'b'", Typed: typed})
				got := short.Replace(fmt.Sprintf("%T %[1]v", result.Rows[0][0]))
				if got != want || result.Typed != typed || result.Columns[0].Name != c.expr || len(result.Warnings) > 0 {
					t.Errorf("%s, typed %t: got %s, want %s; the result is %+v", c.expr, typed, got, want, result)
				}
			}
		}
	})
}

// These are the parts of SQLite's dialect that the comparison with PostgreSQL cannot cover.
func TestDifferenceOfDates(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		const sql = "select date('2026-03-02') - date('2025-12-31'), '2026-03-01' - cast('2026-03-02' as date)"
		if days := f.run(client.Query{SQL: sql, Typed: true}); format(days.Rows) != "61,-1" || len(days.Warnings) > 0 {
			t.Errorf("the typed result is %+v", days)
		}
		if years := f.query(sql); format(years.Rows) != "1,0" || len(years.Warnings) != 1 {
			t.Errorf("the default result is %+v", years)
		}
	})
}

func TestTypesInSQLiteDialect(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, c := range [][2]string{
			{"select total * 2 as t from orders where t > 20 order by -t", "200;41.98"},
			{"select-total total from orders where total > 10 order by total collate nocase", "-100;-20.99"},
			{`select "total * 2" from (select total * 2 from orders) order by 1`, "19;41.98;200"},
			{`select "total:1" / 8 from (select key as total, total from orders) where total = 'b'`, "12.5"},
			{"select o.total*2 from orders o union select 19 order by (total) * 2 desc", "200;41.98;19"},
			{"select quantity q from orders where q / 2 = 1 union select discount from orders where paid order by q", "0.25;2;3"},
			{"with t(rate) as (values (0.07)) select round(total * (1 - rate), 2) from orders, t where paid", "8.84"},
			{"select total * ((ref + 2) / 2) from orders where paid", "9.5"},
			{"select max(iif(key > 'a', total, '')) from orders where coalesce(discount, '') = '' or paid", "100"},
			{"select coalesce(discount, 'none'), count(*) from orders group by 1", "0.25,1;none,2"},
			{"select key from orders where paid = 't' and paid <> 'f'", "a"},
			{"select count(*) from orders where strftime('%Y', placed) = 2026 having sum(quantity) > '5'", "2"},
			{"select date(placed, quantity || ' days'), date(placed, key) from orders where paid", "2026-03-03,<nil>"},
			{"select sum(total) from orders union all select 'sum'", "130.49;sum"},
			{"select iif(total + 0 > 10, '10', '9') from orders order by 1", "10;10;9"},
			{"select key from orders where iif(total + 0 > 50, 'high', 'low') = 'HIGH' collate nocase", "b"},
			{"select key from orders where cast(coalesce(total, 0) as text) collate decimal > 50", "b"},
			{"select cast(max(total) as text) > 50 from orders", "1"},
			{"select group_concat(key order by total + 0) from orders", "a,c,b"},
			{"select key from orders where total - 100 is false", "b"},
			{"with a as (select * from b), b(n) as (values (9.5)), c as (select x from y) select key from orders where total + 0 in a", "a"},
			{"select key from orders where total + 0 in ((select quantity from orders))", "b"},
			{"select key from orders where total in (select value from json_each('[9.5, \"100.0\"]')) order by 1", "a;b"},
			{"select count(*) over (order by total + 0 range 12 preceding) from orders", "1;2;1"},
			{"select count(*) over (order by date(placed, 'start of year') range 0 preceding) from orders", "1;2;2"},
			{"select sum(quantity) over (order by total range between 0.0 preceding and unbounded following) from orders", "105;103;100"},
			{"select cast(0.5 as boolean), cast(-2 as bool), cast('f' as boolean), cast(null as boolean)", "1,1,0,<nil>"},
			{"select cast('Yes' as boolean), key from orders where paid = 'off'", "1,b"},
			{"select cast(total as boolean), cast(total - 9.5 as boolean), cast(discount as boolean) = true from orders where paid", "1,0,1"},
			{"select key from orders where paid = 'true' or paid in ('FALSE') order by 1", "a;b"},
			{"select key from orders where coalesce(shipped, placed) between '2026' and '2026-03-02T09'", "a"},
			{"select key from orders where coalesce(shipped, '') < '2026-03-02 09:00' order by 1", "a;b;c"},
			{"select key from orders where datetime(placed) > '2026-03-02T14:00:00+02:00'", "b"},
			{"select key from orders where date(placed) in ('2026-03', 'none', '2026-03-02 00:00')", "b"},
			{"select date('2026-03-04', 'Start of month', '+1.0 DAYS', 'weekday 3', '-01:00', '+0001-00-00')", "2027-03-03"},

			{"select o.key, name from orders o join customers c on c.key = o.ref order by 1", "a,ann;b,ann;c,cid"},
			{"select o.key, name from orders o join customers c on o.customer = c.key order by 1", "a,ann;b,bob"},
			{"select name, count(o.rowid) from customers c left join orders o on buyer = c.key group by 1", "ann,2;bob,0;cid,1"},
			{"select * from (select key from customers) left join (select buyer from orders) on buyer = key order by 1", "007,<nil>;1,1;1,1;x,x"},
			{"select key, name from customers join (select ref as key from orders where paid) using (key)", "1,ann"},
			{"select key, n from customers natural left join (select buyer as key, 5 n from orders where paid) order by 1", "007,<nil>;1,5;x,<nil>"},
			{"select j.total / 8 from (orders o join customers c on c.key = customer) j where name = 'bob'", "12.5"},
			{"select name from customers where key in (select ref from orders where paid)", "ann"},
			{"select name from customers where key = (select ref from orders where paid)", "ann"},
			{"select name from customers where key in (select value from json_each('[1]'))", "ann"},
			{"select name from customers c, orders where paid and c.key <> ref order by 1", "bob;cid"},
			{"select o.key from orders o, customers c where name = 'ann' and ref in (c.key, 'x') order by 1", "a;b;c"},
		} {
			result := f.query(c[0])
			if got := format(result.Rows); got != c[1] || len(result.Warnings) > 0 {
				t.Errorf("%s\n got %s %q\nwant %s", c[0], got, result.Warnings, c[1])
			}
		}
	})
}

func TestRangeOffsetAsParameter(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		const sql = "select count(*) over (order by date(placed, 'start of year') range ? preceding) from orders"
		for zero, other := range map[any]any{0: 1, 0.0: 0.5, "0": "01"} {
			f.want("1;2;2", sql, zero)
			// The statement for 0 is cached, and must not serve another offset.
			if got := fmt.Sprint(f.query(sql, other).WarningCodes); got != "[misread_expression]" {
				t.Errorf("with the offset %v: got the warnings %s, want misread_expression", other, got)
			}
			f.run(client.Query{SQL: sql, Params: []any{zero}, Typed: true})
			f.fail(client.CodeInvalid, client.Query{SQL: sql, Params: []any{other}, Typed: true})
		}
	})
}

func TestRedundantCasts(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		f.want("7,<nil>,1700000000", "select cast(7 as json), cast(null as uuid), cast(1700000000 as timestamp)")
		f.want("a", "select key from orders where key = $1::text and quantity = $2::int", "a", 2)
	})
}

func TestCastsOfParameters(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, limit := range []any{50, 50.5, "50.00", client.Decimal("50")} {
			f.want("b", "select key from orders where total > $1::numeric and quantity > $1::numeric", limit)
		}
		f.want("12.5,12.5,12", "select $1::numeric / 8, $1::float8 / 8, $1 / 8", 100)
		f.want("9.50,9.51,9.51", "select $1::numeric, $2::numeric(5,2), $3::text::decimal(5,2)", "9.50", 9.505, 9.505)
		f.want("1", "select $2::int - $1::int", 1, "2")
		f.want("1,text,1,red", "select $1::int > 9, typeof($2::varchar(9)), $3::boolean, $4::color", "10", 7, "t", "red")
		f.want("a", "select key from orders where placed = $1::timestamptz", "2026-03-01 03:00+01:00")
		f.want("b", "select key from orders where date(placed) = $1::date", time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC))
		f.want("2026-03-02", "select date('2026-03-01', $1::interval)", "1 day")
		f.fail(client.CodeInvalid, client.Query{SQL: "select $1::int, $1, $2", Params: []any{1}})
		for _, name := range []string{"n", "n::numeric"} {
			result := f.run(client.Query{SQL: "select :n::numeric / 8", Named: map[string]any{name: 100}})
			if got := format(result.Rows); got != "12.5" {
				t.Errorf("with the name %s: got %s", name, got)
			}
		}
	})
}

func TestListAsOneValue(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		f.put("order", "[1,2]", `{"ref": [1,2]}`)
		for condition, warning := range map[string]string{
			"key in (?)":                             "mismatched_comparison",
			"ref in (?)":                             "mismatched_comparison",
			"ref in (?, '[3]')":                      "mismatched_comparison",
			"json(iif(key = ref, ref, null)) in (?)": "",
		} {
			result := f.query("select key from orders where "+condition, []int{1, 2})
			if format(result.Rows) != "[1,2]" || strings.Join(result.WarningCodes, " ") != warning {
				t.Errorf("%s: got %v, %q", condition, result.Rows, result.Warnings)
			}
		}
	})
}

func TestBoundsThatAreNotValues(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for condition, want := range map[string]string{
			"datetime(placed) <= '2026-03-01 24:00:00'": "a;c",
			"coalesce(shipped, placed) <= '2026-02-31'": "c",
			"placed <= '2026-02-31'":                    "c",
			"coalesce(shipped, placed) > ''":            "a;b;c",
			"coalesce(discount, '') > ''":               "a",
		} {
			f.want(want, "select key from orders where "+condition+" order by 1")
		}
	})
}

func TestCachedStatementFollowsParameterTypes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for range 2 {
			f.want("12,12.5", "select $2 / 8, $1 / 8", client.Decimal("100"), 100)
			f.want("8.84", "select round(total * (1 - ?), 2) from orders where paid", 0.07)
			f.want("12.5,12", "select $2 / 8, $1 / 8", 100, client.Decimal("100"))
			for _, limit := range []any{"50", 50, 50.5, client.Decimal("50.00")} {
				f.want("b", "select key from orders group by 1 having sum(total) > ?", limit)
			}
			for _, paid := range []any{true, 1, "true"} {
				f.want("a", "select key from orders where paid = ?", paid)
			}
		}
	})
}

func TestTypesKeepIndexes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t) // with few rows, the plans do not depend on statistics
		plan := func(want, sql string, params ...any) {
			t.Helper()
			got := format(f.query("explain query plan "+sql, params...).Rows)
			if !strings.Contains(got, want) || strings.Contains(got, "TEMP B-TREE") {
				t.Errorf("%s\n got %s\nwant %s", sql, got, want)
			}
		}
		plan("(total>? AND total<?)", "select * from orders where total between 1 and ? order by total", 2.5)
		plan("(total=?)", "select * from orders where total in (1, 2.5)")
		plan("(total>?)", "select * from orders where (select avg(total) from orders) < total")
		plan("SEARCH orders", "select max(total) from orders")
		plan("(total)", "select total, sum(total) from orders group by total")
		plan("(customer=?)", "select * from orders where customer = ?", client.Decimal("7"))
		plan("(placed>?)", "select * from orders where placed > from_zone('2026-03-01', 'UTC')")
		plan("(ref>?)", "select * from orders where ref > ?", time.Now())
		plan("(<expr>=?)", "select * from orders o left join customers c on c.key = o.customer")
		plan("(customer=?)", "select * from customers c left join orders o on c.key = o.customer")
		plan("(key=?)", "select * from orders o left join customers c on c.key = o.ref")
		plan("(ref=?)", "select * from customers c left join orders o on c.key = o.ref")
		plan("AUTOMATIC", "select * from customers c left join orders o on c.key = o.buyer")
		plan("AUTOMATIC", "select * from customers left join (select ref, count(*) from orders group by 1) on key = ref")
		plan("AUTOMATIC", "select * from orders left join (select lower(key) k from customers limit 99) on k = ref")
		plan("key=?, recorded<?", "select * from events where key = 7 and now() > recorded")
	})
}

func TestRefusals(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		// A caret marks the expected position.
		for _, c := range [][2]string{
			{"^shipped - placed", "unixepoch"},
			{"^current_date - 7", "'+7 days'"},
			{"avg(^coalesce(shipped, placed))", "unixepoch"},
			{"^cast(placed as time)", "time(x)"},
			{"^cast('1 day' as interval)", "modifier"},
			{"^cast('{}' as json)", "json(x)"},
			{"count(*) over (order by ^placed range 1 preceding)", "unixepoch"},
			{"(select count(*) over (w range 1 preceding) from orders window w as (order by ^total))", "cast(x as decimal)"},
			{"date(placed, ^'+1 week')", "'+7 days'"},
			{"date(placed, quantity || ' weeks')", "'+7 days'"},
			{"^date(shipped) - placed", "julianday"},
			{"quantity in (^?1)", "json_each(?1)"},
			{"at_zone(placed, 'Local')", "IANA"},
			{"from_zone(placed, 'Europe/Pariss')", "IANA"},
			{"cast('soon' as timestamp)", "not a time"},
			{"total * 1e900 * 1e900", "1000 digits"},
			{`"@+"(1, 2)`, "not available"},
		} {
			marked := "select json('[1]') in (?1), " + c[0] + " from orders"
			q := client.Query{SQL: strings.Replace(marked, "^", "", 1), Params: []any{[]int{1}}, Typed: true}
			e := f.fail(client.CodeInvalid, q)
			offset := strings.IndexByte(marked, '^')
			if !strings.Contains(e.Message, c[1]) || (offset >= 0 && e.Details["sql_offset"] != strconv.Itoa(offset)) {
				t.Errorf("%s: got %q at %s", marked, e.Message, e.Details["sql_offset"])
			}
		}
	})
}

func TestStatementWarnings(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, c := range [][2]string{
			{"select total + key from orders", "non_numeric_operand"},
			{"select total + '1' from orders", ""},
			{"select sum(total) > 'many' from orders", "mismatched_comparison"},
			{"select coalesce(shipped, placed) > 1700000000 from orders", "mismatched_comparison"},
			{"select placed > 2026-04-01 from orders", "mismatched_comparison"},
			{"select at_zone(now(), 'Asia/Tokyo') > now()", "local_time"},
			{"select at_zone(now(), 'Asia/Tokyo') > '2026-03-01T01:30:00+09:00'", "local_time"},
			{"select at_zone(now(), 'Asia/Tokyo') > '2026-03-01 01:30'", ""},
			{"select date('2026-01-01') - date('1990-05-01')", "non_numeric_operand"},
			{"select date(now(), 'localtime')", "local_time"},
			{"select 1 from orders o join events e on e.key = o.customer", "unindexed_join"},
			{"select 1 from orders o join events e on e.key = cast(o.customer as text)", ""},
		} {
			for range 2 {
				if got := strings.Join(f.query(c[0]).WarningCodes, " "); got != c[1] {
					t.Errorf("%s: got %q, want %q", c[0], got, c[1])
				}
			}
		}
	})
}

func TestFallbackWithoutTypes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for name, sql := range map[string]string{
			"the edit is too deep": "select total" + strings.Repeat(" + 0", 900) + " from orders where key = 'b'",
			"the budget runs out":  "select " + strings.Repeat("(", 1000) + "total + 0 /*" + strings.Repeat(" ", 90_000) + "*/" + strings.Repeat(")", 1000) + " from orders where key = 'b'",
			"a name is unresolved": "select 100 window unused as (order by missing)",
		} {
			result := must(f.Query(t.Context(), client.Query{SQL: sql}))(t)
			if format(result.Rows) != "100" || fmt.Sprint(result.WarningCodes) != "[untyped_statement]" {
				t.Errorf("%s: got %v, %q", name, result.Rows, result.Warnings)
			}
			f.fail(client.CodeInvalid, client.Query{SQL: sql, Typed: true})
		}
	})
}

func TestOversizedStatements(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		for _, sql := range []string{
			"select " + strings.Repeat("(", 5000) + "1" + strings.Repeat(")", 5000),
			"select 1" + strings.Repeat("+1", 5000),
			"select 1" + strings.Repeat(" union select 1", 501),
		} {
			if e := f.fail(client.CodeInvalid, client.Query{SQL: sql}); !strings.Contains(e.Message, "split it") {
				t.Errorf("%.40s: %v", sql, e)
			}
		}
		doubling := "with c0(n) as (select total from orders where key = 'b')"
		for i := range 30 {
			doubling += fmt.Sprintf(", c%d(n) as (select n + n from c%d)", i+1, i)
		}
		doubling += " select n from c30"
		f.wantLimit("query_statement", doubling)
		f.want("107374182400", strings.ReplaceAll(doubling, " as ", " as materialized "))
		f.want("b", "select key from orders where total in (100"+strings.Repeat(", 1", 10_000)+")")
	})
}
