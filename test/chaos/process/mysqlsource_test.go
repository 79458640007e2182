package process

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
)

// TestManagedMySQLSource pauses, resumes, resyncs and deletes a MySQL source through the CLI, and checks the log after
// each step. Rows that were deleted while the source was not reading must get a deletion event.
func TestManagedMySQLSource(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			database, err := servers.StartMySQL(kind)
			servers.Require(t, err)
			t.Cleanup(database.Stop)
			db := sessionOf(t, database.URL)
			changeMySQL(t, db, "create table orders (id int primary key, changes int)")
			changeMySQL(t, db, "insert into orders values (1, 1)")
			s := serve(t, testbin.Gesta(t), filepath.Join(t.TempDir(), "data"))
			apply(t, testbin.Gesta(t), s.addr, strings.Replace(mysqlSource, "URL", database.ReplicationURL, 1))
			log, err := client.New(client.Options{Addrs: []string{s.addr}})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = log.Close() })
			c := &sourceFixture{server: s, t: t, bin: testbin.Gesta(t), log: log}

			c.waitUntil("Read")
			c.awaitDescription("streaming") // a row that is inserted during the snapshot can have two events
			changeMySQL(t, db, "insert into orders values (2, 1), (3, 1), (4, 1)")
			changeMySQL(t, db, "create table others (id int)")
			if got := c.run("sources", "pause", "--drain", "shop"); !strings.Contains(got, "paused shop") {
				t.Error(got)
			}
			if got := c.types(); got != "Read Inserted Inserted Inserted" {
				t.Errorf("after the pause the log has %s", got)
			}
			changeMySQL(t, db, "update orders set changes = 2 where id = 1")
			c.run("sources", "resume", "shop")
			c.waitUntil("Read Inserted Inserted Inserted Updated")

			c.run("sources", "pause", "shop")
			changeMySQL(t, db, "set sql_log_bin = 0")
			changeMySQL(t, db, "delete from orders where id = 3")
			changeMySQL(t, db, "set sql_log_bin = 1")
			c.run("sources", "resync", "shop")
			c.run("sources", "resume", "shop")
			c.waitUntil("Read Inserted Inserted Inserted Updated Read Read Read Deleted")

			changeMySQL(t, db, "truncate orders")
			c.waitUntil("Read Inserted Inserted Inserted Updated Read Read Read Deleted Deleted Deleted Deleted TableTruncated")
			c.awaitDescription("running", "streaming")
			c.run("delete", "source", "shop")
		})
	}
}
