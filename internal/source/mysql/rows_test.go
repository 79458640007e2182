package mysql

import (
	"fmt"
	"strings"
	"testing"
)

// MySQL can generate an invisible primary key. Both the binlog and the snapshot include it.
func TestInvisibleKeys(t *testing.T) {
	d := databaseOn(t, kindMySQL)
	d.run("set sql_generate_invisible_primary_key = ON", "create table items(n int)", "insert into items values (7)")
	j := d.newLog("items")
	must(t, j.open())
	j.readUntil("R items >1,7")
	d.run("update items set n = 8")
	j.readUntil("U items 1,7>1,8")
}

// A SET in a key is ordered by its bit mask, and a value can have several bits.
func TestSetColumnAsKey(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(tags set('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h') primary key)",
			"insert into items with recursive n(i) as (select 0 union all select i + 1 from n where i < 255) select i from n")
		j := d.newLog("items")
		must(t, j.open())
		came := map[string]int{}
		for !j.finishSnapshot("items") {
			b, err := j.next()
			must(t, err)
			for _, e := range b.Events {
				if came[lineOf(e)]++; came[lineOf(e)] > 1 {
					t.Fatalf("%s was emitted twice", lineOf(e))
				}
			}
			j.write(b)
		}
		if len(came) != 256 {
			t.Errorf("there are %d rows", len(came))
		}
	})
}

// Updates and deletions of a table without a key have the complete old row.
func TestTablesWithoutAKey(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(n int)", "insert into items values (1)")
		j := d.newLog("items")
		must(t, j.open())
		j.read("items")
		d.run("update items set n = 3", "delete from items", "insert into items values (4)")
		j.readUntil("I items >4")
		j.expect("T items >", "R items >1", "-", "U items 1>3", "-", "D items 3>", "-", "I items >4", "-")
	})
}

// A new leader displaces the old leader's session.
func TestNewSessionDisplacesOld(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		old := d.startStreaming("id int primary key")
		d.run("insert into items values (1)")
		old.readUntil("I items >1")
		now := d.newLog("items")
		now.checkpoint = old.checkpoint
		must(t, now.open())
		d.run("insert into items values (2)")
		now.readUntil("I items >2")
		for {
			if _, err := old.next(); err != nil {
				break
			}
		}
	})
}

// A table can be altered promptly during its snapshot, because no query locks it for long.
func TestSnapshotDoesNotBlockDDL(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, note text)", "set lock_wait_timeout = 20")
		for i := range 40 {
			rows := make([]string, 500)
			for n := range rows {
				rows[n] = fmt.Sprintf("(%d, '%s')", i*500+n, strings.Repeat("x", 200))
			}
			d.run("insert into items values " + strings.Join(rows, ", "))
		}
		j := d.newLog("items")
		must(t, j.open())
		done := make(chan struct{})
		go func() {
			defer close(done)
			for i := range 5 {
				d.run(fmt.Sprintf("alter table items add column c%d int default 1", i))
			}
			d.run("insert into items(id) values (-1)")
		}()
		j.readUntil("I items >-1,n,1,1,1,1,1")
		<-done
		j.read("items")
		f := map[string]string{}
		for _, b := range j.commits {
			for _, e := range b.Events {
				id, rest, _ := strings.Cut(strings.TrimPrefix(string(e.Data), ">"), ",")
				f[id] = rest
			}
		}
		for id, rest := range f {
			if !strings.HasSuffix(rest, ",1,1,1,1,1") {
				t.Fatalf("%s has %.20s…%s in the end", id, rest, rest[max(0, len(rest)-12):])
			}
		}
		if len(f) != 20001 {
			t.Errorf("there are %d rows", len(f))
		}
	})
}
