package mysql

import (
	"strings"
	"testing"
	"time"
)

// A statement can change a captured table that it does not name.
func TestIndirectStatements(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, n int)", "insert into items values (1, 0)",
			"create table sales(id int primary key)", "create view stock as select * from items",
			"create trigger sold after insert on sales for each row update items set n = new.id",
			"create function restock(v int) returns int deterministic begin update items set n = v; return v; end")
		for want, statements := range map[string]string{
			"1": "insert into sales values (1)",
			"2": "update stock set n = 2",
			"3": "do restock(3)",
			"4": "xa start 'x'; insert into sales values (4); xa end 'x'; xa prepare 'x'; xa commit 'x'",
		} {
			j := d.newLog("items")
			must(t, j.open())
			j.read("items")
			d.run(strings.Split("set binlog_format = STATEMENT; "+statements+"; set binlog_format = ROW", "; ")...)
			j.readUntil("R items >1," + want)
			j.close()
		}
	})
}

// The snapshot for a statement in an XA transaction follows its commit, even after a restart.
func TestStatementInPreparedXA(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key, n int")
		x := &database{DB: connect(t, d.url), t: t}
		x.run("use "+quoted(d.name), "set binlog_format = STATEMENT", "xa start 'x'", "update items set n = 7 where id = 0",
			"xa end 'x'", "xa prepare 'x'")
		j.catchUp(d, 100)
		j.close()
		must(t, j.open())
		j.catchUp(d, 101)
		x.run("xa commit 'x'")
		j.readUntil("R items >0,7")
	})
}

// A statement does not restart a running snapshot, which could then never finish. Another snapshot follows it.
func TestStatementDuringSnapshot(t *testing.T) {
	running, waiting, done := &tableState{NeedsSnapshot: true}, &tableState{NeedsSnapshot: true}, &tableState{}
	f := &feed{connector: &Connector{}, merger: newMerger(gtids{}), reading: running}
	f.checkpoint.Tables = map[string]*tableState{"running": running, "waiting": waiting, "done": done}
	o := &outcome{}
	f.deferSnapshots(o)
	states := o.changes["tables"].(patch)
	if !f.stillCurrent("running", running) || !running.RepeatSnapshot || states["running"] == nil {
		t.Errorf("the running snapshot has state %+v and patch %v", running, states["running"])
	}
	if waiting.RepeatSnapshot || !f.deferred.due("waiting", f.deferred.latest) {
		t.Error("a snapshot that has not started is repeated or deferred")
	}
	if !f.checkpoint.Tables["done"].NeedsSnapshot || f.deferred.due("done", f.deferred.latest) || len(f.deferred.warnings()) != 1 {
		t.Error("the complete table has no deferred snapshot")
	}
}

// However often statements arrive, snapshots continue, and settle at one per maxDeferral.
func TestDeferralsLimitSnapshots(t *testing.T) {
	for _, interval := range []time.Duration{time.Second, time.Minute, 10 * time.Minute} {
		var d deferrals
		start, snapshots := time.Unix(1e9, 0), 0
		for elapsed := time.Duration(0); elapsed < 24*time.Hour; elapsed += time.Second / 2 {
			now := start.Add(elapsed)
			_, pending := d.since["t"]
			if elapsed%interval == 0 {
				if d.observe(now); !pending {
					d.add("t", now)
				}
			} else if pending && d.due("t", now) {
				delete(d.since, "t")
				snapshots++
			}
		}
		if snapshots < 20 || snapshots > 40 {
			t.Errorf("a statement every %s causes %d snapshots a day", interval, snapshots)
		}
	}
}
