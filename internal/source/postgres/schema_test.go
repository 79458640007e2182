package postgres

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// startCapture starts capturing changes to existing tables with the production translator.
func startCapture(t *testing.T, url string, names ...string) *fakeLog {
	t.Helper()
	set := settings{url: url, fromEnd: true}
	rel := sourceOf("shop", names...)
	for _, name := range names {
		set.tables = append(set.tables, tableName{"public", name})
	}
	j := newFakeLog(t, set)
	j.connector.translate = translatorOf(rel)
	must(t, j.open())
	j.awaitSlot()
	return j
}

// When published via the root, rows use the root's column order, although the partition is described last.
func TestPartitionWithDifferentColumnOrder(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table days(id int primary key, name text, n int) partition by range (id);
		create table other(n int, name text, id int primary key); alter table days attach partition other for values from (0) to (10);
		create table usual partition of days for values from (10) to (20)`)
	j := startCapture(t, url, "days")
	run(t, sql, "insert into days values (11, 'usual', 1), (1, 'other', 2); update days set n = 3; delete from days where id = 1")
	j.readUntil(`RowDeleted shop {"key":{"id":1},"before":{"id":1}}`)
	j.expect(`RowInserted shop {"key":{"id":11},"after":{"id":11,"name":"usual","n":1}}`, `RowInserted shop {"key":{"id":1},"after":{"id":1,"name":"other","n":2}}`,
		`RowUpdated shop {"key":{"id":1},"after":{"id":1,"name":"other","n":3}}`, `RowUpdated shop {"key":{"id":11},"after":{"id":11,"name":"usual","n":3}}`,
		`RowDeleted shop {"key":{"id":1},"before":{"id":1}}`, "-")
}

// The stream lags behind a schema change. Names and types are those at the time of the row change, and types created
// later are resolved.
func TestStreamLagsBehindCatalog(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create type kind as enum ('small'); create table items(id int primary key, name text, kind kind)")
	j := startCapture(t, url, "items")
	j.close()
	run(t, sql, "insert into items values (1, 'one', 'small')")
	run(t, sql, "alter type kind add value 'large'")
	run(t, sql, "insert into items values (2, 'two', 'large')")
	run(t, sql, "alter table items rename name to title")
	run(t, sql, "create domain colour as text; alter table items drop kind, add colour colour")
	run(t, sql, "insert into items values (3, 'three', 'red')")
	must(t, j.open())
	j.readUntil(`RowInserted shop {"key":{"id":3},"after":{"id":3,"title":"three","colour":"red"}}`)
	got := strings.Join(j.lines(), "\n")
	for _, want := range []string{`{"id":1,"name":"one","kind":"small"}`, `{"id":2,"name":"two","kind":"large"}`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing in\n%s", want, got)
		}
	}
}

// A published table without a replica identity rejects updates. None of these tables has one, and the application's
// updates must still work.
func TestTablesWithoutAnIdentity(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table late(id int primary key deferrable); create table none(id int primary key); alter table none replica identity nothing;
		create table index(id int not null); create unique index by_id on index(id); alter table index replica identity using index by_id;
		drop index by_id; create table whole(id int); alter table whole replica identity full`)
	j := startCapture(t, url, "late", "none", "index", "whole")
	for _, name := range []string{"late", "none", "index", "whole"} {
		run(t, sql, "insert into "+quoted(name)+" values (1); update "+quoted(name)+" set id = 2; delete from "+quoted(name))
	}
	j.readUntil(`RowDeleted shop {"key":{},"before":{"id":2}}`)
	j.expect(`RowInserted shop {"key":{"id":1},"after":{"id":1}}`, "-", `RowInserted shop {"key":{"id":1},"after":{"id":1}}`, "-",
		`RowInserted shop {"key":{},"after":{"id":1}}`, "-", `RowInserted shop {"key":{},"after":{"id":1}}`,
		`RowUpdated shop {"key":{},"before":{"id":1},"after":{"id":2}}`, `RowDeleted shop {"key":{},"before":{"id":2}}`, "-")
}

// A user-managed publication omits a key column or filters on another column, so the application's updates fail.
func TestPublicationBreaksUpdates(t *testing.T) {
	url, sql := database(t)
	if versionOf(sql) < 15 {
		t.Skip("NOTE: publications have neither columns nor filters before version 15")
	}
	run(t, sql, `create table items(id int primary key, name text); create table others(id int primary key, name text); create table fine(id int primary key);
		create publication theirs for table items(name), others where (name > 'a'), fine where (id > 3)`)
	o, err := newConnector(settings{url: url, name: "gesta_theirs", publication: "theirs", tables: []tableName{{"public", "items"}}}, nil)
	must(t, err)
	notes, err := o.Check(t.Context())
	must(t, err)
	got := strings.Join(notes, "\n")
	if !strings.Contains(got, "deletes on public.items fail") || !strings.Contains(got, "deletes on public.others fail") || strings.Contains(got, "fine") {
		t.Fatalf("got %q", got)
	}
}

// migrations are schema changes that run while the application writes. Each can be repeated.
var migrations = []string{
	"alter table items add if not exists more int default 5", "alter table items drop if exists more", "alter table items alter n type bigint",
	"alter table items alter n type int", "alter table items rename name to title", "alter table items rename title to name",
	"create index if not exists by_n on items(n)", "vacuum full items", "alter table items replica identity full", "alter table items replica identity default",
	"alter table items drop constraint items_pkey; alter table items add constraint items_pkey primary key (id)",
}

// A table's schema changes while its rows are modified. The source follows, and takes a new snapshot where the stream
// is silent.
func TestMigrationsUnderLoad(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key, n int, name text); insert into items select n, 0, 'name ' || n from generate_series(1, 300) n")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	j.connector.translate = translatorOf(sourceOf("shop", "items"))
	j.connector.watchInterval, j.connector.tablesInterval = 20*time.Millisecond, 0
	must(t, j.open())
	done := make(chan error, 1)
	load := sessionAt(t, url)
	go func() {
		rnd := rand.New(rand.NewPCG(5, 6))
		for n := range 600 {
			id := rnd.IntN(350)
			do := []string{"update items set n = n + 1 where id = %d", "insert into items(id, n) values (%d, 1) on conflict do nothing", "delete from items where id = %d"}[rnd.IntN(3)]
			_, err := load.run(t.Context(), fmt.Sprintf(do, id))
			if n%20 == 0 {
				_, err = load.run(t.Context(), migrations[rnd.IntN(len(migrations))])
			}
			// the column already exists or was renamed
			if err != nil && sqlState(err) != "42701" && sqlState(err) != "42703" {
				done <- err
				return
			}
		}
		_, err := load.run(t.Context(), "insert into items(id) values (9999)")
		done <- err
	}()
	got := foldedRows{}
	follow := func(until func() bool) {
		for !until() {
			b, err := j.next()
			if err != nil { // the table needs a new snapshot
				j.close()
				must(t, j.open())
				continue
			}
			j.write(b)
			got.apply(t, b.Events)
		}
	}
	follow(func() bool { return got["9999"] != nil })
	must(t, <-done)
	j.close()
	must(t, j.open())
	run(t, sql, "insert into items(id) values (10000)")
	follow(func() bool { return got["10000"] != nil && !strings.Contains(string(j.at()), `"unread":true`) })
	all := run(t, sql, "select id, row_to_json(items) from items")
	for _, row := range all {
		var want map[string]any
		must(t, json.Unmarshal([]byte(row[1]), &want))
		for column, value := range want {
			if is := got[row[0]][column]; is != value {
				t.Errorf("row %s has %s = %v, and the log %v", row[0], column, value, is)
			}
		}
	}
	if len(all) != len(got) {
		t.Errorf("there are %d rows, and %d in the log", len(all), len(got))
	}
}
