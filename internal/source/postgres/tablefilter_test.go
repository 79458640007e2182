package postgres

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testkit"
)

const publishViaRoot = publishAll + " with (publish_via_partition_root = true)"

func requirePublicationOptions(t *testing.T) {
	t.Helper()
	if _, sql := database(t); versionOf(sql) < 15 {
		t.Skip("NOTE: schema publications and column lists need version 15")
	}
}

func TestUnselectedTablesAreSkipped(t *testing.T) {
	const others = `create table keys(id int primary key, value text);
		create schema other; create table other.users(id int primary key, value text);
		create table child(value text, primary key (id)) inherits (users);
		create table parts(id int primary key, value text) partition by range (id);
		create table part partition of parts default`
	for name, tables := range map[string]string{
		"all": "all tables", "schemas": "tables in schema public, other", "list": "table users, keys, other.users, parts",
	} {
		t.Run(name, func(t *testing.T) {
			if name == "schemas" {
				requirePublicationOptions(t)
			}
			r := newExclusionFixture(t, "p", others, "create publication p for "+tables)
			r.exec("create table later(id int primary key, value text)")
			if name == "list" {
				r.exec("alter publication p add table later")
			}
			r.commits = nil
			for _, table := range []string{"keys", "other.users", "child", "parts", "later"} {
				r.exec("insert into "+table+"(id, value) values (1, 'secret')", "update "+table+" set value = 'secret 2'",
					"delete from "+table, "truncate "+table)
			}
			r.exec("select pg_logical_emit_message(true, 'gesta', 'secret'), pg_logical_emit_message(false, 'app', 'secret')",
				"truncate keys, users, parts")
			r.mustCatchUp()
			r.expect(`TableTruncated shop {"table":"public.users"}`, "-",
				`RowInserted shop {"key":{"id":1002},"after":{"id":1002,"name":null,"note":null}}`, "-")
		})
	}
}

// Skipped changes count towards the position inside a transaction, as they did when they were captured.
func TestSkippedChangesKeepTheirPosition(t *testing.T) {
	var batches []source.Batch
	selected, skipped := orders(), orders()
	tx := &txnAssembler{translator: plainTranslator{}, part: &part{Commit: 10, Changes: 2, Number: 1}, commit: 10,
		emit: func(b source.Batch, _ LSN) error {
			batches = append(batches, b)
			return nil
		},
		filter: func(rel *Relation, _ changePos) (*Relation, string, error) {
			return map[*Relation]*Relation{selected: selected}[rel], "", nil
		}}
	for _, rel := range []*Relation{skipped, selected, selected, skipped} {
		must(t, tx.change(&Change{Op: opTruncate, Relation: rel}))
	}
	must(t, tx.finish(&message{end: 20}))
	if len(batches) != 1 || len(batches[0].Events) != 1 {
		t.Fatalf("got %v, want one batch with the third change", batches)
	}
}

func TestTableRenamedAwayIsNotCaptured(t *testing.T) {
	r := newExclusionFixture(t, "p", publishAll)
	r.exec(replaceTable("name text, password text, note text", "name, password, note")...)
	r.exec("update users_old set note = 'secret'")
	r.mustCatchUp()
}

func TestChangesUnderATemporaryNameCauseASnapshot(t *testing.T) {
	r := newExclusionFixture(t, "p", publishAll)
	r.exec("alter table users rename to tmp; update tmp set note = 'changed'; alter table tmp rename to users")
	r.mustCatchUp()
	r.close()
	r.mustCatchUp()
	r.expectCaptured(`"note":"changed"`)
}

// The stream announces a partitioned table with the first change of each partition, and not again after a rename.
func TestRenamedPartitionedTable(t *testing.T) {
	const create = `create table %[1]s(id int primary key, value text) partition by range (id);
		create table leaf_%[1]s partition of %[1]s default`
	const swap = "alter table parts rename to %s; alter table next rename to parts"
	for name, c := range map[string]struct{ rename, updated, want string }{
		"rename":              {"alter table parts rename to parts_2", "parts_2", "parts_2"},
		"rename_unselected":   {"alter table parts rename to former", "former", ""},
		"swap":                {fmt.Sprintf(swap, "parts_old"), "parts_old", "parts_old"},
		"swap_in":             {fmt.Sprintf(swap, "former"), "parts", "parts"},
		"swap_out_unselected": {fmt.Sprintf(swap, "former"), "former", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newExclusionFixture(t, "p", publishViaRoot,
				fmt.Sprintf(create, "parts"), fmt.Sprintf(create, "next"))
			r.others = []string{"public.parts*"}
			r.configure("password")
			r.mustCatchUp()
			r.close()
			r.exec("insert into parts values (1, 'one')", "insert into next values (2, 'two')", c.rename)
			r.mustCatchUp()
			r.commits = nil
			r.exec("update " + c.updated + " set value = 'changed'")
			r.mustCatchUp()
			r.close()
			r.mustCatchUp()
			var tables []string
			for _, b := range r.commits {
				for _, e := range b.Events {
					if strings.Contains(string(e.Data), "changed") {
						tables = append(tables, path.Dir(e.Key))
					}
				}
			}
			if got := strings.Join(slices.Compact(tables), ", "); got != c.want {
				t.Errorf("the update was captured for the tables %q, want %q", got, c.want)
			}
		})
	}
}

func TestReplacedPartitionedTableConverges(t *testing.T) {
	const create = `create table %[1]s(id int primary key, value text) partition by range (id);
		create table %[2]s partition of %[1]s default; insert into %[1]s values (%[3]d, 'first'), (3, '%[2]s');`
	for name, replace := range map[string]string{
		"recreate": "drop table items;" + fmt.Sprintf(create, "items", "second_leaf", 2),
		"swap": fmt.Sprintf(create, "next", "second_leaf", 2) +
			"alter table items rename to former; alter table next rename to items; update former set value = 'former'",
	} {
		for _, feed := range []string{"running", "closed"} {
			t.Run(name+"_"+feed, func(t *testing.T) {
				r := newReplica(t, fmt.Sprintf(create, "items", "first_leaf", 1)+publishViaRoot)
				if feed == "closed" {
					r.close()
				}
				run(t, r.sql, "update items set value = 'before'")
				run(t, r.sql, replace)
				run(t, r.sql, "update items set value = 'after' where id = 2")
				r.check()
				r.expectEqual()
				run(t, r.sql, "do $$ begin update former set value = 'later'; exception when undefined_table then end $$")
				r.check()
				r.expectEqual()
			})
		}
	}
}

// Three tables exchange their names while they are written. The source lists items and peers, but not next.
func TestSwappedTablesConverge(t *testing.T) {
	for kind, create := range map[string]string{
		"ordinary": "create table %[1]s(id int primary key, n int);",
		"partitioned": `create table %[1]s(id int primary key, n int) partition by list (id);
			create table %[1]s_1 partition of %[1]s for values in (1); create table %[1]s_2 partition of %[1]s for values in (2);
			create table %[1]s_3 partition of %[1]s for values in (3); create table %[1]s_4 partition of %[1]s default;`,
	} {
		t.Run(kind, func(t *testing.T) {
			names, setup := []string{"items", "peers", "next"}, ""
			for _, name := range names {
				setup += fmt.Sprintf(create, name)
			}
			r, random := newReplica(t, setup+publishViaRoot, "peers"), rand.New(rand.NewPCG(testkit.Seed(), 1))
			exec := func(format string, args ...any) {
				t.Logf(format, args...)
				run(t, r.sql, fmt.Sprintf(format, args...))
			}
			write := func(name string) {
				exec("insert into %s values (%d, %d) on conflict (id) do update set n = excluded.n", name, random.IntN(5), random.Int32())
			}
			const swap = "alter table %[1]s rename to tmp; alter table %[2]s rename to %[1]s; alter table tmp rename to %[2]s"
			for range 16 {
				if random.IntN(2) == 0 {
					t.Log("close")
					r.close()
				}
				if random.IntN(3) == 0 { // a snapshot for another reason
					exec("alter table %s alter n type int using n / 2", names[random.IntN(2)])
				}
				pair := []any{"items", names[1+random.IntN(2)]}
				exec(swap, pair...)
				write(pair[random.IntN(2)].(string))
				if random.IntN(4) > 0 { // the catalog then shows no trace of the swap
					exec(swap, pair...)
				}
				r.check()
				r.expectEqual()
				for _, name := range names {
					write(name)
				}
				r.check()
				r.expectEqual()
			}
		})
	}
}

// The source lists guests, which exists only between two checks. Its table then has a name that is not selected.
func TestBrieflySelectedPartitionedTableIsNotCaptured(t *testing.T) {
	for _, feed := range []string{"running", "closed"} {
		t.Run(feed, func(t *testing.T) {
			r := newReplica(t, narrowItems+publishViaRoot, "guests")
			if feed == "closed" {
				r.close()
			}
			run(t, r.sql, `create table guests(id int primary key, value text) partition by range (id);
				create table leaf partition of guests default`)
			run(t, r.sql, "insert into guests values (1, 'one')")
			run(t, r.sql, "alter table guests rename to former")
			r.check()
			run(t, r.sql, "update former set value = 'secret'")
			r.check()
			for _, b := range r.commits {
				for _, e := range b.Events {
					if strings.Contains(string(e.Data), "secret") {
						t.Errorf("captured %s in the topic %s", e.Data, e.Topic)
					}
				}
			}
		})
	}
}

// A key change makes the source read a large value from the table, whose name may by then be missing or another table's.
func TestValueIsNotFetchedFromAnotherTable(t *testing.T) {
	const tables = `create table items(id int primary key, note text); alter table items alter note set storage external;
		insert into items values (1, repeat('x', 5000)); create table spare(like items including all);`
	for name, c := range map[string]struct{ setup, meanwhile string }{
		"missing":  {"", ""},
		"no_row":   {"", "alter table spare rename to items"},
		"same_key": {"insert into spare values (2, 'other');", "alter table spare rename to items"},
	} {
		for publication, create := range map[string]string{"own": "", "existing": "create publication p for table items, ticks"} {
			t.Run(name+"_"+publication, func(t *testing.T) {
				r := newReplica(t, tables+c.setup+create)
				run(t, r.sql, "update items set id = 1") // the source caches the table's layout
				r.stream()
				run(t, r.sql, "update items set id = 2; alter table items rename to tmp; "+c.meanwhile)
				for r.rows["2"] == nil {
					b, err := r.next()
					if err != nil { // the next feed receives the change again
						r.close()
						break
					}
					r.take(b)
				}
				run(t, r.sql, "drop table if exists items; alter table tmp rename to items")
				r.check()
				r.expectEqual()
			})
		}
	}
}

// The table leaves a pattern, and later has its former name again only between two checks.
func TestBrieflyRestoredPartitionedTableIsNotCaptured(t *testing.T) {
	for _, feed := range []string{"running", "closed"} {
		t.Run(feed, func(t *testing.T) {
			r := newExclusionFixture(t, "p", publishViaRoot,
				"create table parts(id int primary key, value text) partition by range (id)",
				"create table leaf partition of parts default")
			r.others = []string{"public.parts*"}
			r.configure("password")
			r.mustCatchUp()
			r.close()
			r.exec("alter table parts rename to former")
			r.mustCatchUp()
			if feed == "closed" {
				r.close()
			}
			r.exec("alter table former rename to parts; insert into parts values (1, 'one'); alter table parts rename to former")
			r.mustCatchUp()
			r.exec("update former set value = 'changed'")
			r.mustCatchUp()
			if all := strings.Join(r.lines(), "\n"); strings.Contains(all, "changed") {
				t.Errorf("captured a change of the unselected table:\n%s", all)
			}
		})
	}
}

func TestUnpublishedTableStopsSource(t *testing.T) {
	requirePublicationOptions(t)
	r := newExclusionFixture(t, "p", "create publication p for tables in schema public")
	r.exec("alter publication p drop tables in schema public", "update users set note = 'changed'")
	if r.catchUp() == nil {
		t.Fatal("the source did not stop")
	}
	r.exec("alter publication p add tables in schema public")
	r.mustCatchUp()
	r.expectCaptured(`"note":"changed"`)
}

func TestUnpublishedColumnIsOmittedAfterSwap(t *testing.T) {
	requirePublicationOptions(t)
	r := newExclusionFixture(t, "p", "create publication p for table users(id, name, note)")
	r.configure()
	r.exec("update users set note = repeat('x', 5000)", touchRows,
		"alter table users rename note to remark", "alter table users rename password to note")
	r.mustCatchUp()
	r.exec("alter table users rename note to password")
	exclusionScenarios["during_snapshot"](r)
	r.close() // if the snapshot finished before the swap, only the next feed reads the rows under the new names
	r.mustCatchUp()
	if !strings.Contains(strings.Join(r.lines(), "\n"), `"password":"bob"`) {
		t.Fatal("the published column was not captured under its new name")
	}
}

func TestOutboxRowsUnderATemporaryNameAreAGap(t *testing.T) {
	j, sql := startItemsCapture(t, func(s *settings) { s.outbox = true })
	run(t, sql, "alter table items rename to tmp; insert into tmp values (1, 'one'); alter table tmp rename to items")
	run(t, sql, "insert into items values (2, 'two')")
	j.readUntil("I items >2,two")
	j.close()
	if err, gap := j.open(), (*source.GapError)(nil); !errors.As(err, &gap) {
		t.Fatalf("got %v, want a gap", err)
	}
}

func TestWritesToARenamedTableDoNotReconnect(t *testing.T) {
	r := newExclusionFixture(t, "p", publishAll, "create table people(id int primary key, name text)")
	r.others = []string{"people"}
	r.configure("password")
	r.mustCatchUp()
	r.close()
	r.exec("alter table people rename to former", "insert into former values (1, 'skipped')")
	r.mustCatchUp()
	if name := r.feed.(*feed).lost.Load(); name != nil {
		t.Fatalf("the feed is about to reconnect because of %s", *name)
	}
	r.close()
	r.exec("alter table former rename to people")
	r.mustCatchUp()
	r.expectCaptured(`"name":"skipped"`)
}

// A pattern selects no partition, but the publication still streams a former table under its own name.
func TestWritesToAnAttachedTableDoNotReconnect(t *testing.T) {
	r := newExclusionFixture(t, "p", publishAll, "create table people(id int primary key, name text)",
		"create table parent(id int primary key, name text) partition by range (id)")
	r.others = []string{"public.peop*"}
	r.configure("password")
	r.mustCatchUp()
	r.close()
	r.exec("alter table parent attach partition people default")
	r.mustCatchUp()
	r.exec("insert into people values (1, 'one')")
	r.mustCatchUp()
	if name := r.feed.(*feed).lost.Load(); name != nil {
		t.Fatalf("the feed is about to reconnect because of %s", *name)
	}
}

// Changing a key makes the source fetch unchanged TOAST values from the table, which is ahead of the stream.
func TestCachedLayoutIsVerified(t *testing.T) {
	r := newExclusionFixture(t, "p", publishAll)
	r.exec("update users set note = repeat('x', 5000) where id = 1", "update users set id = 2 where id = 1")
	r.mustCatchUp()
	r.commits = nil
	r.exec("update users set id = 3 where id = 2")
	r.mustCatchUp()
	r.expectCaptured(`"note":"xxx`)
	r.exec(`update users set id = 4 where id = 3;
		alter table users rename note to remark; alter table users rename password to note`)
	r.mustCatchUp()
}
