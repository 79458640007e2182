//go:build unix

package queries

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// startReadings captures rows that are close together, so that many lie exactly on the edge of a frame. Each has its own
// bit, so sum(flag) identifies the rows of a frame.
func startReadings(t *testing.T) *capture {
	c := startCapture(t, "postgres")
	c.exec(`create table readings (id int primary key, flag bigint, m numeric(8, 2), due date, taken timestamptz);
		alter table readings replica identity full;
		insert into readings select i, 1::bigint << i, nullif(i * 7 % 31 - 12, 2) * 0.05,
			date '2026-02-20' + nullif(i % 17, 3), timestamptz '2026-03-01' + i * i * interval '1 second'
		from generate_series(0, 35) i`)
	c.follow("readings")
	return c
}

func TestRangeFramesAgreeWithPostgres(t *testing.T) {
	testkit.Slow(t, "starts an external server")
	c := startReadings(t)
	checkDecimalFrames(c)
	checkOffsetParameters(c)
	checkFramesAtPrecisionLimit(c)
	checkRangeAlternatives(c)
}

func checkDecimalFrames(c *capture) {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	offset := func() string {
		return pick("0", "0.1", "0.10", "0.05", "0.3", "1", "7e-1", "'0.2'", "(0.1 + 0.7)", "3 * 0.1", "0.125",
			"cast(0.6 as decimal)")
	}
	frame := func() string {
		bounds := pick("A preceding", "between A preceding and B following", "between current row and B following",
			"between unbounded preceding and A preceding", "between A following and unbounded following",
			"between 1 preceding and A preceding", "between A following and 1 following")
		bounds = strings.NewReplacer("A", offset(), "B", offset()).Replace(bounds)
		return "range " + bounds + pick("", "", " exclude ties", " exclude current row")
	}
	for i := range 400 {
		key := pick("sum(m)", "m * 2", "round(m, 1)", "-m", "m / 8", "avg(m)", "cast(m as decimal)", "m + 0.000001",
			"m + 123456789012.01", "coalesce(m * 1, 0.1)", "(select m + 0)", "m * 0")
		order := pick("", "partition by id % 2 ") + "order by " + key + pick("", " desc") + pick(" nulls first", " nulls last")
		const rows = " from readings group by id, flag, m "
		sql := pick(
			"select sum(flag) over (ORDER FIRST)"+rows+"order by id",
			"select sum(flag) over w"+rows+"window w as (ORDER FIRST) order by id",
			"select sum(flag) over (w FIRST), sum(flag) over (W SECOND), rank() over w, sum(flag) over (w groups 1 preceding)"+
				rows+"window w as (ORDER) order by id",
			"select sum(flag) over x, sum(flag) over (v SECOND)"+rows+"window w as (ORDER), v as (w), x as (v FIRST) order by id",
			"select id"+rows+"window w as (ORDER) order by sum(flag) over (w FIRST) nulls last, id",
			"select n, sum(flag) over (w range 2 preceding) from (select id, flag, sum(flag) over (w FIRST) n"+rows+
				"window w as (ORDER)) s window w as (order by id) order by id",
		)
		sql = strings.NewReplacer("ORDER", order, "FIRST", frame(), "SECOND", frame()).Replace(sql)
		c.agree(client.Query{SQL: sql, Typed: i%2 == 0}, sql)
	}
}

// Consecutive values have the same type, so they would share a cached statement.
func checkOffsetParameters(c *capture) {
	const sql = "select sum(flag) over (w range %v preceding), %v from readings window w as (order by m * 2) order by id"
	for _, names := range [][2]string{{"?", "?"}, {"$1::numeric", "$2"}, {"cast(? as decimal)", "?"}} {
		for _, offset := range []any{0.1, 0.25, 0.0, 1, 2, "0.1", "0.3", client.Decimal("0.10"), client.Decimal("0.7")} {
			q := client.Query{SQL: fmt.Sprintf(sql, names[0], names[1]), Params: []any{offset, 7}}
			c.agree(q, fmt.Sprintf(sql, offset, 7))
		}
	}
}

const frameQuery = "select sum(flag) over (order by %s range %s preceding) from readings order by id"

func checkFramesAtPrecisionLimit(c *capture) {
	for bits := 36; bits < 68; bits++ {
		for _, offset := range []string{"1", "0.1", "0.05"} {
			for _, sign := range []string{"+", "-"} {
				key := fmt.Sprintf("m %s cast(%d as decimal) * 1024", sign, int64(1)<<(bits-10))
				q := client.Query{SQL: fmt.Sprintf(frameQuery, key, offset), Typed: true}
				if bits < 45 || !differs(c.run(q)) {
					c.agree(q, q.SQL)
				}
			}
		}
	}
}

func checkRangeAlternatives(c *capture) {
	for _, r := range []struct{ key, offset, inPostgres, advice, alternative string }{
		{"m", "0.1", "0.1", "cast(x as decimal)", "cast(m as decimal)"},
		{"coalesce(m, 0)", "0.1", "0.1", "cast(x as decimal)", "cast(coalesce(m, 0) as decimal)"},
		{"due", "2", "'2 days'", "julianday(x)", "julianday(due)"},
		{"date(due)", "2", "'2 days'", "julianday(date(x))", "julianday(date(due))"},
		{"taken", "45", "'45 seconds'", "unixepoch(x)", "unixepoch(taken)"},
	} {
		warnings := c.query(fmt.Sprintf(frameQuery, r.key, r.offset)).Warnings
		if !strings.Contains(fmt.Sprint(warnings), r.advice) {
			c.t.Errorf("%s: got the warnings %q, want the advice %s", r.key, warnings, r.advice)
		}
		q := client.Query{SQL: fmt.Sprintf(frameQuery, r.alternative, r.offset), Typed: true}
		c.agree(q, fmt.Sprintf(frameQuery, r.key, r.inPostgres))
	}
}

// Release 0.5 answers these statements even if they are typed.
func TestInexactRangeFramesWarn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		const sql = "select count(*) over (order by %s range %s preceding) from orders order by key"
		for _, c := range []struct {
			key, offset, want string
			warns             bool
		}{
			{"total + 0", "11.49", "1;1;2", false},
			{"total / 3", "4", "1;1;2", true},
			{"round(total / 3, 2)", "3.83", "1;1;2", false},
			{"total * 1e30", "1", "1;1;1", true},
			{"floor(total) + 9000000000000000000", "11", "1;1;2", false},
			{"total + 0", "25 / 2.0", "1;1;2", true},
			{"total + 0", "cast(11.5 as integer)", "1;1;1", true},
			{"total + 0", "1e30", "1;3;2", true},
			{"total + 0", "1e-30", "1;1;1", true},
			{"strftime('%Y', placed)", "1", "2;2;1", true},
			{"buyer", "1", "1;1;1", true},
			{"buyer", "0", "1;1;1", false},
			{"json_quote(quantity) ->> '$'", "1", "1;1;2", false},
		} {
			for _, typed := range []bool{false, true} {
				result := f.run(client.Query{SQL: fmt.Sprintf(sql, c.key, c.offset), Typed: typed})
				warns := slices.Contains(result.WarningCodes, "misread_expression")
				if got := format(result.Rows); got != c.want || warns != c.warns {
					t.Errorf("typed %t: got %s and %q, want %+v", typed, got, result.Warnings, c)
				}
			}
		}
		for _, offset := range []any{-0.1, "x", nil} {
			f.fail(client.CodeInvalid, client.Query{SQL: fmt.Sprintf(sql, "total + 0", "?"), Params: []any{offset}})
		}
		f.want("2;2", "select count(*) over (order by s range 1 preceding) "+
			"from (select * from (select column1 collate nocase as s from (values ('a'), ('A'))))")
		plan := format(f.query("explain query plan select count(*) over (order by ref range 1 preceding) from orders").Rows)
		if strings.Contains(plan, "TEMP B-TREE") {
			t.Errorf("got the plan %s, want one that reads the index instead of sorting", plan)
		}
	})
}

// The columns ref and buyer have the same numbers and text, but only ref has an index.
func TestIndexDoesNotChangeRangeFrames(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startShop(t)
		f.put("order", "d", `{"ref": 2, "total": 0.1}`)
		f.put("order", "e", `{"ref": "2", "total": 0.2}`)
		f.put("order", "f", `{"total": 0.3}`)
		for _, sql := range []string{
			"select count(*) over (order by X range 1 preceding) from ROWS order by key",
			"select sum(total) over w, first_value(placed) over w from ROWS window w as (order by X range 1 preceding) order by key",
			"select max(total) over (w range 1 preceding) > 10, rank() over w from ROWS window w as (order by X) order by key",
			"select count(*) over v from ROWS window w as (order by X desc), v as (w range 1 preceding) order by key",
			"select X as n from ROWS window w as (order by n range 1 preceding) order by count(*) over w, key",
			"select sum(count(*)) over (order by X range 1 preceding) from ROWS group by X order by X",
			"select json_array(json_group_array(key) over (order by X range 1 preceding)) from ROWS order by key",
		} {
			for rows, wantWarning := range map[string]bool{
				"orders": true, "(select * from orders)": true, "orders where typeof(ref) <> 'text'": false,
			} {
				run := func(column string) *client.QueryResult {
					return f.query(strings.NewReplacer("X", column, "ROWS", rows).Replace(sql))
				}
				got, want := run("ref"), format(run("buyer").Rows)
				if format(got.Rows) != want || slices.Contains(got.WarningCodes, "misread_expression") != wantWarning {
					t.Errorf("%s with %s: got %s and %q, want %s and a warning: %t",
						sql, rows, format(got.Rows), got.Warnings, want, wantWarning)
				}
			}
		}
	})
}
