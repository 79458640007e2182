package mysql

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// Every row ends a chunk once. Each must be read exactly once, and a stored key must resume at the same position.
func TestCursorVisitsEveryRow(t *testing.T) {
	const long = "concat(repeat('x', 690), 'a'); concat(repeat('x', 690), 'b'); concat(repeat('x', 690), 'c')"
	const texts = `''; 'a'; 'A'; 'a '; 'a\t'; 'a\0'; 'ss'; 'ß'`
	var labels []string
	for i := range maxSetLabels {
		labels = append(labels, fmt.Sprintf("'l%d'", i))
	}
	cases := []struct{ typ, key, values string }{
		{"enum('b', 'a', '')", "k", "0; 1; 2; 3"},
		{"enum('a', 'b', 'a')", "k", "1; 2; 3"},
		{"enum('3', '1', '0')", "k desc", "0; 1; 2; 3"},
		{"enum('😀', '😁', '?')", "k", "1; 2; 3"},
		{"set('', 'b', 'a')", "k", "0; 1; 2; 3; 7"},
		{"set('a', 'b', 'a')", "k", "0; 1; 2; 4; 7"},
		{"set(" + strings.Join(labels, ",") + ")", "k", "0; 'l62'; 'l0,l62'; 'l63'; 'l0,l63'"},
		{"bit(64)", "k", "0; 1 << 63; (1 << 63) + 1; ~0"},
		{"float", "k", "-0e0; 0.7; 0.1; 1e-40; 3e38"},
		{"float(7,3)", "k", "0.7; 0.1; -0.1"},
		{"double", "k", "0; 5e-324; 0.1; 1e20; 1.7e308"},
		{"year", "k", "0; 1901; 2000"},
		{"date", "k", "0; '2026-00-00'; '2026-02-31'; '2026-03-01'"},
		{"timestamp(3)", "k", "0; '2026-11-01 05:30:00'; '2026-11-01 06:30:00'"},
		{"time(2)", "k", "'-838:59:59'; '-00:00:00.5'; '99:00:00'; '100:00:00'"},
		{"varchar(4) character set ascii", "k", "'a'; x'80'; x'ff'; '?'"},
		{"varchar(4) character set cp1250", "k", "''; 'a'; x'81'; x'83'; '?'"},
		{"varchar(4) character set cp932", "k", "x'8790'; x'81e0'; x'ed40'; x'fa5c'; x'ee40'"},
		{"varchar(4) character set sjis", "k", "x'5c'; x'815f'; 'a'; x'8540'"},
		{"varchar(4) character set ucs2", "k", "'a'; x'd800'; x'e000'"},
		{"varchar(4) character set tis620", "k desc", texts},
		{"varchar(4)", "k", texts + "; x'eda080'"},
		{"char(4) collate utf8mb4_nopad_bin", "k", texts},
		{"char(4) collate utf8mb4_nopad_bin", "k desc", texts},
		{"char(4) collate utf8mb4_unicode_nopad_ci", "k", texts},
		{"char(2) collate utf8mb4_uca1400_nopad_ai_ci", "k", texts + "; 'ßß'; 'ßs'; 'é'; 'e'; '😀'"},
		{"char(4) collate utf16_general_nopad_ci", "k", texts},
		{"char(4) collate latin1_swedish_nopad_ci", "k", texts},
		{"varchar(4) collate utf8mb4_nopad_bin", "k", texts},
		{"varchar(700)", "k desc", long},
		{"text", "k(2)", long},
		{"blob", "k(2)", strings.ReplaceAll(long, "690", "2000")},
	}
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)")
		f, err := d.newLog("items").connector.connect(t.Context())
		must(t, err)
		defer f.disconnect()
		for _, c := range cases {
			if strings.Contains(c.typ, "nopad") && d.kind != kindMariaDB {
				continue
			}
			var rows, want []string
			for i, value := range slices.Repeat(strings.Split(c.values, ";"), 2) {
				rows, want = append(rows, fmt.Sprintf("(%d, %s)", 99-i, value)), append(want, fmt.Sprint(99-i))
			}
			slices.Sort(want)
			d.run("drop table items",
				fmt.Sprintf("create table items(id int, k %s not null, primary key (%s, id))", c.typ, c.key),
				"insert into items values "+strings.Join(rows, ", "))
			items, err := f.catalog.findOne(t.Context(), tableName{d.name, "items"})
			must(t, err)
			if got, err := readRowByRow(t, f, queryOf(items), len(want)); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: read %v, %v; want %v", c.typ, got, err, want)
			}
		}
	})
}

// readRowByRow returns the sorted values of the first column. It stops if there are more than count.
func readRowByRow(t *testing.T, f *feed, q *tableQuery, count int) (ids []string, err error) {
	var after cursor
	for range count + 1 {
		found, _, err := f.nextChunk(t.Context(), q, after, 1)
		if err != nil {
			return ids, err
		}
		for _, row := range found.rows {
			ids = append(ids, string(row[0].Text))
		}
		if found.last == nil {
			break
		}
		after = q.cursorOf(found.last)
		if key := q.resumeKey(found.last); key != nil {
			stored, err := json.Marshal(key)
			must(t, err)
			must(t, json.Unmarshal(stored, &key))
			after = q.resumeAt(key)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

const emptyLabelTable = `create table items(k enum('a', 'b', '') not null, id int, n int, s text, primary key (k, id));
	insert into items with recursive n(i) as (select 1 union all select i + 1 from n where i < 600)
	select i % 4, i, 0, 'text' from n`

func TestInterruptedSnapshotWithEmptyLabel(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script(emptyLabelTable)
		for _, outbox := range []bool{false, true} {
			j := d.newLog("items")
			j.connector.outbox, j.connector.orderBy = outbox, "k"
			must(t, j.open())
			j.readUntil("R items >,4,0,text")
			j.close()
			must(t, j.open())
			j.readUntil("R items >,599,0,text")
			j.close()
			distinct := slices.Compact(slices.Sorted(slices.Values(j.lines())))
			if rows := strings.Count(strings.Join(distinct, "\n"), "R items"); rows != 600 {
				t.Errorf("outbox %v: the snapshot has %d of 600 rows", outbox, rows)
			}
		}
	})
}

func TestMinimalImageWithEmptyLabel(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script(emptyLabelTable)
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		d.script("set binlog_row_image = MINIMAL; update items set n = 1 where id <= 4")
		r.converge()
	})
}

func TestSetWithEmptyLabelKeepsItsStream(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(k set('', 'b') primary key, n int); insert into items values (3, 0)")
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		d.run("update items set n = 1")
		r.converge()
	})
}

// The row a sorts last before the statement, and first after it.
func TestCollationIsResetDuringSnapshot(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script(`create table items(k varchar(9) collate utf8mb4_bin primary key); insert into items values ('a');
			insert into items with recursive n(i) as (select 100 union all select i + 1 from n where i < 300)
			select concat('B', i) from n`)
		j := d.newLog("items")
		must(t, j.open())
		j.readUntil("R items >B100")
		j.close()
		d.run("alter table items modify k varchar(20) not null")
		must(t, j.open())
		j.readUntil("R items >B300")
		if !slices.Contains(j.lines(), "R items >a") {
			t.Error("the snapshot has skipped the row a")
		}
	})
}

// A chunk in the middle of a table must not read the rows in front of it.
func TestCursorUsesIndex(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	f, err := d.newLog("items").connector.connect(t.Context())
	must(t, err)
	defer f.disconnect()
	for _, typ := range []string{"int", "varchar(9)", "char(9) character set latin1", "char(9) collate utf8mb4_nopad_bin"} {
		d.run("create or replace table items(k "+typ+", id int, primary key (k, id))",
			"insert into items select seq, seq from seq_1000_to_3000")
		items, err := f.catalog.findOne(t.Context(), tableName{d.name, "items"})
		must(t, err)
		q := queryOf(items)
		page := q.page(q.afterKey(q.resumeAt([]string{"2000", "2000"})), 10)
		plan, err := queryRows(t.Context(), f.sql, q.withSettings(f.server, "explain "+page))
		must(t, err)
		if !slices.Contains(plan[0], "range") || strings.Contains(fmt.Sprint(plan), "filesort") {
			t.Errorf("%s: got the plan %q, want a range without a sort", typ, plan)
		}
	}
}
