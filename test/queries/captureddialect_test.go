//go:build unix

package queries

import (
	"strings"

	"github.com/gesta-db/gesta/client"
)

const (
	wordsTable = "create table words (id int primary key, n int, f float8, s varchar(20))"
	wordsRows  = "insert into words values (1, 90, null, 'a_b'), (2, 7, 3, 'José'), (3, 1, 2.5, 'ÉA'), (4, 2, 1, null)"
	offsetTime = "'2026-03-01T0' || id || ':00:00+02:00'"
)

// dialectDifferences has statements on the table words that SQLite reads differently than an engine, or than all engines.
var dialectDifferences = []struct{ engine, statement, advice, alternative string }{
	{"", `s like 'a\_b'`, `escape '\'`, `s like 'a\_b' escape '\'`},
	{"", "(id = 1) = s like 'a%'", "", "(id = 1) = (cast(s as text) like 'a%')"},
	{"", "cast(n as dec(9, 2)) / 4", "text or decimal", "cast(n as decimal(9, 2)) / 4"},
	{"", "n / nullif(id, 0.0) = 3.5", "as decimal", "cast(n as decimal) / nullif(id, 0.0) = 3.5"},
	{"", "lag(id, -2) over (order by id)", "lead(", "lead(id, 2) over (order by id)"},
	{
		"", "id from words union select 2 intersect select 2 order by 1", "subquery",
		"id from words union select * from (select 2 intersect select 2) order by 1",
	},
	{
		"", "count(*) from words a, words b right join words c on b.id = c.n", "parentheses",
		"count(*) from words a, (words b right join words c on b.id = c.n)",
	},
	{
		"", "sum(a.n * c.n) from words a, words b join words c using (id)", "parentheses",
		"sum(a.n * c.n) from words a, (words b join words c using (id))",
	},
	{"", "date '2026-03-01' from (select id as date from words) w", "single string", "'2026-03-01' from words"},
	{"postgres", "replace(s, '', null)", "iif(", "iif(null is null, null, replace(s, '', null))"},
	{"postgres", "replace('a', '', s)", "iif(", "iif(s is null, null, replace('a', '', s))"},
	{
		"", "id % 2 as revision, count(*) from words group by revision order by 1", "another alias",
		"id % 2 as r, count(*) from words group by r order by 1",
	},
	{
		"", "(select count(*) from words where n > revision) from (select max(id) as revision from words) w", "qualify",
		"(select count(*) from words where n > w.revision) from (select max(id) as revision from words) w",
	},
	{"", "max(w.revision) from (select *, n as revision from words) w", "another alias", "max(n) from words"},
	{"", "n from (select *, n as revision from words order by revision limit 1) w", "another alias", "min(n) from words"},
	{"mariadb", "sum(n) as revision from words having revision > 95", "another alias", "sum(n) as r from words having r > 95"},
	{"", "'$' || round(cast(n as decimal(9, 2)), 2)", "printf", "'$' || printf('%.2f', round(cast(n as decimal(9, 2)), 2))"},
	{"", "concat('$', round(n / 4.0, 2))", "printf", "concat('$', printf('%.2f', n / 4.0))"},
	{"", "'$' || round(avg(n)) from words", "printf", "'$' || printf('%.0f', avg(n)) from words"},
	{"postgres", "cast(" + offsetTime + " as date)", "substr(", "cast(substr(" + offsetTime + ", 1, 19) as date)"},
	{"postgres", "date(" + offsetTime + ")", "substr(", "date(substr(" + offsetTime + ", 1, 19))"},
	{"postgres", "cast(" + offsetTime + " as timestamp)", "substr(", "cast(substr(" + offsetTime + ", 1, 19) as timestamp)"},
	{"postgres", "'#' || id + 1", "parentheses", "'#' || (id + 1)"},
	{"postgres", "n * 100 || '%'", "parentheses", "(n * 100) || '%'"},
	{"postgres", "true is distinct from id = 1", "parentheses", "true is distinct from (id = 1)"},
	{"postgres", "floor(random() * 0.5)", "pow(2, 64)", "floor((random() / pow(2, 64) + 0.5) * 0.5)"},
	{"postgres", "cast(s as char)", "substr(", "substr(s, 1, 1)"},
	{"postgres", "format('%L', s)", "%Q", "printf('%Q', s)"},
	{"postgres", "substring(s, 'b')", "instr(", "substr(s, nullif(instr(s, 'b'), 0), 1)"},
	{"mariadb", "s like 'jose%'", "collate nocase", "s collate nocase like 'josé%'"},
	{"mariadb", "s not like 'é%'", "collate nocase", "s collate nocase not like 'É%'"},
	{"mariadb", "concat(s, '!')", "x || y", "s || '!'"},
	{"mariadb", `s || '\n'`, "parameter", "s || char(10)"},
	{"mariadb", "id | 2 & 1", "parentheses", "id | (2 & 1)"},
	{"mariadb", "sin(n) % 1", "mod(x, y)", "mod(sin(n), 1)"},
	{"mariadb", "coalesce(f, n) % 2", "mod(x, y)", "mod(coalesce(f, n), 2)"},
	{"mariadb", "(id = 1) / 2", "as decimal", "cast(id = 1 as decimal) / 2"},
	{"mariadb", "(id & 1) / 2", "as decimal", "cast(id & 1 as decimal) / 2"},
	{"mariadb", "if(id = 1, 3, 5) / 2", "as decimal", "cast(if(id = 1, 3, 5) as decimal) / 2"},
	{"mariadb", "log(n)", "ln(x)", "ln(n)"},
	{"mariadb", "hex(n)", "%X", "printf('%X', n)"},
	{"mariadb", "format(n * 100, 2)", "%,.2f", "printf('%,.2f', n * 100)"},
	{"mariadb", "sum(n) as n from words having n > 95", "repeat", "sum(n) as n from words having sum(n) > 95"},
}

// ordinaryStatements resemble dialectDifferences, but have the same result in all engines.
var ordinaryStatements = []string{
	"n as revision from words order by revision", "round(n / 4.0, 1) || '%'", "'$' || (cast(n as decimal(9, 2)) + 0.25)",
	"cast('2026-03-01T1' || id || ':00:00+02:00' as date)",
	"s like 'Jos%'", "s like '%é'", "s like 'a!_b' escape '!'", "s || '-' || id like 'a%' || '1'",
	"concat(coalesce(s, ''), id)", "id & 1 | 2", "id & 1 = 1", "not id = 1", "substring(s, 2)", "log(2, n)",
	"coalesce(sin(nullif(id, 1)), 1) / 2", "coalesce(id, pi()) / 2", "replace('a', concat(id), concat(n))",
	"coalesce(f, 1) / 2", "coalesce(sum(f), 0) / count(*) from words",
	"count(*) over (order by x * 0.1 range 0.1 preceding) from (select 7 x union select 8) s " +
		"where exists (select 1 from words) order by x",
	"id from words intersect select 2 union select 3 order by 1",
	"count(*) from words a, words b left join words c on b.id = c.n",
	"count(*) from words a right join words b using (id), words c",
	"sum(n) as n from words having sum(n) > 95", "n + 1 as n from words group by n having n > 50",
}

// onWords completes an expression. It returns a statement with FROM unchanged.
func onWords(text string) string {
	if strings.Contains(text, " from words") {
		return text
	}
	return text + " from words order by id"
}

// checkParsedText checks that a cast warns exactly if the database rejects the text.
func (c *capture) checkParsedText() {
	targets := []string{"integer"}
	if c.engine == "postgres" {
		targets = []string{"bigint", "float8", "numeric", "boolean"}
	}
	for _, target := range targets {
		for _, text := range []string{"foo", "1,200", "", "1", " -12 ", "+007", "1.5", ".5", "1e3", "Yes"} {
			statement := "select cast(coalesce(s, '" + text + "') as " + target + ") from words where id = 4"
			if _, err := c.answer(statement); err == nil {
				c.agree(client.Query{SQL: statement}, statement)
			} else if result := c.query(statement); !differs(result) {
				c.t.Errorf("%s: got %v without a warning, want one for %v", statement, result.Rows, err)
			}
		}
	}
}

// checkIntendedUses runs statements that are written for Gesta. Each returns 4 without a warning.
func (c *capture) checkIntendedUses() {
	for _, statement := range []string{
		"select id as key from words where key = '4'",
		"select max(key) as key from words having max(key) > '1'",
		"select id as key from words group by words.key order by key desc limit 1",
		"select count(*) from (select key from words) where key in (select key from words)",
		"select max(cast(cast(id || 'kg' as text) as integer)) from words",
	} {
		c.agree(client.Query{SQL: statement}, "select 4")
	}
}

func (c *capture) checkDialect() {
	c.checkParsedText()
	c.checkIntendedUses()
	for _, test := range dialectDifferences {
		if test.engine == "" || test.engine == c.engine {
			c.checkAdvice(onWords(test.statement), test.advice, onWords(test.alternative))
		}
	}
	for _, text := range ordinaryStatements {
		statement := "select " + onWords(text)
		c.agree(client.Query{SQL: statement}, statement)
	}
	for _, pattern := range []string{"a%", `a\_b`, "Jos%"} { // the statement is cached
		result := c.query("select id from words where coalesce(s, ?) like ? and id > ?", "", pattern, 0)
		wantsWarning := strings.Contains(pattern, `\`)
		if differs(result) != wantsWarning || (len(result.Rows) == 0) != wantsWarning {
			c.t.Errorf("%s: got %v and %q, want a warning instead of a row: %t", pattern, result.Rows, result.Warnings, wantsWarning)
		}
	}
	if result := c.query("select id from words where id = 1 || id = 2"); !differs(result) {
		c.t.Errorf("|| between conditions: got %v without a warning, want source_type", result.Rows)
	}
	if c.engine == "mariadb" { // the float precedes the table
		const statement = "with p(x) as (select 90 * 1.1e0) select n * 1.1e0 = x from p, words order by id"
		c.agree(client.Query{SQL: statement}, statement)
	}
	// Without a captured table, SQLite's rules apply and nothing warns.
	const uncaptured = `select 90 * 1.1 = 99, '1' || 1 + 1, 'a_' like 'a\_', coalesce(1, 0.5) / 2`
	c.agree(client.Query{SQL: uncaptured}, "select 0, 12, 0, 0")
}

// checkUntypedArithmetic checks that the same arithmetic has equal results for a captured column and an untyped one.
func (c *capture) checkUntypedArithmetic() {
	c.put("tallies", "a", `{"u": 90, "label": "none"}`)
	c.apply("{kind: view, name: tallies, topic: tallies, columns: {u: data.u, label: data.label}}")
	for _, condition := range []string{
		"n * 1.1 = u * 1.1", "1.1 * u = 1.1 * n", "(n + 10) * 1.1 = (u + 10) * 1.1", "n / 0.7 * 0.7 = u / 0.7 * 0.7",
		"sum(n * 1.1) = sum(u * 1.1)", "sum(u) * 1.1 = sum(n) * 1.1", "avg(n) * 1.1 = avg(u) * 1.1",
		"n * 1.1 in (select u * 1.1 from tallies)", "n * 1.1 = json_array(u) ->> 0 * 1.1",
		"n * 1.1 = sum((label + 90) * 1.1 * 1)", "coalesce(f, n) * 1.1 = u * 1.1",
		"(select u * ? * 1.1 as x where x * ? = n * 1.1) = 99",
	} {
		params := []any{1, 1}[:strings.Count(condition, "?")]
		result := c.query("select "+condition+" from tallies, words where id = 1", params...)
		if format(result.Rows) != "1" || len(result.Warnings) > 0 {
			c.t.Errorf("%s: got %v and %q, want true without a warning", condition, result.Rows, result.Warnings)
		}
	}
}
