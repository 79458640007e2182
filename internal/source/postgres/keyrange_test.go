package postgres

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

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
		"varchar(3)":    "'', 'a', 'a ', 'B'",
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

// The first and the last code convert to characters whose preferred codes sort elsewhere.
func TestKeyRangesInLossyEncoding(t *testing.T) {
	url, admin := database(t)
	run(t, admin, "create database "+t.Name()+"_jp encoding 'EUC_JP' locale 'C' template template0")
	sql := sessionAt(t, strings.Replace(url, "?", "_jp?", 1))
	run(t, sql, `create table items(k varchar(9), id int, primary key (k, id));
		insert into items select convert_from(decode(code, 'hex'), 'EUC_JP'), id
		from unnest(array['8fa2f1', 'a4a2', 'b0a1', 'adf0']) code, generate_series(1, 2) id`)
	want, err := sql.query(t.Context(), "select k, id from items order by k, id")
	must(t, err)
	if got, err := readRowByRow(t, sql, []string{"k", "id"}, len(want)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}
}

// readRowByRow returns the keys of the table items. It stops if there are more than count.
func readRowByRow(t *testing.T, sql session, key []string, count int) (all rows, err error) {
	rel := &Relation{KeyOrder: key}
	for _, name := range key {
		rel.Columns = append(rel.Columns, Column{Name: name})
	}
	for next := (keyRange{limit: 1}); len(all) <= count; next.after = all[len(all)-1] {
		reader, err := next.query(t.Context(), sql, &table{schema: "public", name: "items"}, rel, "")
		must(t, err)
		result := reader.Read()
		if len(result.Rows) == 0 {
			return all, result.Err
		}
		all = append(all, textsOf(result)...)
	}
	return all, nil
}

func TestInvalidUTF8IsNotAResumeKey(t *testing.T) {
	if got := new(cdc.Streams).ResumeKey(&Relation{}, []string{"1", "\x80"}); got != nil {
		t.Errorf("got %q, want no key", got)
	}
}
