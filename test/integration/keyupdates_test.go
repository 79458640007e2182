//go:build unix

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A receipt names the other stream of a key update, but not that of an unrelated deletion in the same transaction.
func TestReceiptNamesUpdatedKey(t *testing.T) {
	t.Parallel()
	d := startDatabase(t, "postgres")
	db := d.open(t)
	n := testcluster.StartNode(t, databaseSources())
	runUntil := func(key, statements string) {
		t.Helper()
		if _, err := db.Exec(statements); err != nil {
			t.Fatal(err)
		}
		applyAll(t, n, fmt.Sprintf(`{kind: source, name: shop, topic: shop, postgres: {url: %q, tables: ["*"]}}`, d.url))
		testkit.Eventually(t, key+" is captured", func() bool {
			head, err := n.Client().Head(t.Context(), "shop", key)
			return err == nil && head.Revision > 0
		})
	}
	runUntil("items/3", "create table items (id int primary key); insert into items values (1), (3)")
	runUntil("items/4", "update items set id = 2 where id = 1; delete from items where id = 3; insert into items values (4)")
	for key, want := range map[string]string{"1": "shop/items/2", "2": "shop/items/1", "3": "", "4": ""} {
		all, err := n.Client().Erase(t.Context(), "shop", []string{"items/" + key}, client.EraseOptions{DryRun: true})
		if err != nil {
			t.Fatal(err)
		}
		got := all[0].Holders
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0].Reason, want)) {
			t.Errorf("the receipt of %s has the holders %v, want only %q", key, got, want)
		}
	}
}

// A table is renamed, and its keys change without a logged update, so that no snapshot repeats another.
func TestReceiptWarnsAfterRenameWithMissedKeyUpdate(t *testing.T) {
	t.Parallel()
	d := startDatabase(t, "postgres")
	db := d.open(t)
	n := testcluster.StartNode(t, databaseSources())
	for _, step := range []struct{ statements, key string }{
		{"create table items (id int primary key); insert into items values (1)", "items/1"},
		{"alter table items rename to goods; alter table goods alter id type int using id + 1", "goods/2"},
	} {
		if _, err := db.Exec(step.statements); err != nil {
			t.Fatal(err)
		}
		applyAll(t, n, fmt.Sprintf(`{kind: source, name: shop, topic: shop, postgres: {url: %q, tables: ["*"]}}`, d.url))
		testkit.Eventually(t, step.key+" is captured", func() bool {
			head, err := n.Client().Head(t.Context(), "shop", step.key)
			return err == nil && head.Revision > 0
		})
	}
	testkit.Eventually(t, "the receipt refers to the former table", func() bool {
		all, err := n.Client().Erase(t.Context(), "shop", []string{"goods/2"}, client.EraseOptions{DryRun: true})
		return err == nil && strings.Contains(fmt.Sprint(all[0].Holders), "another key in shop/items/,")
	})
}

// Keys change without a logged update. Two rows swap theirs, so that the resync finds no new or deleted row.
func TestReceiptWarnsAfterMissedKeyUpdate(t *testing.T) {
	t.Parallel()
	for engine, swap := range map[string]string{
		"postgres": "alter table items alter id type int using 3 - id",
		"mysql":    "set sql_log_bin = 0; update items set id = -id; update items set id = 3 + id; set sql_log_bin = 1",
	} {
		t.Run(engine, func(t *testing.T) { testMissedKeyUpdate(t, engine, swap) })
	}
}

func testMissedKeyUpdate(t *testing.T, engine, swap string) {
	d := startDatabase(t, engine)
	db := d.open(t)
	db.SetMaxOpenConns(1)
	n := testcluster.StartNode(t, databaseSources())
	prefixes := map[string]string{"own": "", "shared": "items/"} // by source and topic
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(statements string) {
		t.Helper()
		for statement := range strings.SplitSeq(statements, ";") {
			_, err := db.Exec(statement)
			check(err)
		}
	}
	drainAfter := func(key string, revision uint64) { // a drain ends the snapshots
		t.Helper()
		for name, prefix := range prefixes {
			testkit.Eventually(t, key+" is captured in "+name, func() bool {
				head, err := n.Client().Head(t.Context(), name, prefix+key)
				return err == nil && head.Revision >= revision
			})
			check(n.Client().PauseSource(t.Context(), name, true))
			check(n.Client().ResumeSource(t.Context(), name, false))
		}
	}
	expectWarnings := func(byKey map[string]int) {
		t.Helper()
		for topic, prefix := range prefixes {
			for key, want := range byKey {
				all, err := n.Client().Erase(t.Context(), topic, []string{prefix + key}, client.EraseOptions{DryRun: true})
				check(err)
				if got := all[0].Holders; len(got) != want {
					t.Errorf("the receipt of %s in %s has the holders %v, want %d", key, topic, got, want)
				}
			}
		}
	}
	run("create table items (id int primary key, name text); insert into items values (1, 'ann'), (2, 'bob')")
	for name, table := range map[string]string{"own": "items", "shared": "*"} {
		const definition = `{kind: source, name: %s, topic: %[1]s, %s: {url: %q, tables: [%q]}}`
		applyAll(t, n, fmt.Sprintf(definition, name, engine, d.url, table))
	}
	drainAfter("2", 1)
	expectWarnings(map[string]int{"1": 0, "2": 0})

	run(swap)
	for name := range prefixes {
		if engine == "mysql" { // PostgreSQL's catalog shows the rewrite
			check(n.Client().ResyncSource(t.Context(), name))
		}
	}
	drainAfter("2", 2)
	run("insert into items values (3, 'carl')")
	drainAfter("3", 1)
	expectWarnings(map[string]int{"1": 1, "2": 1, "3": 0})
}
