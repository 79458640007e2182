//go:build unix

package queries

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// matrixOperations has the columns of the matrix, by group. {t} is a table with two columns of one type, {a} and {b}, and
// {v} is a constant. An entry that is not a statement is an expression, which is selected for each row. If the database
// needs another spelling, that follows the arrow.
var matrixOperations = map[string][]string{
	"select": {
		"{a} is null", "coalesce({a}, {b}) is not null", "select count({a}) from {t}",
		"select count(x) from (select {a} as x from {t} union all select {b} from {t}) s",
		"with recursive r(n, x) as (select id, {a} from {t} union all select id, {a} from {t}, r where id = n + 1) " +
			"select count(x) from r",
	},
	"equality": {
		"{a} = {v}", "{v} <> {a}", "{a} = {b}", "{a} in ({v}, {v})", "{a} not in ({v}, {b})", "{v} in ({a}, {b})",
		"{a} is not distinct from {v}", "case {a} when {v} then 1 else 0 end", "nullif({a}, {v}) is null",
		"select id from {t} where ({a}, 1) in (({v}, 1), ({v}, 2)) order by 1",
		"({a}, 1) = ({v}, 1)", "coalesce({a}, {b}) = {v}", "case when id > 1 then {a} else {b} end = {v}",
		"{a} in (select {b} from {t} where id < 3)", "{v} in (select {a} from {t} where id = 1)",
		"(select {a} from {t} where id = 1) = {v}", "lag({a}) over (order by id) = {v}",
		"count(*) over (partition by {a})",
		"select id from {t} where {a} = {v} order by 1",
		"select id from (select * from {t}) s where {a} = {v} order by 1",
		"with s(n, x) as (select id, {a} from {t} union all select id, {b} from {t}) select n from s where x = {v} order by 1",
		"select id from {t}_history where {a} = {v} order by 1 => select id from {t} where {a} = {v} order by 1",
		"select x.id, count(y.id) from {t} x left join {t} y on y.{a} = x.{b} group by 1 order by 1",
		"select x.id, y.id from {t} x join {t} y using ({a}) order by 1, 2",
		"select id from {t} x where exists (select 1 from {t} y where y.{b} = x.{a} and y.id <> x.id) order by 1",
		"select count(distinct {a}) from {t}", "select min(id) from {t} group by {a} order by 1",
		"select count(*) from (select {a} from {t} group by 1) s", "select count(*) from (select distinct {a} from {t}) s",
		"select count(*) from (select {a} from {t} union select {b} from {t}) s",
		"select count(*) from (select {a} from {t} except select {a} from {t} where id = 1) s",
	},
	"order": {
		"{a} < {v}", "{a} <= {v}", "{a} > {v}", "{v} <= {a}", "{a} < {b}", "{a} between {v} and {v}", "{v} between {a} and {b}",
		"{a} = (select max({a}) from {t})", "select min({a}) = {v} from {t}",
		"select id from {t} where {a} is not null order by {a}, id",
		"select id from (select id, {a} from {t} where {a} is not null order by 2 desc, 1 limit 2) s order by 1",
		"select rank() over (order by {a}) from {t} where {a} is not null order by id",
	},
	"arithmetic": {"{a} + 1", "{a} - {b}", "{a} * 2", "-{a}", "abs({a})", "select sum({a}) from {t}", "{a} > 9"},
	"text": {
		"length({a})", "{a} || '|'", "upper({a}) || '|'", "lower({a}) = 'air'",
		"substr({a}, 2, 3) || '|'", "rtrim({a}) || '|'", "replace({a}, 'a', '-') || '|'", "{a} like '%0'", "{a} like '% %'",
		"select concat({a}, '|') from {t} where {a} is not null order by id", "{a} like '1!0' escape '!'",
	},
	"dialect": {
		`{a} like '1\0'`, `{a} || '_' like '%\_'`, "{a} like 'äir%'", "concat({a}, '|')", "'#' || {a} + 1", "log({a} + 3)",
		"cast({a} as dec(20, 1))", "cast({a} as signed) / 4", "sign({a}) / 2", "nullif({a}, 0.0) / 4", "coalesce({a}, 1) % 2",
		"coalesce({a}, 1) / 2", "(abs(coalesce({a}, id)) + 2) / 2", "case when id = 1 then {a} else id end / 4",
		"select x / 2 from (select id, {a} as x from {t} union all select -id, id from {t}) s order by id",
		"select count(*) from (select {a} from {t} union select {b} from {t} intersect select {b} from {t} where id = 1) s",
	},
	"date": {
		"date({a})", "cast({a} as date) = '2026-01-10'", "{a} < now()", "{a} <= current_date",
		"date({a}) between '2026-01-01' and '2026-01-10 23:59:59'", "date({a}) = date({v})",
	},
	"spelling": {
		"date({a}) < '2026-1-9'", "date({a}) = '20260110'", "date({a}) = 20260110", "cast({a} as date) in ('2026/01/10')",
		"date({a}) = {v}", "date({a}) >= {v}", "date({a}) < 'epoch'", "{a} > date('2026-1-9')", "{a} > cast('20260109' as date)",
		"time({a}) < '9:30'", "time({a}) = '09:00'", "select max(d) < '2026-1-9' from (select date({a}) as d from {t}) s",
		"with p as (select date('2026-1-9') as d) select count(*) from p, {t} where {a} > d",
	},
	"fraction": {
		"round({a} * 25, -2)", "round(sum({a}) over (order by id), -1)", "round({a} * 10 * 0.35)", "{a} * 10 * 1.1 = 99",
		"round({a} * 0.1005, 2)", "floor({a} * (1 - 0.9))", "{a} % 2.5", "coalesce({a}, 0.0) / 4",
		"{a} * 10 * case when id = 1 then 1.1 else 1 end = 99", "round(cast({a} as numeric) / count(*) over (), 2)",
		"select sum(x) = 0.3 from (select {a} / 90.0 * id as x from {t} where id = 1 union all select 0.2) s",
		"select sum(distinct {a} * 0.1), round(avg({a}), -1) from {t}", "mod({a} + 9007199254740992, 10)",
		"{a} * 10 * 1.1 = (select 90 * 1.1)", "coalesce(abs(90 * 1.1), 0) = {a} * 10 * 1.1",
		"with p(n) as (select 90), q(x) as (select n * 1.1 from p) select id from q, {t} where {a} * 10 * 1.1 = x",
		"{a} * 0.1 - 0.6 in (select sum(x) from (select 0.1 as x union all select 0.2) s)",
		"{a} * 11 >= 90 * 1.1", "count(*) over (order by ({a} * 0 + id + 6) * 0.1 range 0.1 preceding)",
		"select count(*) over (order by x range 0.1 preceding) from (select (id + 6) / 10.0 as x from {t}) s order by x",
	},
	"conversion": {
		"cast({a} * 0.75 as integer)", "select cast(avg({a}) as integer) from {t} where id < 3", "cast(sqrt({a} * 5) as integer)",
		"cast(cast({a} as decimal(20, 2)) / 5 as integer)", "cast({a} as decimal(20))", "cast({a} as signed)",
		"floor({a}) / 4", "mod({a}, 7) / 2", "select sum(cast({a} as bigint)) / 4 from {t}",
		"select round(sum({a}) / sum(sum({a})) over (), 2) from {t} group by id order by id",
		"select count(*) / sum(count(*)) over () from {t} group by id",
		"cast({a} || '|' as char(1))",
	},
	"member": {
		"select count(*) from {t} group by {a} ->> 'n', {a} ->> 's' order by 1",
		"select count(*) from {t} x join {t} y on x.{a} ->> 'n' = y.{a} ->> 'n' and x.{a} ->> 's' = y.{a} ->> 's'",
		"select {a} ->> 'a', count(*) from {t} where id in (4, 7) group by 1 order by 1 nulls last",
		"select max({a} ->> 'a' || '|'), min({a} ->> 'a') from {t} where id = 4",
		"{a} ->> 'a' = 'x'", "{a} ->> '$.a' = 'x' => json_unquote(json_extract({a}, '$.a')) = 'x'",
	},
	"other": {
		"round({a})", "round({a} * 1)", "round({a}, 1)", "select round(sum({a})) from {t} where id = 6",
		"cast({a} as integer)", "cast(abs({a} * 3) as integer)", "{a} = '7abc'", "{a} like '00%'",
		"{a} ->> '$.a' / 2 => json_unquote(json_extract({a}, '$.a')) / 2",
		"{a} ->> '$.a' = 1 => json_unquote(json_extract({a}, '$.a')) = 1",
		"not {a} ->> '$.a' => not json_unquote(json_extract({a}, '$.a'))",
		"{a} ->> '$.a' + id => json_unquote(json_extract({a}, '$.a')) + id",
		"select count(distinct coalesce({a}, {v})) from {t}",
		"select count(distinct {a} ->> 'a') from {t}", "select count(distinct {a} ->> 'r') from {t}",
		"select min(id) from {t} group by {a} ->> 'a' order by 1", "count(*) over (partition by {a} ->> 'a')",
		"select count(*) from (select {a} ->> 'a' from {t} group by 1) s",
		"select count(*) from (select distinct {a} ->> 'a' from {t}) s",
		"select count(*) from (select {a} ->> 'a' from {t} where id = 1 union select {b} ->> 'a' from {t} where id = 1) s",
		"{a} ->> 'a' = {b} ->> 'a'", "{a} ->> 'a' in (select {b} ->> 'a' from {t} where id = 1)",
		"with s as (select {a} ->> 'a' as m from {t}) select count(*) from s x join s y using (m)",
		"({a}, id) > ({v}, 0)", "({a}, id) <= ({v}, 0)", "{a} % 2", "length({a}) / 2",
		"select sum(case when {a} is null then 1 else 0 end) / count(*) from {t}",
		"{a} / 2", "select sum({a}) / 4 from {t}", "{a} = 0", "not {a}", "cast({a} as decimal(20, 2))", "{a}[1]",
		"{a} ->> 'a' = '5'", "{a} ->> 'a' in ('true', 'x')", "{a} -> 'a' = '5.0'",
		"{a} ->> '$.a' = '5' => json_unquote(json_extract({a}, '$.a')) = '5'",
		"select id from {t} where {a} ->> 'a' is not null order by {a} ->> 'a', id",
		"{a} ->> 'a' like 'tr%'", "lower({a} ->> 'a') = 'true'", "({a} ->> 'a') || '|'", "{a} ->> 'a' > '1x'",
		"{a} ->> 'a' < {b} ->> 'a'", "select min({a} ->> 'a') from {t}",
		"select id, {a} ->> 'a' from {t} where id in (1, 5) order by 2",
		"{a} ->> 0 = {b} ->> 0 => (array_cat({a}, null))[1] = {b}[1]",
		"select count(distinct value) from {t}, json_each({a}) => select count(distinct x) from {t}, unnest({a}) x",
	},
}

// matrixPairs has the operations on two types. {u} is the table of {b}.
var matrixPairs = []string{
	"select x.id, y.id from {t} x join {u} y on x.{a} = y.{b} order by 1, 2",
	"select x.id, y.id from {t} x join {u} y on x.{a} < y.{b} order by 1, 2",
	"select id from {t} where {a} in (select {b} from {u}) order by 1",
}

func TestSampleOfCapturedTypes(t *testing.T) {
	t.Parallel()
	for engine, names := range map[string]string{"postgres": "bpchar date float8 int4 jsonb text size", "mariadb": "varchar date int"} {
		t.Run(engine, func(t *testing.T) {
			checkMatrix(t, engine, 2, func(name string) bool { return slices.Contains(strings.Fields(names), name) })
		})
	}
}

// TestAllCapturedTypes checks that every operation on every type has the database's result, or warns.
func TestAllCapturedTypes(t *testing.T) {
	testkit.Long(t, "runs all operations on all types")
	for _, engine := range []string{"postgres", "mysql", "mariadb"} {
		t.Run(engine, func(t *testing.T) { checkMatrix(t, engine, matrixRows, func(string) bool { return true }) })
	}
}

const (
	matrixRows    = 7 // at least the last has NULL
	typesPerTable = 12
)

// matrix runs the operations, and counts their outcomes.
type matrix struct {
	*capture
	types         []columnType
	equal, warned int
}

// checkMatrix uses at most the given number of each type's values as constants.
func checkMatrix(t *testing.T, engine string, constants int, include func(name string) bool) {
	m := &matrix{capture: startCapture(t, engine)}
	if engine == "postgres" {
		m.types = m.postgresTypes(include)
	} else {
		m.types = m.mysqlTypes(include)
	}
	m.follow(m.createTables()...)
	m.checkTypes(constants)
}

func (m *matrix) checkTypes(constants int) {
	for i, typ := range m.types {
		before := m.equal
		for _, group := range slices.Sorted(maps.Keys(matrixOperations)) {
			for _, operation := range matrixOperations[group] {
				m.checkOperation(i, group, operation, typ.values[:min(constants, len(typ.values))])
			}
		}
		if m.equal == before {
			m.t.Errorf("%s: no result was compared", typ.declaration)
		}
		m.checkPairs(i)
	}
	m.t.Logf("%d types: %d equal results, %d warnings", len(m.types), m.equal, m.warned)
}

func (m *matrix) createTables() (tables []string) {
	for types := range slices.Chunk(m.types, typesPerTable) {
		table := fmt.Sprint("t", len(tables))
		tables = append(tables, table)
		columns := "id int primary key"
		for i, typ := range types {
			columns += fmt.Sprintf(", a%[1]d %[2]s, b%[1]d %[2]s", i, typ.declaration)
		}
		m.exec("create table " + table + " (" + columns + ")")
		for row := range matrixRows {
			values := []string{fmt.Sprint(row + 1)}
			for _, typ := range types {
				a := "null"
				if row < len(typ.values) {
					a = typ.values[row]
				}
				values = append(values, a, typ.values[(row+1)%len(typ.values)])
			}
			m.exec("insert into " + table + " values (" + strings.Join(values, ", ") + ")")
		}
	}
	return tables
}

// expand returns the statement for an operation on the types with two indexes.
func expand(operation string, a, b int) string {
	if !strings.HasPrefix(operation, "select ") && !strings.HasPrefix(operation, "with ") {
		operation = "select " + operation + " from {t} order by id"
	}
	return strings.NewReplacer(
		"{t}", fmt.Sprint("t", a/typesPerTable), "{a}", fmt.Sprint("a", a%typesPerTable),
		"{u}", fmt.Sprint("t", b/typesPerTable), "{b}", fmt.Sprint("b", b%typesPerTable),
	).Replace(operation)
}

func (m *matrix) checkOperation(index int, group, operation string, constants []string) {
	typ := m.types[index]
	spellings := strings.Split(operation, " => ")
	ours, theirs := expand(spellings[0], index, index), expand(spellings[len(spellings)-1], index, index)
	hasConstant := strings.Contains(operation, "{v}")
	if !hasConstant {
		constants = constants[:1]
	}
	for i, v := range constants {
		want, err := m.answer(strings.ReplaceAll(theirs, "{v}", v))
		if err != nil || (hasConstant && strings.HasPrefix(v, "st_")) { // one of the two lacks the operation
			continue
		}
		silent := group == "select" || (i == 0 && strings.Contains(typ.silent, group))
		m.check(typ.declaration, client.Query{SQL: strings.ReplaceAll(ours, "{v}", v)}, want, silent)
		if hasConstant && v[0] == '\'' {
			q := client.Query{SQL: strings.ReplaceAll(ours, "{v}", "?1"), Params: []any{v[1 : len(v)-1]}, Typed: true}
			m.check(typ.declaration, q, want, silent)
		}
	}
}

// checkPairs compares a type with the later ones. It skips those that warn of any comparison.
func (m *matrix) checkPairs(a int) {
	for b := a + 1; b < len(m.types); b++ {
		if m.types[a].silent == "" || m.types[b].silent == "" {
			continue
		}
		for _, operation := range matrixPairs {
			statement := expand(operation, a, b)
			if want, err := m.answer(statement); err == nil {
				m.check(m.types[a].declaration+" and "+m.types[b].declaration, client.Query{SQL: statement}, want, false)
			}
		}
	}
}

func (m *matrix) check(subject string, q client.Query, want string, silent bool) {
	result, err := m.Query(m.t.Context(), q)
	switch {
	case client.CodeOf(err) == client.CodeInvalid && strings.Contains(err.Error(), "malformed JSON") && !silent:
		m.warned++
	case err != nil:
		m.t.Errorf("%s: %s %q: %v", subject, q.SQL, q.Params, err)
	case differs(result) && !silent:
		m.warned++
	case normalize(result.Rows) != want || differs(result):
		m.t.Errorf("%s: %s %q: got %q %q, want %q", subject, q.SQL, q.Params, normalize(result.Rows), result.WarningCodes, want)
	default:
		m.equal++
	}
}
