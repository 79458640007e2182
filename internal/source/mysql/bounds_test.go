package mysql

import "testing"

func TestSnapshotRespectsCommitLimit(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)", "insert into items values (1), (2), (3)")
		j := d.newLog("items")
		j.connector.bounds.Events = 2
		must(t, j.open())
		j.read("items")
		j.expect("R items >1", "R items >2", "-", "R items >3", "-")
	})
}
