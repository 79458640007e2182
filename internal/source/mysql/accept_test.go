package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// forEachMode runs a test with a source of tables and with an outbox, on the given servers. Both capture items.
func forEachMode(t *testing.T, kinds []string, test func(*testing.T, *database, *replica)) {
	for name, outbox := range map[string]bool{"tables": false, "outbox": true} {
		for _, kind := range kinds {
			t.Run(name+"/"+kind, func(t *testing.T) {
				d := databaseOn(t, kind)
				d.run(resetStatements[d.kind], "create table items(id int primary key)")
				r := d.replicate(resource.MySQLSource{Tables: []string{"items"}})
				r.connector.outbox, r.connector.fromEnd = outbox, true
				r.connector.bounds.Events = 3
				must(t, r.tryDrain())
				test(t, d, r)
			})
		}
	}
}

// acceptGap expects a gap that a reconnect does not clear, and accepts it.
func (r *replica) acceptGap(words string) {
	r.t.Helper()
	for attempt := range 3 {
		if err := r.tryDrain(); !cdc.IsGap(err) || !strings.Contains(err.Error(), words) {
			r.t.Fatalf("attempt %d: got %v, want a gap with %q", attempt, err, words)
		}
	}
	r.checkpoint["resume"] = resumeAccept
	must(r.t, r.tryDrain())
	r.close()
}

func TestAcceptReplacedHistory(t *testing.T) {
	for name, words := range map[string]string{"reused": "commit time", "hole": "cannot resume"} {
		t.Run(name, func(t *testing.T) {
			forEachMode(t, kinds, func(t *testing.T, d *database, r *replica) {
				if name == "hole" && d.kind != kindMariaDB {
					return // MySQL's GTID set shows the hole
				}
				d.run("insert into items values (1)")
				must(t, r.tryDrain())
				r.close()
				d.purge() // ends the dump session, which can block a reset
				d.run(resetStatements[d.kind], "set timestamp = 1000000000", "delete from items")
				if name == "hole" {
					d.run("flush binary logs", "set gtid_seq_no = 100")
					delete(r.checkpoint, "newest") // as for a source that has not captured a transaction yet
				}
				d.script("insert into items values (2); insert into items values (3)")
				r.acceptGap(words)
				d.run("insert into items values (4)")
				must(t, r.tryDrain())
				r.expectStreamed(2, `"id":4`)
			})
		})
	}
}

func TestBinlogLacksOnlyTheLastCapturedTransaction(t *testing.T) {
	forEachMode(t, []string{kindMariaDB}, func(t *testing.T, d *database, r *replica) {
		d.run("insert into items values (1)")
		must(t, r.tryDrain())
		r.close()
		d.purge()
		d.run(resetStatements[d.kind], "delete from items", "set gtid_seq_no = 100", "insert into items values (2)")
		r.acceptGap("is missing transaction")
		d.run("insert into items values (3)")
		must(t, r.tryDrain())
		r.expectStreamed(3)
	})
}

func TestAcceptWithoutGapSkipsNothing(t *testing.T) {
	forEachMode(t, kinds, func(t *testing.T, d *database, r *replica) {
		for _, script := range []string{"do 0", "insert into items values (1)", "do 0", "insert into items values (2)"} {
			r.close()
			d.run(script)
			r.checkpoint["resume"] = resumeAccept
			must(t, r.tryDrain())
		}
		r.expectStreamed(2)
	})
}

func TestAcceptKeepsPendingSnapshot(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(id int primary key)")
	r := d.replicate(resource.MySQLSource{})
	r.converge()
	r.close()
	merge(r.checkpoint, map[string]any{"tables": map[string]any{d.name + ".items": map[string]any{"unread": true}}})
	d.run("insert into items values (1)")
	d.purge()
	r.checkpoint["resume"] = resumeAccept
	r.converge()
}

// The checkpoint passes an accepted gap without a drain or a later event, so that a restart does not stop there again.
func TestAcceptIsCheckpointed(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(id int primary key)")
	r := d.replicate(resource.MySQLSource{Tables: []string{"items"}})
	r.connector.outbox, r.connector.fromEnd = true, true
	must(t, r.tryDrain())
	r.close()
	d.script("set binlog_format = STATEMENT; insert into items values (0); set binlog_format = ROW;" +
		"create table other(n int)")
	r.resume(resumeAccept)
	d.run("insert into items values (1)")
	for at := fmt.Sprint(r.checkpoint["at"]); at == fmt.Sprint(r.checkpoint["at"]); {
		b, err := r.next()
		must(t, err)
		r.commit(b)
	}
	r.expectStreamed(0)
}
