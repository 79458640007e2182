package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// Snapshots of a table without a key neither lose nor double a row while writers keep changing it.
func TestKeylessSnapshotsAreExact(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table notes(a int, b int); insert into notes values (0, 0), (0, 0), (null, 1)")
		r := d.replicate(resource.MySQLSource{})
		r.connector.bounds.Events = 20
		for round := range 6 {
			r.close()
			merge(r.checkpoint, map[string]any{"resume": resumeResync})
			ctx, cancel := context.WithCancel(t.Context())
			var writers sync.WaitGroup
			for n := range 2 {
				session, random := connect(t, d.url), rand.New(rand.NewPCG(uint64(round), uint64(n)))
				writers.Go(func() { writeKeyless(ctx, t, session, quoted(d.name, "notes"), random) })
			}
			err := r.tryDrain()
			cancel()
			writers.Wait()
			must(t, err)
			r.converge()
		}
	})
}

// writeKeyless changes a table with many duplicate rows until ctx is done. The number of changes is limited, because
// the replica slows down as the table grows, and might never catch up.
func writeKeyless(ctx context.Context, t *testing.T, db *sql.DB, table string, random *rand.Rand) {
	statements := []string{"insert into %s values (%d, 0)", "update %s set b = b + 1 where a = %d limit 1", "delete from %s where a = %d limit 1"}
	for n := 0; n < 1000 && retry.Sleep(ctx, time.Duration(random.IntN(2000))*time.Microsecond) == nil; n++ {
		_, err := db.Exec(fmt.Sprintf(statements[random.IntN(4)%3], table, random.IntN(5)))
		if err != nil && errorNumber(err) != 1213 { // a deadlock
			t.Error(err)
			return
		}
	}
}

func TestKeylessTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table nothing(n int); create table notes(n int not null, m int default 5); insert into notes(n) values (1), (2), (3)")
		r := d.replicate(resource.MySQLSource{})
		r.connector.bounds.Events = 2
		must(t, r.open())
		for r.counts["RowRead notes"] == 0 { // a crash during the snapshot
			b, err := r.next()
			must(t, err)
			r.commit(b)
		}
		r.close()
		for _, statements := range []string{
			"insert into notes values (1, 5); update notes set m = 6 where n = 1 limit 1; delete from notes where n = 1 and m = 5",
			"set binlog_row_image = MINIMAL; insert into notes(n) values (4); update notes set m = 7; set binlog_row_image = FULL",
			"alter table notes add id int auto_increment primary key first",
			"alter table notes drop id; delete from notes where n = 2",
			"set sql_log_bin = 0; delete from notes; set sql_log_bin = 1; alter table notes modify m bigint",
		} {
			r.converge()
			d.script(statements)
		}
		if r.converge(); len(r.heads["nothing"]) > 0 {
			t.Error("the empty table has events")
		}
		for key, head := range r.heads["notes"] {
			if key != "" && head.Type != tabledef.RowDeleted {
				t.Errorf("the stream of the former key %s ends with %s", key, head.Type)
			}
		}
	})
}

// A release captured only the inserts of a table without a key, and an upgrade must not replay its rows.
func TestKeylessTableAfterUpgrade(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table notes(n int); create table items(id int primary key); insert into notes values (1); insert into items values (1)")
	r := d.replicate(resource.MySQLSource{Tables: []string{"notes", "items"}})
	r.converge()
	r.close()
	for _, state := range r.checkpoint["tables"].(map[string]any) {
		merge(state.(map[string]any), map[string]any{"types": nil, "unkeyed": nil, "explained": nil})
	}
	for _, change := range []string{"insert into notes values (2)", "alter table notes add m int default 1"} {
		d.run(change)
		must(t, r.tryDrain())
		if r.counts["RowRead notes"] != 1 || r.counts["RowRead items"] != 1 || !r.latest("notes").Incomplete || r.latest("items").Incomplete {
			t.Errorf("after %q, the events are %v and the definition is %+v", change, r.counts, r.latest("notes"))
		}
		r.awaitWarning(d.name + ".notes")
		r.close()
	}
	r.checkpoint["resume"] = resumeResync
	if r.converge(); r.latest("notes").Incomplete {
		t.Error("the table is still incomplete after a resync")
	}
}
