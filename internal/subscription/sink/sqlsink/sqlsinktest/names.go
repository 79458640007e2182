package sqlsinktest

import (
	"fmt"
	"testing"
)

// testUnusualNames checks that names are never interpreted as SQL, placeholders or format verbs, in any statement that
// creates, writes or rebuilds a table.
func testUnusualNames(t *testing.T, db *Database) {
	name := func(prefix string) string { return quoted(prefix + "? %s $1 {name} '\"`\\; --") }
	for i, rest := range []string{
		`"version": ` + name("v"),
		`"split": "[1, 2]"`,
		`"split": "[1, 2]"`,
	} {
		item := []string{"1", "item", "item"}[i]
		table := []string{name("t0"), name("t1"), quoted(`"t.1"`)}[i]
		mapping := fmt.Sprintf(`{"table": %s, "upsert": {%s: "key", %s: %q}, "delete": "type == \"Gone\"",
			"columns": {%s: "data.n", %s: "revision", "sent 0": "key"}, %s}`,
			table, name("a"), name("b"), item, name("n"), name("v"), rest)
		if err := db.Sink(mapping).Reach(t.Context()); err != nil {
			t.Fatal(err)
		}
		sub := fmt.Sprint("s", i)
		events := []Event{{"", "a", `{}`}, {"", "b", `{"n": 1}`}, {"", "a", `{"n": 1.5}`}, {"Gone", "b", `{}`},
			{"gesta.deleted", "c", ""}}
		w := db.Worker(mapping, sub)
		for _, e := range events {
			w.Advance(e)
		}
		r := db.Rebuild(mapping, sub, sub+"_rebuild")
		r.Advance(events...)
		r.Switch()
	}
}
