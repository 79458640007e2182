package postgres

import (
	"maps"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

func TestUpgradeDoesNotReplayTables(t *testing.T) {
	c := newDatabaseCopy(t, oneItem+`create table audit(n int); insert into audit values (1);
		create table notes(n int); alter table notes replica identity full; insert into notes values (1);
		create table keyed(id int primary key, n int); alter table keyed replica identity nothing; insert into keyed values (1)`)
	c.close()
	delete(c.checkpoint, "snapshots")
	for _, state := range c.checkpoint["tables"].(map[string]any) {
		delete(state.(map[string]any), "fingerprint")
	}
	reads := maps.Clone(c.reads)
	expectIncomplete := func(want bool) {
		t.Helper()
		for _, name := range []string{"audit", "notes", "keyed"} {
			if c.definition(name).Incomplete != want || c.definition("items").Incomplete {
				t.Errorf("%s is defined as %+v", name, c.definition(name))
			}
		}
	}
	for _, change := range []string{"update audit set n = 2; update keyed set n = 2", "alter table notes add m int default 1"} {
		c.exec(change)
		if c.sync(); !maps.Equal(c.reads, reads) {
			t.Errorf("after %q, the reads are %v, want %v", change, c.reads, reads)
		}
		expectIncomplete(true)
		testkit.Eventually(t, "the warning appears", func() bool { return c.hasWarning("public.notes") })
		c.close()
	}
	c.checkpoint["resume"] = resumeResync
	c.expectEqual("audit", "items", "keyed", "notes")
	c.close()
	c.sync()
	expectIncomplete(false)
}
