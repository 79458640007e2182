//go:build unix

package queries

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/client"
)

const (
	amountsTable = "create table amounts (id int primary key, n int, d decimal(8, 2), f float8, s varchar(9), j json)"
	amountsRows  = `insert into amounts values (1, 90, 9.5, 3, '1.50', '{"a": 1.50}'), (2, 7, 2.25, 2.5, '2', '{"a": 2}'),
		(3, 1, null, null, null, null)`
)

// scaledExpressions are decimals in at least one engine.
var scaledExpressions = []string{
	"d", "d * 2", "d + 0.250", "-d", "d % 2", "mod(d, 2)", "abs(d)", "floor(d)", "ceil(-d)", "round(d)", "round(d, 1)",
	"round(d, 4)", "round(d, -1)", "round(d, id)", "d / 2", "d / 3", "d / 2 + 1", "abs(d / 2)", "round(d / 3, 1)", "d * d",
	"d * 10000000000001", "d * 1000000000000000", "d * f", "sum(d)", "avg(d)", "sum(d / 2)", "max(d / 2)", "sum(d) over ()",
	"sqrt(d * d)", "power(d, 2)", "sqrt(n * n * 1.0)", "sign(d)",
	"n * 1.50", "n / 4.0", "n * 1.5 / 3", "avg(n)", "avg(n) * 1.5", "round(n)", "round(n, 1)", "round(n * 1.5)",
	"floor(n * 1.5)", "abs(n * 1.50)", "+(n * 1.50)", "sum(n * 1.50)", "sum(distinct n * 1.50)", "sum(n * 1.50) over ()",
	"max(n * 1.50)", "round(n * 1.5, 2) * 1", "round(n * 1.5, 2) + d", "1.50", "1.5 * 2",
	"coalesce(d, 0)", "coalesce(d, 1.500)", "coalesce(d * 2, 'none')", "coalesce(d / 2, d)", "coalesce(n * 1.50, 0)",
	"coalesce(n * 1.50, '0')", "coalesce(n, 0.50)", "case when id = 1 then n else d end", "nullif(n * 1.50, 0)",
	"nullif(d / 2, 0)", "first_value(n * 1.50) over ()", "(select n * 1.50)", "(select d / 2)", "(select n * 1.50) * d",
	"(select x from (select 1 as k, 1.50 as x union all select 2, 2) u where k = id)",
	"(select x from (select id as k, d as x from amounts union all select -id, d * 1.0 from amounts) u where k = id)",
	"(select x from (select id as k, sum(coalesce(d, 1)) over (order by id rows current row) as x from amounts) w " +
		"where k = id)",
	"round(floor(d), 1)", "round(coalesce(d, 0), 3)",
	"cast(n as decimal(9, 2))", "cast(d as decimal(9, 3))", "cast(n * 1.0 as decimal(9))", "cast(d as numeric)",
	"cast(d / 2 as decimal)", "cast(s as numeric)", "cast(s as decimal(9, 1))", "cast(j ->> 'a' as decimal)",
}

// textConversions are applied to each of scaledExpressions, and otherTextUses to a few. The bar keeps a result from
// being compared as a number.
var (
	textConversions = []string{"({x}) || '|'", "cast({x} as text) || '|' => ({x}) || '|'"}
	otherTextUses   = []string{
		"concat({x}, '|')", "length(cast({x} as char(40)))", "cast({x} as varchar) || '|'", "length({x})", "({x}) like '%0'",
		"'4.75' like ({x})", "concat_ws('|', 'a', {x})", "substr({x}, 2) || '|'", "replace({x}, '.', ',')", "instr({x}, '50')",
		"trim({x}) || '|'", "group_concat({x}) || '|'", "format('%s|', {x}) => coalesce(({x}) || '|', '|')",
		"printf('%d%% %1s|', 1, {x}) => coalesce('1% ' || ({x}) || '|', '1%  |')",
		"json_array({x})", "json_array({x}) => json_build_array({x})", "json_group_array({x}) => json_agg({x})",
		"json_quote({x}) || '|' => to_json({x}) || '|'", "json({x}) || '|' => to_json({x}) || '|'",
	}
)

// exactTexts must have the database's result without a warning, if the query is typed.
var exactTexts = []string{
	"d || '|'", "length(d) => length(d || '')", "cast(d * 2 as text) || '|' => (d * 2) || '|'",
	"cast(round(d / 3, 2) as text) || '|' => round(d / 3, 2) || '|'",
	"cast(cast(n / 4.0 as decimal(9, 2)) as text) || '|' => cast(n / 4.0 as decimal(9, 2)) || '|'",
	"cast(floor(d / 2) as text) || '|' => floor(d / 2) || '|'",
	"(n + 0.25) || '|'", "s || 1.5", "coalesce(d, null) || '|'", "(n * 2) || '|'",
	"printf('%.2f%% %s', d / 2, n) => round(d / 2, 2) || '% ' || n", "json_array(json(d)) => '[' || d || ']'",
	"cast(f * 1.5 as text) is null => f is null",
}

// onAmount returns both spellings of a statement that selects an expression for one row.
func onAmount(expression string, id int) (ours, theirs string) {
	spellings := strings.Split(expression, " => ")
	from := fmt.Sprint(" from amounts where id = ", id)
	return "select " + spellings[0] + from, "select " + spellings[len(spellings)-1] + from
}

// checkScales checks that the text of a decimal is the database's, or warns. Each row has its own statement, so that
// the warning for one cannot excuse another.
func (c *capture) checkScales() {
	m := &matrix{capture: c}
	check := func(uses []string, expressions ...string) {
		for _, use := range uses {
			for _, x := range expressions {
				rows := 2
				if strings.Contains(x, "coalesce") { // the last row has NULL
					rows = 3
				}
				for id := 1; id <= rows; id++ {
					ours, theirs := onAmount(strings.ReplaceAll(use, "{x}", x), id)
					if want, err := c.answer(theirs); err == nil {
						m.check(c.engine, client.Query{SQL: ours}, want, false)
						m.check(c.engine+", typed", client.Query{SQL: ours, Typed: true}, want, false)
					}
				}
			}
		}
	}
	check(textConversions, scaledExpressions...)
	check(otherTextUses, "d", "d / 2", "n * 1.50")
	check(textConversions[:1], "f * 2", "sqrt(n * n)")
	for _, expression := range exactTexts {
		ours, theirs := onAmount(expression, 1)
		c.agree(client.Query{SQL: ours, Typed: true}, theirs)
	}
}
