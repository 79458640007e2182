package mysql

import "testing"

// The server's defaults for new sessions do not affect snapshots.
func TestSessionDefaults(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, n int)", "insert into items values (1, 0), (2, 0)")
		writer := &database{DB: connect(t, d.url), t: t}
		writer.run("use "+quoted(d.name), "begin", "update items set n = 9 where id = 1")
		t.Cleanup(func() {
			writer.run("rollback")
			d.run("set global autocommit = 1, global completion_type = NO_CHAIN, global sql_select_limit = default",
				"set global transaction isolation level repeatable read")
		})
		d.run("set global autocommit = 0, global completion_type = CHAIN, global sql_select_limit = 1",
			"set global transaction isolation level read uncommitted")
		j := d.newLog("items")
		must(t, j.open())
		j.read("items")
		j.expect("R items >1,0", "R items >2,0", "-")
		writer.run("rollback")
		// This would time out if the source had left a transaction open.
		d.run("set lock_wait_timeout = 10", "alter table items add c int default 5")
		j.readUntil("R items >2,0,5")
	})
}
