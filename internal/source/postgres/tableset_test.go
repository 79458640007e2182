package postgres

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

const oneItem = "create table items(id int primary key, n int); insert into items values (1, 1);"

func TestPatternSelectsTables(t *testing.T) {
	c := newDatabaseCopy(t, oneItem+`create view v as select 1; create materialized view m as select 1; create unlogged table u(id int);
		create table days(id int primary key) partition by range (id); create table day partition of days default; insert into days values (1);
		create table child(primary key (id)) inherits (items); insert into child values (2, 2); create table _items_gho(id int);
		create table gesta_x(id int); create table tmp_a(id int); create schema other; create table other.o(id int);
		create table nothing(); create table computed(a int, b int generated always as (a) stored primary key); create table "ITEMS"(id int)`,
		func(s *resource.Source) {
			s.Postgres.Tables, s.Postgres.ExcludeTables = []string{"items", "public.*", "later.*"}, []string{"tmp_*"}
		})
	c.expectEqual("child", "days", "items")
	notes, err := c.connector.Check(t.Context())
	must(t, err)
	for _, name := range []string{"public.nothing", "public.computed", "public.ITEMS", "later.*"} {
		testkit.Eventually(t, "a warning about "+name, func() bool { return c.hasWarning(name) })
		if !strings.Contains(strings.Join(notes, "\n"), name) {
			t.Errorf("the check does not report %s: %q", name, notes)
		}
	}
	for _, p := range c.feed.Status().Tables {
		if !p.Done || p.Read != 1 {
			t.Errorf("the progress is %+v", p)
		}
	}
}

func TestPatternFollowsTables(t *testing.T) {
	for name, publication := range map[string]string{"own": "", "all": publishAll} {
		t.Run(name, func(t *testing.T) {
			c := newDatabaseCopy(t, oneItem+publication)
			c.close()
			c.connector.watchInterval = 20 * time.Millisecond
			must(t, c.open())
			c.exec("create table a(id int primary key); insert into a select generate_series(1, 1100)")
			c.until(func() bool { return len(c.rows["a"]) == 1100 })
			c.exec("drop table a")
			c.until(func() bool { return c.definition("a").Dropped })
			c.exec("create table a(id int primary key); insert into a values (1)")
			c.expectEqual("a", "items")
			c.exec("alter table a rename to b | insert into b values (2)")
			c.expectEqual("b", "items")
			c.exec("alter table b rename to a")
			c.expectEqual("a", "items")
			c.close()
			c.exec(`insert into a values (3) | alter table a rename to "A" | insert into "A" values (4)`)
			c.expectEqual("a", "items")
			if c.reads["items"] != 1 {
				t.Errorf("the unchanged table was read %d times", c.reads["items"])
			}
		})
	}
}

// The other tables keep streaming while a new one is locked.
func TestLockedTableIsPublishedLater(t *testing.T) {
	c := newDatabaseCopy(t, oneItem)
	c.exec("create table a(id int primary key); insert into a values (1)")
	holder := sessionAt(t, c.url)
	run(t, holder, "begin; create index on a(id)")
	w := &watcher{feed: c.feed.(*feed), sql: sessionAt(t, c.url)}
	if postponed, err := w.compareSelection(t.Context()); !postponed || err != nil {
		t.Fatalf("got %v, %v, want the restart to be postponed", postponed, err)
	}
	run(t, holder, "commit")
	c.expectEqual("a", "items")
}

func TestPatternWithoutExistingRows(t *testing.T) {
	c := newDatabaseCopy(t, oneItem+"create table notes(n int); insert into notes values (1)", func(s *resource.Source) { s.From = resource.FromEnd })
	c.exec("create table a(id int primary key); insert into a values (1); update notes set n = 2")
	if c.sync(); len(c.reads) != 1 || c.reads["a"] != 1 || c.definition("items") == nil {
		t.Fatalf("read %v, want only the new table", c.reads)
	}
}

func TestUnpublishedMatchIsReported(t *testing.T) {
	c := newDatabaseCopy(t, oneItem+"create table a(id int primary key); insert into a values (1); create publication p for table items")
	testkit.Eventually(t, "the warning appears", func() bool { return c.hasWarning("public.a") })
	c.expectEqual("items")
	c.exec("alter publication p add table a")
	c.expectEqual("a", "items")
}

// Tables are created, altered, renamed and dropped at random while the source is streaming, behind or down.
func TestRandomDatabaseChanges(t *testing.T) {
	writes := []string{
		"insert into $t(id) values ($n), ($n + 5)", "update $t set id = id + 1 where id = $n", "update $t set $a = $n", "delete from $t where id = $n",
	}
	statements := append([]string{
		"create table $t(id int primary key, a int)", "create table $t(id int, a int)", "create table $t(id int not null unique, b int)",
		"create table $t(id int primary key deferrable)", "drop table $t", "alter table $t rename to $u", "truncate $t",
		"alter table $t replica identity full", "alter table $t replica identity default", "alter table $t add primary key (id)",
		"alter table $t drop constraint $t_pkey", "alter table $t add $a int", "alter table $t add $a int default 7", "alter table $t drop $a",
		"alter table $t rename $a to $b", "alter table $t alter $a type bigint", "alter table $t alter $a set not null",
	}, append(writes, append(writes, writes...)...)...)
	for seed := range uint64(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c, rnd := newDatabaseCopy(t, "create table t(id int primary key, a int); create table u(id int, a int)"), rand.New(rand.NewPCG(seed, 2))
			pick := func(names string) string { return string(names[rnd.IntN(len(names))]) }
			for range 12 {
				sql := sessionAt(t, c.url+"&application_name=app")
				if rnd.IntN(3) == 0 {
					t.Log("-- stop")
					c.close()
				}
				for range rnd.IntN(20) {
					statement := strings.NewReplacer("$t", pick("tuv"), "$u", pick("tuv"), "$a", pick("abc"), "$b", pick("abc"), "$n", pick("01234")).
						Replace(statements[rnd.IntN(len(statements))])
					if _, err := sql.run(t.Context(), statement); err == nil { // otherwise, something is missing or already exists
						t.Log(statement)
					}
				}
				sql.disconnect()
				t.Log("-- check")
				c.expectEqual()
			}
		})
	}
}
