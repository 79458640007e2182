package mysql

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Without a primary key, the server uses a unique index on NOT NULL columns. Snapshots use the same key as the binlog.
func TestUniqueKeys(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		for indexes, key := range map[string]string{
			"unique (a)":                           "1",
			"unique z (b), unique y (a)":           "2",
			"unique (n), unique (b, a)":            "1 2",
			"unique (s(2)), index (a), unique (b)": "2",
			"unique (n), unique (a, n)":            "",
		} {
			d.run("drop table if exists items",
				"create table items(a int not null, b int not null, n int, s varchar(9) not null, "+indexes+")",
				"insert into items values (1, 2, 3, 'abc')")
			j := d.newLog("items")
			must(t, j.open())
			j.read("items")
			d.run("update items set n = 4", "insert into items values (7, 8, 9, 'x')")
			j.readUntil("I items >7,8,9,x")
			var got, want []string
			for _, b := range j.commits {
				for _, e := range b.Events {
					if e.Type != "I" {
						got = append(got, e.Type+" "+strings.TrimSpace(strings.ReplaceAll(e.Key, "\x00", " ")))
					}
				}
			}
			if want = []string{"R " + key, "U " + key}; key == "" {
				want = slices.Insert(want, 0, "T ")
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", indexes, got, want)
			}
			j.close()
		}
	})
}

// Rows have no streams of their own while a table has no key, so it gets a snapshot when it has one again.
func TestKeyIsRestored(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		for _, c := range [][3]string{
			{"primary key (id)", "alter table items drop primary key", "alter table items add primary key (id)"},
			{"unique k (id)", "drop index k on items", "create unique index k on items (id)"},
		} {
			d.run("drop table if exists items")
			j := d.startStreaming("id int not null, n int, " + c[0])
			j.close()
			d.run(c[1], "update items set n = 7", c[2])
			must(t, j.open())
			j.readUntil("R items >0,7")
			j.read("items")
			j.close()
		}
	})
}

// A snapshot continues after the exact value of a FLOAT, not after the shortest decimal that rounds to it.
func TestFloatKeys(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(f float, id int, primary key (f, id))",
			"insert into items with recursive n(i) as (select 1 union all select i + 1 from n where i < 300) select 0.7, i from n")
		j := d.newLog("items")
		must(t, j.open())
		j.read("items")
		if rows := strings.Count(strings.Join(j.lines(), "\n"), "R items"); rows != 300 {
			t.Errorf("the snapshot has %d of 300 rows", rows)
		}
	})
}

func TestFormerKeys(t *testing.T) {
	columns := []string{"int_unsigned  id", "varbinary(9)  a b", "int  n"}
	first, second := &tableState{Columns: columns, Key: []string{"a b", "id"}}, &tableState{Columns: columns, Key: []string{"n"}}
	later := *second
	second.inherit(first, nil)
	if later.inherit(second, nil); len(later.FormerKeys) != 1 {
		t.Fatalf("the former keys are %q", later.FormerKeys)
	}
	want := []cdc.Column{{Name: "id", Type: uint32(asNumber), Key: true}, {Name: "a b", Type: uint32(asBytes), Key: true}}
	if got := keyRelation(&cdc.Relation{}, later.FormerKeys[0]).Columns; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A snapshot deletes the streams of every key that the table had, although the catalog no longer shows them.
func TestShortLivedKeys(t *testing.T) {
	const composite, keyless = "create table items(id int, n int, primary key (id, n))", "create table items(id int, n int)"
	const single, drop = "create table items(id int primary key, n int)", "drop table items"
	forEachServer(t, func(t *testing.T, d *database) {
		for _, steps := range [][]string{
			{single, "alter table items drop primary key, add primary key (id, n)", "alter table items drop primary key, add primary key (id)"},
			{composite, drop + ";" + keyless, drop + ";" + keyless},
			{keyless, drop + ";" + single, drop + ";" + single},
			{single, drop + ";" + composite, drop + ";" + keyless, drop + ";" + single},
		} {
			d.run("drop table if exists items")
			r := d.replicate(resource.MySQLSource{})
			for i, step := range steps {
				if d.script(fmt.Sprintf("%s; insert into items values (%d, 0)", step, i)); i == 0 {
					r.converge()
					r.close()
				}
			}
			d.run("delete from items where id = 1")
			r.converge()
			r.close()
		}
	})
}

func TestSnapshotDeletesKeyWithYearZero(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(y year primary key); insert into items values (0), (2026)")
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		d.script("create table blank like items; rename table items to _items_old, blank to items")
		r.converge()
	})
}

// A generated deletion must go to the stream whose key it was built from.
func TestDeletionsOfTimeKeys(t *testing.T) {
	const rows = "insert into items values (1, '2026-01-31 12:00:00'), (2, '2026-01-31 12:00:00.25')"
	forEachServer(t, func(t *testing.T, d *database) {
		for _, c := range []struct{ typ, change string }{
			{"timestamp(6)", "truncate items"},
			{"datetime(6)", "truncate items"},
			{"timestamp(6)", "alter table items modify k datetime(6) not null"},
			{"datetime(6)", "alter table items modify k timestamp(6) not null"},
			{"timestamp(6)", "alter table items drop primary key, add primary key (id)"},
			{"varchar(30)", "drop table items; create table items(id int, k timestamp not null, primary key (id, k))"},
		} {
			d.script(fmt.Sprintf("drop table if exists items; create table items(id int, k %s not null, primary key (id, k)); %s", c.typ, rows))
			if c.typ == "varchar(30)" {
				d.run(`insert into items values (3, 'say "hi"')`)
			}
			r := d.replicate(resource.MySQLSource{})
			r.converge()
			d.script(c.change)
			r.converge()
			r.close()
		}
	})
}

// A SQL table treats the old and the new spelling of a key as one row, so the deletion must come first.
func TestReformattedKeysAreDeletedBeforeSnapshot(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		for _, c := range []struct{ from, to, value string }{
			{"decimal(5,2)", "decimal(6,3)", "1.5"},
			{"int", "decimal(6,3)", "1"},
			{"decimal(5,2)", "int", "1"},
			{"timestamp", "timestamp(6)", "'2026-01-31 12:00:00'"},
			{"datetime(3)", "datetime", "'2026-01-31 12:00:00'"},
			{"time", "time(2)", "'12:00:00'"},
			{"date", "datetime", "'2026-01-31'"},
			{"decimal(5,2)", "double", "1.5"},
			{"varchar(5)", "char(5)", "'a '"},
		} {
			d.script(fmt.Sprintf("drop table if exists items; create table items(k %s not null primary key); insert into items values (%s)", c.from, c.value))
			r := d.replicate(resource.MySQLSource{})
			r.converge()
			d.run("alter table items modify k " + c.to + " not null")
			r.converge()
			r.close()
			var last source.Event
			for _, b := range r.commits {
				if len(b.Events) > 0 {
					last = b.Events[len(b.Events)-1]
				}
			}
			if last.Type != tabledef.RowRead {
				t.Errorf("%s to %s: the last event is %s %s", c.from, c.to, last.Type, last.Key)
			}
		}
	})
}

// The values that a minimal row image omits are read from the table, which may have lost its key since.
func TestMinimalImageBeforeTheKeyIsDropped(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key, n int, s text); insert into items values (1, 0, 'one')")
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		r.close()
		d.script("set binlog_row_image = MINIMAL; update items set n = 1; set binlog_row_image = FULL; alter table items drop primary key")
		r.converge()
	})
}
