package postgres

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/test/testkit"
)

// The snapshot is interrupted at random while the table is being written. No row is lost or doubled.
func TestKeylessSnapshotUnderLoad(t *testing.T) {
	c := newDatabaseCopy(t, oneItem)
	c.close()
	c.connector.bounds.Events = 100
	c.exec("create table notes(n int); alter table notes replica identity full; insert into notes select n % 50 from generate_series(1, 500) n")
	load, stop, done := sessionAt(t, c.url), make(chan struct{}), make(chan error, 1)
	go func() {
		rnd, one := rand.New(rand.NewPCG(1, 2)), " where ctid = (select min(ctid) from notes where n = %d)"
		statements := []string{"insert into notes values (%d)", "update notes set n = n + 1" + one, "delete from notes" + one}
		for {
			_, err := load.run(t.Context(), fmt.Sprintf(statements[rnd.IntN(3)], rnd.IntN(50)))
			select {
			case <-stop:
			default:
				if err == nil {
					continue
				}
			}
			done <- err
			return
		}
	}()
	must(t, c.open())
	c.until(func() bool { return c.reads["notes"] > 100 }) // within the snapshot
	c.close()
	must(t, c.open())
	c.until(func() bool { return c.checkpoint["snapshots"] != nil }) // before the changes that the snapshot has seen
	close(stop)
	must(t, <-done)
	c.close()
	clear(c.reads)
	if c.expectEqual(); c.reads["notes"] > 0 {
		t.Fatal("the table was read again")
	}
}

func TestEmptyKeylessTableHasNoEvents(t *testing.T) {
	c := newDatabaseCopy(t, "create table notes(n int)")
	if c.expectEqual("notes"); len(c.log.streams) > 0 {
		t.Fatalf("the log has the streams %v", c.log.streams)
	}
}

// Updates and deletes that PostgreSQL does not publish cause a snapshot, and inserts do not.
func TestTablesWithoutAReplicaIdentity(t *testing.T) {
	tables := []string{"deferred", "hidden", "parts", "plain", "uniq"}
	c := newDatabaseCopy(t, `create table plain(id int, n int); create table uniq(id int not null unique, n int);
		create table hidden(id int primary key, n int); alter table hidden replica identity nothing;
		create table deferred(id int primary key deferrable, n int);
		create table parts(id int, n int) partition by range (id); create table part partition of parts(primary key (id)) default`)
	each := func(statement string) {
		t.Helper()
		for _, table := range tables {
			c.exec(fmt.Sprintf(statement, table))
		}
		c.expectEqual(tables...)
	}
	if each("insert into %s select n, 0 from generate_series(1, 1200) n"); len(c.reads) > 0 {
		t.Fatalf("inserts caused snapshots: %v", c.reads)
	}
	testkit.Eventually(t, "the warning appears", func() bool { return c.hasWarning(`alter table "public"."plain" replica identity full`) })
	each("delete from %s where id > 3")
	c.close()
	each("update %s set n = 1 where id = 2")
	each("truncate %[1]s; insert into %[1]s values (1, 1), (2, 2)")

	c.close()
	c.connector.watchInterval, c.connector.resnapshotInterval = 20*time.Millisecond, 0
	must(t, c.open())
	c.exec("delete from plain where id = 1")
	c.until(func() bool { return len(c.rows["plain"]) == 1 })

	c.exec("alter table part replica identity full")
	each("alter table %s replica identity full")
	clear(c.reads)
	if each("update %s set n = 5"); len(c.reads) > 0 {
		t.Fatalf("updates caused snapshots: %v", c.reads)
	}
	c.exec("insert into deferred values (3, 3) | update deferred set id = id + 1") // keys are duplicated for a moment
	c.expectEqual()
}

func TestUniqueIndexAsKey(t *testing.T) {
	c := newDatabaseCopy(t, `create table good(a int not null, b int not null, c int unique, unique (b, a));
		create table bad(a int not null, b text not null, c int, unique (c), unique (a) deferrable);
		create unique index on bad(a) where a > 0; create unique index on bad(lower(b)); create unique index on bad(b collate "POSIX")`)
	c.exec("alter table good add unique (a); alter table bad add unique (a)")
	c.close()
	c.expectEqual()
	if good, bad := c.definition("good").Key, c.definition("bad").Key; !slices.Equal(good, []string{"b", "a"}) || bad != nil {
		t.Fatalf("the keys are %v and %v", good, bad)
	}
}

// The log has no rows left under a table's former key, or from the time when it had none.
func TestKeyAddedAndDropped(t *testing.T) {
	c := newDatabaseCopy(t, oneItem)
	for _, step := range []struct{ do, row, table string }{
		{"alter table items drop constraint items_pkey", tabledef.RowDeleted, tabledef.RowRead},
		{"alter table items add primary key (id)", tabledef.RowRead, tabledef.TableTruncated},
	} {
		c.exec(step.do)
		c.expectEqual()
		if row, table := c.log.streams[[2]string{"items", "1"}], c.log.streams[[2]string{"items", ""}]; row.Type != step.row || table.Type != step.table {
			t.Fatalf("after %s, the streams end with %s and %s", step.do, row.Type, table.Type)
		}
	}
}

// Earlier releases did not read the existing rows of a table without a key, nor use its unique index.
func TestUpgradeReadsKeylessTable(t *testing.T) {
	c := newDatabaseCopy(t, "create table notes(n int not null); alter table notes replica identity full; insert into notes values (1)")
	c.close()
	c.exec("alter table notes add unique (n)")
	delete(c.checkpoint, "snapshots")
	clear(c.rows)
	clear(c.history)
	c.expectEqual("notes")
	c.expectHistory("notes", "1:n integer! ()")
}
