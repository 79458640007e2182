package apply

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestRuleMistakesHaveLines(t *testing.T) {
	const valid = `kind: view
name: orders
topic: order
columns:
  paid: {type: decimal, initial: 0}
  lines: {type: json}
rules:
  - types: [Placed]
    create: true
  - types: [Paid]
    where: row.lines.exists(row, row.open)
    set:
      paid: row.paid + data.amount
`
	check := func(text string) error {
		all, err := resource.Read(resource.File{Text: []byte(text)})
		if err != nil {
			return err
		}
		return New(Options{}).checkers.checkExpressions(t.Context(), all)
	}
	if err := check(valid); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ from, to, line, field string }{
		{"topic: order", "topic: order\ntypes: [Paid]", "4", "types"},
		{"topic: order", "topic: order\ncaptured: true", "8", "rules"},
		{"initial: 0", "initial: none", "5", "columns.paid.initial"},
		{"type: decimal", "type: text", "5", "columns.paid.initial"},
		{"type: decimal", "type: boolean", "5", "columns.paid.initial"},
		{"type: decimal", "type: timestamp", "5", "columns.paid.initial"},
		{"decimal, initial: 0", "integer, initial: 0.5", "5", "columns.paid.initial"},
		{"type: decimal, ", "", "5", "columns.paid.type"},
		{"{type: json}", "data.lines", "6", "columns.lines"},
		{"create: true", "create: false", "7", "rules"},
		{"create: true", "create: true\n    delete: true", "9", "rules[0].create"},
		{"[Placed]", "[Placed, Paid]", "10", "rules[1]"},
		{"row.lines.exists(row, row.open)", "size(row.lines)", "11", "rules[1].where"},
		{"row.lines.exists(row, row.open)", "has(row.paid)", "11", "rules[1].where"},
		{"paid: row", "payed: row", "13", "rules[1].set.payed"},
		{"row.paid +", "row.payed +", "13", "rules[1].set.paid"},
		{"row.paid +", "row.paid.net +", "13", "rules[1].set.paid"},
		{"row.paid +", "row.paid + +", "13", "rules[1].set.paid"},
		{"row.paid + data.amount", "recorded", "13", "rules[1].set.paid"},
	} {
		err := check(strings.Replace(valid, c.from, c.to, 1))
		if err == nil {
			t.Errorf("%s was accepted", c.to)
			continue
		}
		if got := errs.As(err).Details; got["line"] != c.line || got["field"] != c.field {
			t.Errorf("%s: got %v, want line %s and field %s", c.to, err, c.line, c.field)
		}
	}
	for _, column := range []string{"{type: text}", "{value: data.a, initial: 0}", "row.a"} {
		if check("{kind: view, name: v, topic: t, columns: {a: "+column+"}}") == nil {
			t.Errorf("%s was accepted without rules", column)
		}
	}
}

func TestStaleRowNotes(t *testing.T) {
	var c compiler
	for fields, want := range map[string]string{
		`types: [Opened], delete: 'type == "Returned"'`:                              "match types,",
		`types: [Opened], delete: 'type != "Opened"'`:                                "match types,",
		`types: [Opened, Lost], delete: 'type in ["Lost", "Returned"]'`:              "match types,",
		`types: [Opened, Lost], delete: 'type == "Lost" || type == "X" && data.all'`: "match types,",
		`types: [Opened, Returned], delete: 'type == "Returned"'`:                    "",
		`types: [Set], delete: 'data.status == "gone"'`:                              "",
		`types: [Set], delete: has(data.gone)`:                                       "",
		`where: 'data.branch == "north"', delete: 'type == "Returned"'`:              "match where,",
		`where: 'data.branch == "north"', delete: data.gone`:                         "match where,",
		`where: 'data.n > 1 || type == "Returned"', delete: 'type == "Returned"'`:    "",
		`where: 'key.startsWith("a")', delete: 'type == "Returned"'`:                 "",
		`where: data.n > 1`: "",
		`columns: {a: data.a, total: data.a * data.b, city: data.address.city}`:        "(city, total)",
		`columns: {a: data.a * data.a, b: "sum(data.items.map(i, i.n * i.price))"}`:    "",
		`columns: {a: "has(data.a.b) ? data.a.b : null", name: data.after.name}`:       "",
		`columns: {a: "has(data.by) ? data.by : data.author"}`:                         "",
		`columns: {a: "!has(data.by) ? data.author : data.by"}`:                        "",
		`columns: {a: "double(has(data.a) ? data.a : has(data.b) ? data.b : data.c)"}`: "",
		`columns: {a: "(has(data.a) ? data.a : data.b) * data.c"}`:                     "(a)",
		`columns: {a: "(has(data.a) ? data.a : 1) * data.c"}`:                          "(a)",
		`columns: {a: "has(data.a) ? data.a + data.b : data.b"}`:                       "(a)",
		`per_event: true, columns: {total: data.a * data.b}`:                           "",
	} {
		all, err := resource.Read(resource.File{Text: []byte("{kind: view, name: v, topic: t, " + fields + "}")})
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(c.staleRowNotes(all[0].Body.(*resource.View)), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", fields, got, want)
		}
	}
}
