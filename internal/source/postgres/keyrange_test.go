package postgres

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Ranges of one row must return the same rows as a single query.
func TestKeyRangesVisitEveryRow(t *testing.T) {
	_, sql := database(t)
	run(t, sql, `create schema hidden; create extension citext schema hidden; create domain email as hidden.citext;
		create type pair as (a int, b text); create type size as enum ('s', '', 'l'); create domain fit as size`)
	for typ, values := range map[string]string{
		"hidden.citext": "'a', 'B', 'c', 'D'",
		"email":         "'a', 'B', 'c', 'D'",
		"pair":          "'(1,a)', '(1,)', '(,)', '(10,b)'",
		"size":          "'s', '', 'l'",
		"fit":           "'s', '', 'l'",
		"regclass":      "'pg_class', 'pg_type'",
		"real":          "'NaN', 'Infinity', '-0', '0.7', '0.1', '1e-45'",
		"numeric":       "'NaN', '1.00', '1e-30'",
		"money":         "'-1', '1000.01'",
		"char(3)":       `'', 'a', e'a\t', 'abc'`,
		"varchar(3)":    `'', 'a', 'a ', 'B', '''', '\'''`,
		"bit(3)":        "'001', '010', '110'",
		"bytea":         `'', '\x00', '\xff'`,
		"timestamptz":   "'-infinity', '0001-01-01 BC', '2026-11-01 01:30-04', '2026-11-01 01:30-05'",
		"timetz":        "'12:00+01', '11:00+00', '24:00-15'",
		"interval":      "'1 mon -1 day', '-1 day +1 hour', '31 days'",
		"text[]":        `'{}', '{NULL}', '{"NULL"}', '[0:0]={a}', '{a}'`,
		"jsonb":         `'null', '[]', '1.0', '"a"'`,
		"cidr":          "'10/8', '10.0/16', '::1'",
		"numrange":      "'empty', '(,1)', '[1,2]'",
	} {
		for key, names := range map[string][]string{"k": {"k"}, "k, id": {"k", "id"}, "id, k": {"id", "k"}} {
			run(t, sql, fmt.Sprintf(`drop table if exists items; create table items(k %[1]s, id int, primary key (%[2]s));
				insert into items select v::%[1]s, id from unnest(array[%[3]s]) v, generate_series(1, %[4]d) id`,
				typ, key, values, len(names)))
			want, err := sql.query(t.Context(), "select "+key+" from items order by "+key)
			must(t, err)
			if got, err := readRowByRow(t, sql, names, len(want)); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s with key (%s): read %q, %v; want %q", typ, key, got, err, want)
			}
		}
	}
}

// The first and the last code convert to characters whose preferred codes sort elsewhere. The last two have
// the same text.
func TestKeyRangesInLossyEncoding(t *testing.T) {
	sql := sessionAt(t, lossyDatabase(t))
	run(t, sql, `create schema hidden; create extension citext schema hidden; create domain code as text collate "POSIX"`)
	for _, typ := range []string{"varchar(9)", "char(3)", "hidden.citext", `code collate "C"`} {
		run(t, sql, `drop table if exists items; create table items(k `+typ+`, id int, primary key (k, id));
			insert into items select convert_from(decode(code, 'hex'), 'EUC_JP') || 'x', id
			from unnest(array['8fa2f1', 'a4a2', 'b0a1', 'a2e2', 'adf0']) code, generate_series(1, 2) id`)
		want, err := sql.query(t.Context(), "select k, id from items order by k, id")
		must(t, err)
		if got, err := readRowByRow(t, sql, []string{"k", "id"}, len(want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: read %q, %v; want %q", typ, got, err, want)
		}
	}
}

// A role can read a column without a privilege on the schema of its type.
func TestKeyRangesNeedNoPrivilegeOnKeyType(t *testing.T) {
	sql := sessionAt(t, lossyDatabase(t))
	run(t, sql, `create schema hidden; create type hidden.label as enum ('a', E'\x8f\xa2\xf1', E'\xad\xf0', 'z');
		create table items(k hidden.label, id int, primary key (k, id));
		insert into items select k, id from unnest(enum_range(null::hidden.label)) k, generate_series(1, 2) id;
		grant select on items to public; set role pg_monitor`)
	want, err := sql.query(t.Context(), "select k, id from items order by k, id")
	must(t, err)
	if got, err := readRowByRow(t, sql, []string{"k", "id"}, len(want)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}
}

// A range's statement has no row data, and starts at its key in the index, whatever the database's plan_cache_mode.
func TestKeyRangeUsesParameters(t *testing.T) {
	url := lossyDatabase(t)
	admin := sessionAt(t, url)
	run(t, admin, `create table items(k text primary key); insert into items values ('secret');
		alter database `+t.Name()+`_jp set plan_cache_mode = force_generic_plan`)
	sql, items := sessionAt(t, url), &table{schema: "public", name: "items"}
	rel := &Relation{KeyOrder: []string{"k"}, Columns: []Column{{Name: "k"}}}
	run(t, sql, "set enable_seqscan = off")
	for _, stored := range []string{"", "8fa2f1"} {
		next := keyRange{after: cursorOf([]string{"secret"}, []string{stored}), limit: 1}
		reader, err := next.query(t.Context(), sql, items, rel, "")
		must(t, err)
		must(t, reader.Read().Err)
		text := run(t, admin, fmt.Sprint("select query from pg_stat_activity where pid = ", sql.PID()))[0][0]
		if strings.Contains(text, "secret") || strings.Contains(text, "8f") {
			t.Fatalf("got the statement %s, want none with the key", text)
		}
		run(t, sql, "deallocate all; prepare next as "+text)
		if plan := fmt.Sprint(run(t, sql, "explain execute next('a4a2')")); !strings.Contains(plan, "Index Cond") {
			t.Errorf("got the plan %s, want an index condition", plan)
		}
	}
}

// lossyDatabase returns the URL of a new database with the encoding EUC_JP.
func lossyDatabase(t *testing.T) string {
	url, admin := database(t)
	run(t, admin, "create database "+t.Name()+"_jp encoding 'EUC_JP' locale 'C' template template0")
	return strings.Replace(url, "?", "_jp?", 1)
}

// The text of the first key converts to a code that follows the second.
func TestKeyWithLossyText(t *testing.T) {
	c := newDatabaseCopyAt(t, lossyDatabase(t), `create table items(k text, id int, body text, primary key (k, id));
		alter table items alter body set storage external;
		insert into items values (e'\x8f\xa2\xf1', 1, repeat('x', 5000)), (e'\xa4\xa2', 1, '')`)
	if notes := c.feed.Status().Notes; len(notes) != 1 || !strings.Contains(notes[0], "public.items.k") {
		t.Errorf("got the notes %q, want one about the key", notes)
	}
	c.exec("update items set id = 2") // the stream omits the body
	c.expectEqual("items")

	reader, count := c.reader(), 0
	defer reader.Close()
	keys := [][]tabledef.Value{{[]byte(`"№"`), []byte("2")}, {[]byte(`"あ"`), []byte("2")}}
	must(t, reader.Lookup(t.Context(), c.definition("items"), keys, func(tabledef.Row) error {
		count++
		return nil
	}))
	if count != 2 {
		t.Errorf("the lookup found %d rows, want 2", count)
	}

	f := c.feed.(*feed)
	s := newSnapshotter(f, plainTranslator{})
	s.sql = sessionAt(t, c.url)
	first, _, err := s.chunk(t.Context(), f.tables[0], keyRange{limit: 1})
	must(t, err)
	c.exec("delete from items where body <> ''")
	second, _, err := s.chunk(t.Context(), f.tables[0], keyRange{after: first.last, limit: 2})
	must(t, err)
	if len(second.rows) != 1 || !first.lossy || second.lossy {
		t.Errorf("got %d rows after the deleted one, lossy %v and %v; want 1, true and false",
			len(second.rows), first.lossy, second.lossy)
	}
}

// readRowByRow returns the keys of the table items. It stops if there are more than count.
func readRowByRow(t *testing.T, sql session, key []string, count int) (all rows, err error) {
	rel := &Relation{KeyOrder: key}
	for _, name := range key {
		rel.Columns = append(rel.Columns, Column{Name: name})
	}
	for next := (keyRange{limit: 1}); len(all) <= count; {
		reader, err := next.query(t.Context(), sql, &table{schema: "public", name: "items"}, rel, "")
		must(t, err)
		result := reader.Read()
		if len(result.Rows) == 0 {
			return all, result.Err
		}
		row := textsOf(result)[0]
		all, next.after = append(all, row[:len(key)]), cursorOf(row[:len(key)], row[len(key):])
	}
	return all, nil
}

func TestInvalidUTF8IsNotAResumeKey(t *testing.T) {
	if got := new(cdc.Streams).ResumeKey(&Relation{}, []string{"1", "\x80"}); got != nil {
		t.Errorf("got %q, want no key", got)
	}
}
