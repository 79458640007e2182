package mysql

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// A change causes snapshots of exactly the tables that it can cascade into, also through tables that are not captured.
func TestCascadesCauseSnapshots(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table skip_shop(id int primary key, name text);" +
		"create table skip_shelf(shop int, id int, primary key (shop, id), foreign key (shop) references skip_shop(id) on delete cascade on update cascade);" +
		"create table item(id int primary key, shop int, shelf int, foreign key (shop, shelf) references skip_shelf(shop, id) on delete cascade on update cascade);" +
		"create table note(item int, foreign key (item) references item(id) on delete set null);" +
		"insert into skip_shop(id) values (1), (2), (3), (4), (5), (6); insert into skip_shelf select id, 1 from skip_shop;" +
		"insert into item select id, id, 1 from skip_shop; insert into note select id from item")
	r := d.replicate(resource.MySQLSource{ExcludeTables: []string{"skip_*"}})
	r.converge()
	for _, step := range []struct {
		statements, snapshots string
		lagging               bool
	}{
		{"update skip_shop set name = 'x'; insert into skip_shop(id) values (9); update item set shelf = null where id = 6", "", false},
		{"set foreign_key_checks = 0; delete from skip_shop where id = 6; set foreign_key_checks = 1", "", true},
		{"update skip_shop set id = 10 where id = 1", "item", false},
		{"set binlog_row_image = MINIMAL; update skip_shop set id = 1 where id = 10; set binlog_row_image = FULL", "item", true},
		{"delete from item where id = 1", "note", false},
		{"xa start 'x'; delete from skip_shop where id = 2; xa end 'x'; xa prepare 'x'; xa commit 'x'", "item note", false},
		{"rename table skip_shop to skip_store; alter table skip_store rename column id to n", "item note", false},
		{"update skip_store set n = 30 where n = 3", "item", false},
		{"delete from skip_store where n = 4; alter table skip_shelf drop foreign key skip_shelf_ibfk_1", "item note", true},
		{"delete from skip_store", "", false},
	} {
		if step.lagging {
			r.close()
		}
		clear(r.counts)
		d.script(step.statements)
		r.converge()
		read := slices.DeleteFunc([]string{"item", "note"}, func(name string) bool { return r.counts["RowRead "+name] == 0 })
		if got := strings.Join(read, " "); got != step.snapshots {
			t.Errorf("%s: got snapshots of %q, want %q", step.statements, got, step.snapshots)
		}
	}
}

// A pending snapshot is reported, and may delete most of a table without an operator's confirmation.
func TestLargeCascade(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table owner(id int primary key); insert into owner values (1);" +
		"create table item(id int primary key, owner int, foreign key (owner) references owner(id) on delete cascade);" +
		"insert into item select seq, 1 from seq_1_to_1100")
	r := d.replicate(resource.MySQLSource{CascadesEvery: resource.Duration(time.Hour)})
	r.converge()
	d.run("delete from owner")
	r.awaitWarning(d.name + ".item")
	r.converge()
}

// Snapshots of a table with constant cascades settle at a rate that depends on its size.
func TestDelaysLimitSnapshots(t *testing.T) {
	for rows, interval := range map[uint64]time.Duration{10: minDelayLimit, 6000: time.Minute, 1e9: time.Hour} {
		d, now := delays{}, time.Unix(1e9, 0)
		for range 20 {
			d.add("t", staleCascade, rows, now)
			now, d["t"].reason = d["t"].until, ""
		}
		if d["t"].length != interval {
			t.Errorf("%d rows: the delay is %s, want %s", rows, d["t"].length, interval)
		}
		if d.add("t", staleCascade, rows, now.Add(interval)); d["t"].length != minDelay {
			t.Errorf("%d rows: the delay after a pause is %s", rows, d["t"].length)
		}
	}
}
