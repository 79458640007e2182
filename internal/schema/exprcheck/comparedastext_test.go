package exprcheck

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestUniqueValuesWithSeveralForms(t *testing.T) {
	for _, typ := range []string{"decimal", "date-time", "zoned-date-time", "decimal|null", "date-time|null"} {
		c := deployment{candidate: "state 1: {a: " + typ + ", list: [" + typ + "], id: int64, n: number}"}.catalog(t)
		expect(t, c, ComparedAsText+"?", `unique value: state.a`, `unique value: '[key, state.a]'`, `unique value: state.list`)
		expect(t, c, "", `unique value: string(state.a)`, `unique value: '[state.id, state.n]'`)
		for _, f := range c.Check(parse(t, `unique value: state.a`)) {
			remedy, _, _ := strings.Cut(strings.TrimPrefix(f.Remedy, "write "), ",")
			expect(t, c, "", "unique value: '"+remedy+"'")
			if strings.Contains(remedy, "null") != strings.Contains(typ, "null") {
				t.Errorf("%s: the remedy %q must test for null exactly if the field is nullable", typ, remedy)
			}
		}
	}
}

func TestSinkKeepsTextColumnOfRetypedField(t *testing.T) {
	build := func(typ string) *Catalog {
		return deployment{candidate: "state 1: {a: " + typ + "}, Saved: {}"}.catalog(t)
	}
	for _, to := range []string{"sqlite: {file: a.db", "postgres: {url: 'postgres://db/a'", "mysql: {url: 'mysql://db/a'"} {
		sink := func(column string) *resource.Declaration {
			return parse(t, "sub with_state: true, to: {"+to+", table: a, upsert: {id: key}, columns: ["+column+"]}}")
		}
		stored, _ := build("string").DeriveColumns(sink("a"), nil)
		check := func(typ, column, want string) {
			c := build(typ)
			d, problems := c.DeriveColumns(sink(column), []*resource.Declaration{stored})
			if got := summarize(c.Check(d)); got != want || len(problems) > 0 {
				t.Errorf("%s, %s of type %s: got %q and %v, want %q", to, column, typ, got, problems, want)
			}
		}
		for _, typ := range []string{"integer", "integer|null", "number", "int64", "decimal", "date-time", "boolean"} {
			check(typ, "a", ComparedAsText+"?")
			check(typ, "a: string(state.a)", "")
		}
		for _, typ := range []string{"string", "uuid", "on/off", "[string]", "any"} {
			check(typ, "a", "")
		}
		check("integer", "a: {type: integer}", "")
	}
}
