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

// A migration changes a key without a logged update. Only the receipts of the two streams involved warn.
func TestReceiptWarnsAfterMissedKeyUpdate(t *testing.T) {
	t.Parallel()
	d := startDatabase(t, "postgres")
	db := d.open(t)
	n := testcluster.StartNode(t, databaseSources())
	prefixes := map[string]string{"own": "", "shared": "items/"} // by topic
	run := func(statements string) {
		t.Helper()
		if _, err := db.Exec(statements); err != nil {
			t.Fatal(err)
		}
	}
	await := func(key string, revision uint64) {
		t.Helper()
		for topic, prefix := range prefixes {
			testkit.Eventually(t, key+" is captured in "+topic, func() bool {
				head, err := n.Client().Head(t.Context(), topic, prefix+key)
				return err == nil && head.Revision >= revision
			})
		}
	}
	run("create table items (id int primary key); insert into items values (1), (3)")
	for name, table := range map[string]string{"own": "items", "shared": "*"} {
		const definition = `{kind: source, name: %s, topic: %[1]s, postgres: {url: %q, tables: [%q]}}`
		applyAll(t, n, fmt.Sprintf(definition, name, d.url, table))
	}
	await("3", 1)
	run("insert into items values (4)")
	await("4", 1)
	for name := range prefixes { // a drain ends the first snapshot
		if err := n.Client().PauseSource(t.Context(), name, true); err != nil {
			t.Fatal(err)
		}
	}
	run("alter table items alter id type int using case id when 1 then 2 else id end")
	for name := range prefixes {
		if err := n.Client().ResumeSource(t.Context(), name, false); err != nil {
			t.Fatal(err)
		}
	}
	await("1", 2)
	for topic, prefix := range prefixes {
		for key, warnings := range map[string]int{"1": 1, "2": 1, "3": 0, "4": 0} {
			all, err := n.Client().Erase(t.Context(), topic, []string{prefix + key}, client.EraseOptions{DryRun: true})
			if err != nil {
				t.Fatal(err)
			}
			if got := all[0].Holders; len(got) != warnings {
				t.Errorf("the receipt of %s in %s has the holders %v, want %d", key, topic, got, warnings)
			}
		}
	}
}
