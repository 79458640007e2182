package mysql

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	address "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/test/servers"
)

// After a replica is promoted, the source continues there unless the replica lacks captured transactions.
func TestFailover(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		replica, err := servers.StartMySQL(d.kind, "--server-id=2", "--log-slave-updates=ON")
		servers.Require(t, err)
		t.Cleanup(replica.Stop)
		r := &database{DB: connect(t, replica.URL), t: t, kind: d.kind, name: d.name, url: replica.URL}
		primary, err := address.Parse(d.url)
		must(t, err)
		start, end := "start replica", "stop replica"
		// The replica starts here, so that it does not have to replay the binlog of all earlier tests.
		executed := map[string]string{kindMySQL: "gtid_executed", kindMariaDB: "gtid_binlog_pos"}[d.kind]
		skipped := map[string]string{kindMySQL: "gtid_purged", kindMariaDB: "gtid_slave_pos"}[d.kind]
		position, err := queryRows(t.Context(), d, "select @@global."+executed)
		must(t, err)
		r.run("create database "+quoted(d.name), resetStatements[d.kind], "set global "+skipped+" = '"+position[0][0]+"'")
		d.run("create table items(id int primary key)", "insert into items values (0)")
		if d.kind == kindMySQL {
			r.run("change replication source to source_host = '127.0.0.1', source_port = " + primary.Port + ", source_user = 'gesta', source_password = 'gesta', " +
				"source_auto_position = 1, get_source_public_key = 1")
		} else {
			r.run("change master to master_host = '127.0.0.1', master_port = " + primary.Port + ", master_user = 'gesta', master_password = 'gesta', " +
				"master_use_gtid = slave_pos")
		}
		r.run(start)
		has := func(count string) {
			t.Helper()
			for end := time.Now().Add(testTimeout); ; {
				if time.Now().After(end) {
					all, err := queryRows(t.Context(), r, map[string]string{kindMySQL: "show replica status", kindMariaDB: "show slave status"}[d.kind])
					t.Fatal(all, err)
				}
				all, err := queryRows(t.Context(), r, "select count(*) from "+quoted(d.name, "items"))
				if err == nil && all[0][0] == count {
					return
				}
				must(t, retry.Sleep(t.Context(), visibilityInterval))
			}
		}
		has("1")
		j := d.newLog("items")
		must(t, j.open())
		j.readUntil("R items >0")
		j.read("items")
		d.run("insert into items values (1)")
		j.readUntil("I items >1")
		j.close()
		j.commits = nil

		d.run("insert into items values (2)")
		has("3")
		j.connector.address, err = address.Parse(replica.URL)
		must(t, err)
		must(t, j.open())
		j.readUntil("I items >2")
		j.expect("I items >2", "-")
		j.close()

		r.run(end)
		d.run("insert into items values (3)")
		j.connector.address = primary
		must(t, j.open())
		j.readUntil("I items >3")
		j.close()
		j.connector.address, err = address.Parse(replica.URL)
		must(t, err)
		j.expectGap("a lagging replica was promoted")
		r.run("insert into "+quoted(d.name, "items")+" values (4)", "insert into "+quoted(d.name, "items")+" values (5)")
		j.expectGap("a lagging replica was promoted")
	})
}
