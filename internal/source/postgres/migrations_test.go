package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// replica maintains a copy of the table items from its events, as a SQL sink does: a missing field keeps its value.
type replica struct {
	*fakeLog
	sql   session
	log   *memStreams
	rows  map[string]map[string]any
	reads int // number of RowRead events
	ticks int
}

const replicaSchema = `create type mood as enum ('sad', 'fine'); create type pair as (a int, m mood);
	create domain five as int default 5; create domain moods as mood[]; create table ticks(id int primary key);`

// newReplica runs setup, which creates the table items, and waits for its snapshot. If setup creates the publication p,
// the source uses it. The source also lists the other tables. The watcher compares tables only when the test calls check.
func newReplica(t *testing.T, setup string, others ...string) *replica {
	url, sql := database(t)
	run(t, sql, replicaSchema+setup)
	s := settings{url: url, tables: []tableName{{"public", "items"}, {"public", "ticks"}}}
	for _, name := range others {
		s.tables = append(s.tables, tableName{"public", name})
	}
	if strings.Contains(setup, "create publication p") {
		s.publication = "p"
	}
	r := &replica{fakeLog: newFakeLog(t, s), sql: sql, log: newMemStreams(), rows: map[string]map[string]any{}}
	r.connector.translate, r.connector.written = translatorOf(sourceOf("{table}", "items", "ticks")), r.log
	r.connector.tablesInterval = time.Hour
	must(t, r.open())
	r.awaitSlot()
	r.stream()
	r.reads = 0
	return r
}

// stream applies events until all earlier transactions have arrived and no snapshot is pending.
func (r *replica) stream() {
	r.t.Helper()
	r.ticks++
	run(r.t, r.sql, fmt.Sprintf("insert into ticks values (%d)", r.ticks))
	for arrived := false; !arrived || strings.Contains(string(r.at()), `"unread":true`); {
		if r.feed == nil {
			must(r.t, r.open())
		}
		b, err := r.next()
		must(r.t, err)
		r.take(b)
		for _, e := range b.Events {
			arrived = arrived || e.Topic == "ticks" && e.Type == tabledef.RowInserted && e.Key == fmt.Sprint(r.ticks)
		}
	}
}

// take commits a batch and applies its events.
func (r *replica) take(b source.Batch) {
	r.log.take(b.Events)
	r.write(b)
	for _, e := range b.Events {
		if e.Topic == "items" {
			r.apply(e)
		}
	}
}

func (r *replica) apply(e source.Event) {
	var data struct{ After map[string]any }
	must(r.t, json.Unmarshal(e.Data, &data))
	switch e.Type {
	case tabledef.TableTruncated:
		return
	case tabledef.RowDeleted:
		delete(r.rows, e.Key)
		return
	case tabledef.RowRead:
		r.reads++
	}
	if r.rows[e.Key] == nil {
		r.rows[e.Key] = map[string]any{}
	}
	for name, value := range data.After {
		r.rows[e.Key][name] = value
	}
}

// check runs the watcher's comparison once and applies the events of a snapshot that it requests.
func (r *replica) check() {
	r.t.Helper()
	r.stream()
	w := &watcher{feed: r.feed.(*feed), sql: r.sql}
	if err := w.compare(r.t.Context()); err != nil {
		if !strings.Contains(err.Error(), "restarting the source") {
			r.t.Fatal(err)
		}
		r.close()
	}
	r.stream()
}

// expectEqual compares the copy with the table, value by value.
func (r *replica) expectEqual() {
	r.t.Helper()
	found := &table{schema: "public", name: "items", kind: "p", oid: run(r.t, r.sql, "select 'items'::regclass::oid")[0][0]}
	l, err := (&feed{connector: &Connector{}, sql: r.sql}).publishedLayout(r.t.Context(), found)
	must(r.t, err)
	rel := l.rel
	result := r.sql.ExecParams(context.Background(), selectSQL(rel, found, "", false), nil, nil, nil, nil).Read()
	must(r.t, result.Err)
	want := &replica{fakeLog: r.fakeLog, rows: map[string]map[string]any{}}
	for _, values := range result.Rows {
		row, _ := new(cdc.Arena).Row(values)
		want.apply(r.connector.translate().Append(nil, &Change{Op: opRead, Relation: rel, New: row}, testPosition)[0])
	}
	if len(r.rows) != len(want.rows) {
		r.t.Fatalf("the copy has %v, want %v", r.rows, want.rows)
	}
	for key, row := range want.rows {
		for name, value := range row {
			if !reflect.DeepEqual(r.rows[key][name], value) {
				r.t.Fatalf("row %s has %s = %v in the copy, want %v", key, name, r.rows[key][name], value)
			}
		}
	}
}

const (
	plainItems = `create table items(id int primary key, n int, note text, m mood, p pair, ms moods,
		twice int generated always as (id * 2) stored);
		insert into items values (1, 10, 'one', 'sad', (1, 'sad'), '{sad}'), (2, 20, 'two', 'fine', null, null);`
	narrowItems      = "create table items(id int primary key, n int); insert into items values (1, 10), (2, 20);"
	partitionedItems = `create table items(id int primary key, n int default 0) partition by range (id);
		create table low partition of items for values from (0) to (10);
		create table mid(id int primary key, n int); alter table items attach partition mid for values from (10) to (20);
		insert into items values (1, 10), (11, 110);`
	addHigh     = "create table high partition of items for values from (20) to (30)"
	addWithFive = "alter table items add x int not null default 5; alter table items alter x drop default"
	fillX       = "alter table items add x int | update items set x = id"
	restrict    = "alter publication p set (publish = 'insert') | update items set n = 0 | " +
		"alter publication p set (publish = 'insert, update, delete, truncate')"
)

// schemaChanges are sequences of transactions, separated by |. A harmless one must not cause a snapshot.
var schemaChanges = []struct {
	name, setup, steps string
	harmless           bool
}{
	{"dropped_default", plainItems, addWithFive, false},
	{"dropped_default_vacuum", plainItems, addWithFive + " | vacuum full items", false},
	{"dropped_default_parts", partitionedItems, addWithFive, false},
	{"volatile_default", plainItems, "alter table items add x uuid default gen_random_uuid(); alter table items alter x drop default", false},
	{"domain_default", plainItems, "alter table items add x five", false},
	{"identity", plainItems, "alter table items add x int generated always as identity", false},
	{"using", plainItems, "alter table items alter n type int using n * 100", false},
	{"using_narrow", narrowItems, "alter table items alter n type int using n * 100", false},
	{"using_key", narrowItems, "insert into items values (3) | alter table items alter id type int using id * 100", false},
	{"wider_key", narrowItems, "alter table items drop constraint items_pkey, add primary key (id, n) | update items set n = 0", false},
	{"uuid_key", narrowItems, "alter table items alter id type uuid using gen_random_uuid()", false},
	{"drop_expression", plainItems, "alter table items alter twice drop expression", false},
	{"rename_label", plainItems, "alter type mood rename value 'sad' to 'blue'", false},
	{"nested_label", plainItems + "alter table items drop m, drop p", "alter type mood rename value 'sad' to 'blue'", false},
	{"new_label_renamed", plainItems, "alter type mood add value 'a' | update items set m = 'a' | alter type mood rename value 'a' to 'b'", false},
	{"composite", plainItems, "alter type pair add attribute z int", false},
	{"new_column_renamed", plainItems, fillX + " | alter table items rename x to y", false},
	{"new_column_replaced", plainItems, fillX + " | alter table items drop x | alter table items add x int", false},
	{"name_reused", plainItems, "alter table items rename n to x; update items set x = 0; alter table items drop x, add x int", false},
	{"type_restored", narrowItems, "alter table items alter n type bool using n > 10; alter table items alter n type int using n::int", false},
	{"column_returns", plainItems, "alter table items drop n | alter table items add n int", false},
	{"renamed_back", plainItems, "alter table items rename n to k; update items set k = 0; alter table items rename k to n", false},
	{"unlogged", narrowItems + publishAll, "alter table items set unlogged; update items set n = 0; alter table items set logged", false},
	{"publish_option", narrowItems + publishAll, restrict, false},
	{"partition_dropped", partitionedItems, addHigh + " | insert into items values (21) | drop table high", false},
	{"partition_truncated", partitionedItems, addHigh + " | insert into items values (21) | truncate high", false},
	{"partition_preloaded", partitionedItems, `create table high(like items); insert into high values (21, 1);
		alter table items attach partition high for values from (20) to (30)`, false},
	{"partition_reattached", partitionedItems, `alter table items detach partition mid; update mid set n = 0;
		alter table items attach partition mid for values from (10) to (20)`, false},

	{"nullable_column", plainItems, fillX, true},
	{"dropped_column", plainItems, "update items set n = 0 | alter table items drop n | update items set note = 'x'", true},
	{"constraints", plainItems, "alter table items alter n set not null, alter n set default 1, add unique (note) | analyze items", true},
	{"new_label", plainItems, "alter type mood add value 'a' before 'sad' | update items set m = 'a'", true},
	{"vacuum", plainItems + publishAll, "vacuum full items | cluster items using items_pkey", true},
	{"truncate", narrowItems, "vacuum full items | truncate items | insert into items values (3)", true},
	{"new_partition", partitionedItems, addHigh + " | insert into items values (21)", true},
	{"other_table_published", narrowItems + "create publication p for table items, ticks", "create table o(id int); alter publication p add table o", true},
}

// Each change runs once with a check after every transaction, and once while the source is down.
func TestSchemaChanges(t *testing.T) {
	for _, c := range schemaChanges {
		for _, mode := range []string{"up", "down"} {
			t.Run(c.name+"_"+mode, func(t *testing.T) {
				r := newReplica(t, c.setup)
				if mode == "down" {
					r.close()
				}
				for step := range strings.SplitSeq(c.steps, "|") {
					if run(t, r.sql, step); mode == "up" {
						r.check()
					}
				}
				r.check()
				r.expectEqual()
				if c.harmless && r.reads > 0 {
					t.Fatal("the table was read again")
				}
				r.reads = 0
				r.close()
				if r.check(); r.reads > 0 {
					t.Fatal("the table was read again after a restart")
				}
			})
		}
	}
}

// Random migrations and writes run while the source is streaming, checking, restarting or down.
func TestRandomSchemaChanges(t *testing.T) {
	statements := []string{
		"alter table items add $a int", "alter table items drop $a", "alter table items rename $a to $b",
		"alter table items add $a int default 5; alter table items alter $a drop default",
		"alter table items alter $a type int using $a + 1", "alter type mood add value '$a'",
		"alter type mood rename value '$a' to '$b'", "update items set m = '$a' where id = $n",
		"update items set $a = $n", "update items set $a = 7 where id = $n", "insert into items(id) values ($n)",
		"delete from items where id = $n", "vacuum full items",
	}
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, rnd := newReplica(t, plainItems), rand.New(rand.NewPCG(seed, 1))
			name := func() string { return string(rune('a' + rnd.IntN(3))) }
			for range 80 {
				statement := strings.NewReplacer("$a", name(), "$b", name(), "$n", fmt.Sprint(rnd.IntN(4))).
					Replace(statements[rnd.IntN(len(statements))])
				if _, err := r.sql.run(t.Context(), statement); err != nil {
					continue // the column, label or row is missing or already exists
				}
				t.Log(statement)
				switch rnd.IntN(10) {
				case 0, 1:
					t.Log("-- stop")
					r.close()
				case 2:
					t.Log("-- stream")
					r.stream()
				case 3, 4:
					t.Log("-- check")
					r.check()
					r.expectEqual()
				}
			}
			r.check()
			r.expectEqual()
		})
	}
}

func TestOwnPublicationOptionsAreRestored(t *testing.T) {
	r := newReplica(t, narrowItems)
	run(t, r.sql, "alter publication "+quoted(r.connector.name)+" set (publish = 'insert'); update items set n = 0")
	r.check()
	run(t, r.sql, "delete from items where id = 1")
	r.stream()
	r.expectEqual()
}

func TestSchemaLeavesPublicationBriefly(t *testing.T) {
	requirePublicationOptions(t)
	r := newReplica(t, narrowItems+"create publication p for tables in schema public; create schema other")
	for _, steps := range []string{
		"alter publication p drop tables in schema public; update items set n = 0; alter publication p add tables in schema public",
		"alter table items set schema other; update other.items set n = 1; alter table other.items set schema public",
	} {
		run(t, r.sql, steps)
		r.check()
		r.expectEqual()
	}
}

func TestCheckpointWithoutFingerprintCausesNoSnapshot(t *testing.T) {
	r := newReplica(t, plainItems)
	r.close()
	for _, state := range r.checkpoint["tables"].(map[string]any) {
		delete(state.(map[string]any), "fingerprint")
	}
	if r.check(); r.reads > 0 {
		t.Fatal("the table was read again")
	}
	r.close()
	run(t, r.sql, "alter table items alter n type int using n * 100")
	r.check()
	r.expectEqual()
}
