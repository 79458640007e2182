package postgres

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// foldedRows is a replica of the table built from events, by key.
type foldedRows map[string]map[string]any

func (f foldedRows) apply(t *testing.T, events []source.Event) {
	t.Helper()
	for _, e := range events {
		var data struct{ After map[string]any }
		if err := json.Unmarshal(e.Data, &data); err != nil {
			t.Fatal(err)
		}
		switch {
		case e.Type == tabledef.TableTruncated:
		case e.Type == tabledef.RowDeleted:
			delete(f, e.Key)
		case f[e.Key] == nil:
			f[e.Key] = data.After
		default:
			maps.Copy(f[e.Key], data.After)
		}
	}
}

// changeStatements are the statements that modify rows.
var changeStatements = []string{
	"update items set n = n + 1 where id = %d", "update items set notes = repeat(n::text, 3000) where id = %d",
	"delete from items where id = %d", "insert into items values (7, %d, 'small', repeat('new', 1000)) on conflict do nothing",
	"update items set id = id + 10000 where id = %d", "begin; update items set n = n + 1 where id = %d; rollback",
}

// A table changes during its snapshot while the source crashes repeatedly, including between reading a batch and
// committing it.
func TestSnapshotWithConcurrentWrites(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create type kind as enum ('small', 'large');
		create table items(n int, id int, kind kind, notes text, primary key (kind, id));
		alter table items alter notes set storage external;
		insert into items select 0, n, case when n % 2 = 0 then 'small' else 'large' end::kind, repeat(n::text, 700) from generate_series(1, 1500) n`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	j.connector.translate = translatorOf(sourceOf("shop", "items"))
	must(t, j.open())
	done := make(chan error, 1)
	load := sessionAt(t, url)
	go func() {
		rnd := rand.New(rand.NewPCG(1, 2))
		for range 700 {
			_, err := load.run(t.Context(), fmt.Sprintf(changeStatements[rnd.IntN(len(changeStatements))], rnd.IntN(1600)))
			if err != nil && sqlState(err) != "23505" {
				done <- err
				return
			}
		}
		_, err := load.run(t.Context(), "insert into items values (0, 99999, 'small', 'the end')")
		done <- err
	}()
	got, rnd, ended := foldedRows{}, rand.New(rand.NewPCG(3, 4)), false
	for !ended || strings.Contains(string(j.at()), `"unread":true`) {
		b, err := j.next()
		must(t, err)
		if rnd.IntN(100) == 0 { // the uncommitted batch is lost
			j.close()
			must(t, j.open())
			continue
		}
		j.write(b)
		got.apply(t, b.Events)
		ended = ended || got["99999/small"] != nil
	}
	must(t, <-done)
	want := foldedRows{}
	for _, row := range run(t, sql, "select id || '/' || kind, row_to_json(items) from items") {
		var is map[string]any
		must(t, json.Unmarshal([]byte(row[1]), &is))
		want[row[0]] = is
	}
	if len(want) < 1200 || !reflect.DeepEqual(got, want) {
		for key := range want {
			if !reflect.DeepEqual(got[key], want[key]) {
				t.Logf("%s: %.200v\nis %.200v", key, got[key], want[key])
			}
		}
		t.Fatalf("there are %d rows, and %d in the log", len(want), len(got))
	}
}

// Rows can suddenly become large. The query is cut short when the chunk's memory is used up, and the next one continues
// from there.
func TestChunkStopsAtMemoryLimit(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, `alter table items alter name set storage external; insert into items select n, repeat('x', 500000) from generate_series(1, 60) n`)
	f := j.feed.(*feed)
	c := newSnapshotter(f, plainTranslator{})
	c.sql = sql
	count, cuts := 0, 0
	for after := cursor(nil); ; cuts++ {
		found, size, err := c.chunk(t.Context(), f.tables[0], keyRange{after: after, limit: 100})
		must(t, err)
		if size > 3*chunkBytes {
			t.Fatalf("a chunk has %d bytes", size)
		}
		if count += len(found.rows); found.last == nil {
			break
		}
		after = found.last
	}
	if count != 60 || cuts < 3 {
		t.Errorf("%d rows arrived in %d chunks", count, cuts+1)
	}
}

// A row that the server cannot send does not block the others. An event identifies it and gives the reason.
func TestUnsendableRow(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "drop database if exists latin")
	run(t, sql, "create database latin encoding 'WIN1252' locale 'C' template template0")
	url = strings.Replace(url, "/"+strings.ToLower(t.Name())+"?", "/latin?", 1)
	run(t, sessionAt(t, url), "create table items(id int primary key, name text); insert into items select n, 'a' from generate_series(1, 300) n;"+
		"update items set name = chr(129) where id = 77")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	j.connector.translate = translatorOf(sourceOf("shop", "items"))
	must(t, j.open())
	count := 0
	for !strings.Contains(string(j.at()), `"unread":false`) {
		b, err := j.next()
		must(t, err)
		j.write(b)
		for _, e := range b.Events {
			if count++; (e.Type == tabledef.ChangeRefused) != (e.Key == "77") {
				t.Errorf("%s %s %s", e.Key, e.Type, e.Data)
			}
		}
	}
	if count != 300 {
		t.Errorf("received %d events", count)
	}
}
