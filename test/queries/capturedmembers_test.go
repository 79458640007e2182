//go:build unix

package queries

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	memberKinds = []string{`true`, `false`, `1`, `0`, `1.50`, `"1"`, `"x"`, `{"b": 1}`, `null`, `"true"`}

	// memberExtractions has the ways to read the member a, as an expression and a FROM clause.
	memberExtractions = [][2]string{
		{"doc ->> 'a'", "docs"},
		{"doc -> 'a' ->> '$'", "docs"},
		{"json_extract(doc, '$.a')", "docs"},
		{"jsonb_extract(doc, '$.a')", "docs"},
		{"json_extract(doc, path_of_a)", "docs"},
		{"json_object('b', doc -> 'a') ->> 'b'", "docs"},
		{"jsonb_array(n, json(doc)) ->> '$[1].a'", "docs"},
		{"json_set('{}', '$.b', doc -> 'a') ->> 'b'", "docs"},
		{"json_patch('{}', doc) ->> 'a'", "docs"},
		{"json_pretty(doc) ->> 'a'", "docs"},
		{"value", "docs, json_each(json_array(doc -> 'a'))"},
		{"value", "docs, json_each(doc)"},
		{"value", "json_each(doc), docs"},
		{"j.value", "docs, jsonb_each(doc) j"},
		{"value", "docs join json_tree(doc) on fullkey = '$.a'"},
		{"value", "docs, json_each((select d.doc from docs d where d.n = docs.n))"},
		{"value", "(select * from docs, json_each(doc))"},
		{"m", "(select *, doc ->> 'a' as m from docs where n = {n} limit 1)"},
	}

	// memberUses has conditions on a member, their meaning for its text in PostgreSQL, and the values that must not warn.
	memberUses = []struct{ ours, theirs, silent string }{
		{"{m} = 1", "{m} = '1'", "1 0 1.50 null"},
		{"0 <> {m}", "{m} <> '0'", "1 0"},
		{"{m} = true", "{m} = 'true'", "true false null"},
		{"iif({m}, 1, 0)", "coalesce({m}, '') in ('true', '1')", "true false null"},
		{"not {m}", "{m} not in ('true', '1')", "true false null"},
		{"json_array({m}) ->> 0 = 1", "{m} = '1'", ""},
		{"json_type(json_array({m}), '$[0]') = 'text'", "{m} is not null", ""},
		{"{m} is true", "coalesce({m}, '') = 'true' or doc -> 'a' = '\"1\"'", "true false"},
		{"{m} in ('x', 1)", "{m} in ('x', '1')", "1 0"},
		{"{m} between 1 and 1", "{m} = '1'", "1 0"},
		{"({m}, 2) = (1, 2)", "{m} = '1'", "1 0"},
		{"case {m} when 1 then true else false end", "coalesce({m}, '') = '1'", "1 0"},
		{"nullif({m}, one) is null", "nullif({m}, '1') is null", "1 0"},
		{"coalesce({m}, 0) = false", "{m} is null", "null"},
		{"{m} = one", "{m} = '1'", `1 0 "1"`},
		{"{m} = amount", "{m} = '1'", "1 0 1.50"},
		{"{m} = yes", "{m} = 'true' or doc -> 'a' = '\"1\"'", "true false"},
		{"{m} = digit", "{m} = digit", `1 0 "1" "x"`},
		{"{m} = spelling", "{m} = spelling", `1 0 "1" "x"`},
		{"{m} < word", `{m} < word collate "C"`, `1 0 "x"`},
		{"{m} in (select max(one) from docs)", "{m} = '1'", "1 0"},
		{"{m} in (select value from json_each('[1]'))", "{m} = '1'", "1 0 false"},
		{"{m} in (select value from json_each('[true]'))", "{m} = 'true'", "true false 0"},
		{"exists (select {m} intersect select 1)", "doc -> 'a' = '1'", "1 0"},
		{"{m} + 1 = 2", "{m} = '1'", `1 0 "1"`},
		{"abs({m}) = 1", "{m} = '1'", `1 0 "1"`},
		{"cast({m} as real) = 1", "{m} = '1'", `1 0 "1"`},
		{"{m} like '%: 1%'", "{m} like '%: 1%'", `"1" "x"`},
	}
)

// TestCapturedMembers checks that every use of every kind of JSON member is right or warns, however it is extracted.
func TestCapturedMembers(t *testing.T) {
	t.Parallel()
	m := &matrix{capture: startCapture(t, "postgres")}
	m.exec(`create table docs (n int primary key, doc jsonb, spelling text, path_of_a text default '$.a',
		one int default 1, amount numeric default 1, yes bool default true, digit text default '1', word text default 'm')`)
	for n, member := range memberKinds {
		m.exec(fmt.Sprintf(`insert into docs values (%d, '{"a": %s}')`, n, member))
	}
	m.exec("update docs set spelling = doc ->> 'a'")
	m.follow("docs")
	for n, member := range memberKinds {
		statement := func(condition string, extraction [2]string) string {
			template := "select " + condition + " from " + extraction[1] + " where n = {n}"
			return strings.NewReplacer("{m}", "("+extraction[0]+")", "{n}", fmt.Sprint(n)).Replace(template)
		}
		for i, use := range memberUses {
			want := must(m.answer(statement(use.theirs, memberExtractions[0])))(t)
			silent := slices.Contains(strings.Fields(use.silent), member)
			for j, extraction := range memberExtractions {
				if testkit.IsLong() || (i+j)%4 == 0 {
					m.check(member, client.Query{SQL: statement(use.ours, extraction)}, want, silent)
				}
			}
		}
	}
	m.checkMemberAlternatives()
	m.checkMixedMembers()
	m.checkBuiltDocuments()
}

// TestCapturedMembersInMySQL checks the uses that differ from PostgreSQL's. MariaDB stores JSON as text.
func TestCapturedMembersInMySQL(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"mariadb", "mysql"} {
		t.Run(engine, func(t *testing.T) {
			if engine == "mysql" {
				testkit.Long(t, "starts MySQL")
			}
			m := &matrix{capture: startCapture(t, engine)}
			m.exec("create table docs (n int primary key, doc json)")
			for n, member := range memberKinds {
				m.exec(fmt.Sprintf(`insert into docs values (%d, '{"a": %s}')`, n, member))
			}
			m.follow("docs")
			m.checkMySQLMembers()
		})
	}
}

func (m *matrix) checkMySQLMembers() {
	const theirs = "json_unquote(json_extract(doc, '$.a'))"
	for use, silent := range map[string]string{
		"%s is null": `true 1 "x"`, "count(%s)": `true 1 "x"`, "%s <> 'x'": `"x"`, "%s + 1": "1 0", "%s = 1": "1 0",
		"not %s": "1 0 1.50", "%s is true": "1 0", "case when %s then 1 end": "1 0", "%s = true": "", "%s = false": "",
		"json_extract(doc, '$.absent') is null and %s is not null": "1",
	} {
		for n, member := range memberKinds {
			statement := "select " + use + " from docs where n = %d"
			want := must(m.answer(fmt.Sprintf(statement, theirs, n)))(m.t)
			for _, ours := range []string{"doc ->> '$.a'", "json_extract(doc, '$.a')", "json_array(doc -> 'a') ->> 0"} {
				q := client.Query{SQL: fmt.Sprintf(statement, ours, n)}
				m.check(member, q, want, slices.Contains(strings.Fields(silent), member))
			}
		}
	}
	const nested = "select json_extract(json_array(doc), '$[0].a') from docs where n = 2"
	m.check("a nested document", client.Query{SQL: nested}, must(m.answer(nested))(m.t), false)
	for alternative, meaning := range map[string]string{
		"count(iif(json_type(doc, '$.a') = 'null', 'null', doc ->> '$.a'))": "count(%s)",
		"count(iif(json_type(doc, '$.a') = 'null', null, doc ->> '$.a'))":   "count(nullif(%s, 'null'))",
	} {
		m.agree(client.Query{SQL: "select " + alternative + " from docs"}, fmt.Sprintf("select "+meaning+" from docs", theirs))
	}
}

func (c *capture) checkBuiltDocuments() {
	for expression, want := range map[string]bool{
		"json_array(doc)":                                        true,
		"json_array(yes) ->> 0":                                  true,
		"json_array(json_array(yes)) -> 0 ->> 0 = 1":             true,
		"json(json_array(yes) ->> 0) ->> '$' = 1":                true,
		"json_set(doc, '$.b', true) ->> 'b' = 1":                 true,
		"(select sum(value) from json_each(json_array(n, yes)))": true,
		"(select json_array(d) from (select json(doc) as d))":    true,
		"json_array((select json(doc) from docs order by word))": true,
		"(select json(doc ->> 'a') from docs where n = 0)":       true,
		"json_array(json(doc), doc ->> 'a', n, word) ->> 2 = 6":  false,
		"json_array((select json_group_array(word) from docs))":  false,
		"(select json_group_array(value) from json_each(doc))":   false,
		"json_array(amount)":                                     true,
		"json(json_array(json(amount)))":                         false,
		"json_array(cast(amount as text))":                       false,
		"json_array(cast(yes as text)) ->> 0 = '1'":              false,
	} {
		if result := c.query("select " + expression + " from docs where n = 6"); differs(result) != want {
			c.t.Errorf("%s: got the warnings %q, want one: %t", expression, result.Warnings, want)
		}
	}
	// A check does not turn an object into a string.
	for _, function := range []string{"json_array", "json_group_array"} {
		for _, member := range []string{"value", "coalesce(value, 0)", "json_extract(doc, '$.a')", "doc -> fullkey"} {
			statement := fmt.Sprintf("select json_type(%s(%s), '$[0]') from docs, json_each(doc) where n = 7", function, member)
			if got := format(c.query(statement).Rows); got != "object" {
				c.t.Errorf("%s: got %s, want object", statement, got)
			}
		}
	}
}

func (c *capture) checkMemberAlternatives() {
	for condition, want := range map[string]string{
		"cast(doc -> 'a' as text) = 'true'":                                          "1",
		"iif(json_type(doc, '$.a') in ('integer', 'real'), doc ->> 'a', null) = 1":   "1",
		"n < 4 and cast(doc ->> 'a' as boolean)":                                     "2",
		"n < 2 and doc ->> 'a' and iif(doc ->> 'a', 1, 0) and not not doc ->> 'a'":   "1",
		"exists (select 1 from json_each(doc) where type = 'integer' and value = 1)": "1",
		`cast(doc ->> 'a' as text) = '{"b":1}'`:                                      "1",
	} {
		c.agree(client.Query{SQL: "select count(*) from docs where " + condition}, "select "+want)
	}
	// A check changes neither values nor errors.
	for _, extraction := range memberExtractions {
		from := " from " + strings.ReplaceAll(extraction[1], "{n}", "7") + " where n = 7"
		for _, template := range []string{"select json_array(coalesce(%s, OTHER))", "select json_array(iif(n, %s, OTHER))"} {
			statement := fmt.Sprintf(template, extraction[0]) + from
			unchecked := c.query(strings.Replace(statement, "OTHER", "null", 1))
			checked := c.query(strings.Replace(statement, "OTHER", "0", 1))
			if got, want := format(checked.Rows), format(unchecked.Rows); got != want {
				c.t.Errorf("%s: got %s with a check, want %s", statement, got, want)
			}
		}
	}
	q := client.Query{SQL: "select json_extract(doc, ?) = ? from docs where n = ?", Params: []any{"$.a", 1, 2}}
	c.agree(q, "select 1")
	q.Params[0] = "a"
	if _, err := c.Query(c.t.Context(), q); client.CodeOf(err) != client.CodeInvalid {
		c.t.Errorf("got %v, want an error about the path", err)
	}
}

// checkMixedMembers checks that true and 1 are not silently grouped or joined.
func (c *capture) checkMixedMembers() {
	for _, extraction := range memberExtractions {
		from := strings.ReplaceAll(extraction[1], "n = {n} limit 1", "true")
		count := "select count(distinct " + extraction[0] + ") from " + from
		c.agree(client.Query{SQL: count + " where n in (0, 3)"}, "select 2")
		if !differs(c.query(count + " where n in (0, 2)")) {
			c.t.Errorf("%s: got no warning, want source_type", count)
		}
	}
	for _, statement := range []string{
		"select 1 from docs a, docs b, json_each(a.doc) x join json_each(b.doc) y using (value)",
		"select json_array(value) from (select value from docs, json_each(doc) where n = 0) where value = 1",
	} {
		if !differs(c.query(statement)) {
			c.t.Errorf("%s: got no warning, want source_type", statement)
		}
	}
}
