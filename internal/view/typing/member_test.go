package typing

import (
	"slices"
	"strings"
	"testing"
)

// rewriteMixed rewrites a statement on the tables pg in PostgreSQL and my in MySQL, which have the JSON column j.
func rewriteMixed(t *testing.T, sql string) (rewritten string, warnings []string) {
	t.Helper()
	got, err := Rewrite(sql, Options{Table: func(name string) ([]TableColumn, error) {
		if name == "json_each" {
			return []TableColumn{{Name: "value"}, {Name: "type", Type: Text}}, nil
		}
		return []TableColumn{{Name: "j", Type: JSON, Captured: Captured{Type: document, InMySQL: name == "my"}}}, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	return got.SQL, slices.Concat(got.Differences, got.Checks)
}

func TestJoinToMySQLKeepsRulesOfPostgres(t *testing.T) {
	for _, use := range []string{
		"pg.j ->> 'a'",
		"pg.j ->> 'a' = true",
		"(pg.j ->> 'a') / 2",
		"case when pg.j ->> 'a' then 1 end",
		"json_set(coalesce(pg.j, '{}'), '$.b', 1) ->> 'a'",
		"(select 1 from json_each(pg.j -> 'a') where value)",
	} {
		alone, want := rewriteMixed(t, "select "+use+" from pg")
		joined, got := rewriteMixed(t, "select "+use+" from pg, my")
		if strings.Replace(joined, ", my", "", 1) != alone || !slices.Equal(got, want) {
			t.Errorf("got %s with %q, want the checks of %s with %q", joined, got, alone, want)
		}
	}
}

func TestMemberThatMayBeFromMySQL(t *testing.T) {
	for _, sql := range []string{
		"select my.j ->> 'a' from pg, my",
		"select coalesce(pg.j, my.j) ->> 'a' from pg, my",
		"select json_patch(pg.j, my.j) ->> 'a' from pg, my",
		"select j ->> 'a' from (select j from pg union all select j from my)",
		"with recursive r(j) as (select j from pg union all select my.j from my, r) select j ->> 'a' from r",
	} {
		if _, got := rewriteMixed(t, sql); !strings.Contains(strings.Join(got, " "), "not in MySQL") {
			t.Errorf("%s: got %q, want a check for JSON nulls", sql, got)
		}
	}
}
