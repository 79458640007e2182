package mysql

import (
	"context"
	"database/sql"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Unsupported configurations are rejected with a remedy when the source is applied.
func TestCheck(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)", "create table logged(id int primary key) engine = MyISAM", "create view seen as select * from items",
			"create table notes(id int)", "create table parts(id int primary key, item int, foreign key (item) references items(id) on delete cascade)")
		if d.kind == kindMariaDB {
			d.run("create table versions(id int primary key) with system versioning")
		}
		for name, words := range map[string]string{
			"items": "", "notes": "", "absent": "not found", "logged": "engine = InnoDB", "seen": "list the underlying tables",
			"parts": "cascading foreign keys", "versions": "system-versioned",
		} {
			if name == "versions" && d.kind == kindMySQL || name == "parts" && d.kind == kindMySQL {
				continue
			}
			notes, err := d.newLog(name).connector.Check(t.Context())
			got := strings.Join(notes, "\n")
			if err != nil {
				got = err.Error()
			}
			if (words == "") != (got == "") || !strings.Contains(got, words) {
				t.Errorf("%s: %s", name, got)
			}
		}
		if d.kind == kindMySQL { // this table identifies RDS
			d.run("create table mysql.rds_configuration(name varchar(99), value varchar(99))", "insert into mysql.rds_configuration values ('binlog retention hours', null)")
			notes, err := d.newLog("items").connector.Check(t.Context())
			if err != nil || !strings.Contains(strings.Join(notes, ""), "rds_set_configuration") {
				t.Error(notes, err)
			}
			d.expectRDSRetention(t, 2, "binlog retention is 2h")
			d.expectRDSRetention(t, 72, "")
			d.run("drop table mysql.rds_configuration")
		}
		j := d.newLog("items")
		j.connector.outbox = true
		if _, err := j.connector.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "missing columns aggregatetype") {
			t.Error(err)
		}
	})
}

// expectRDSRetention sets the hours that RDS keeps the binlog, and compares the check's warning with a prefix.
func (d *database) expectRDSRetention(t *testing.T, hours int, want string) {
	d.run("update mysql.rds_configuration set value = " + strconv.Itoa(hours))
	j := d.newLog("items")
	notes, err := j.connector.Check(t.Context())
	if got := strings.Join(notes, "\n"); err != nil || !strings.HasPrefix(got, want) || want == "" && got != "" {
		t.Errorf("%d hours: got %q and %v, want %q", hours, got, err, want)
	}
	must(t, j.open())
	defer j.close()
	if got := j.feed.(*feed).server.binlogRetention(); got != time.Duration(hours)*time.Hour {
		t.Errorf("the lag is compared with %s, want %d hours", got, hours)
	}
}

// All nodes of a cluster run the check at the same time, while the source is running.
func TestConcurrentChecks(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)")
		j := d.newLog("items")
		must(t, j.open())
		var nodes sync.WaitGroup
		for range 8 {
			nodes.Go(func() {
				if _, err := j.connector.Check(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		nodes.Wait()
	})
}

// Excluded column names are case-insensitive, as in MySQL. Unknown columns and key columns are reported.
func TestCheckExcludedColumns(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, password text)")
		for name, words := range map[string]string{"items.PassWord": "", "items.pasword": "did you mean password?", "items.id": "part of the row key"} {
			o := d.newLog("items").connector
			o.rows = databaseOf(&resource.MySQLSource{Tables: []string{"items"}, ExcludeColumns: []string{name}}, d.name)
			notes, err := o.Check(t.Context())
			if (err != nil) != (name == "items.pasword") {
				t.Errorf("%s: got error %v; only the misspelled entry must fail", name, err)
			}
			if err != nil {
				notes = append(notes, err.Error())
			}
			if got := strings.Join(notes, ""); (got == "") != (words == "") || !strings.Contains(got, words) {
				t.Errorf("%s: %q, %v", name, got, err)
			}
			if out := o.rows.Excludes(&cdc.Relation{Schema: d.name, Table: "items"}, "password"); out != (words == "") {
				t.Errorf("%s leaves the password out: %t", name, out)
			}
		}
	})
}

// Some servers store database and table names in lower case, regardless of the source's definition.
func TestCaseInsensitiveNames(t *testing.T) {
	s := &resource.Source{Topic: "all", MySQL: &resource.MySQLSource{Tables: []string{"Orders", "Customers"}, ExcludeColumns: []string{"Orders.Secret"}}}
	rows, of := databaseOf(s.MySQL, "CRM"), &cdc.Relation{Schema: "crm", Table: "orders"}
	if prefix := rows.KeyPrefix(s, of); prefix != "orders/" || !rows.Excludes(of, "Secret") {
		t.Errorf("keys begin with %s; the secret stays out: %t", prefix, rows.Excludes(of, "Secret"))
	}
}

// Each required setting and privilege is reported with its remedy.
func TestSettingsAndPrivileges(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)", "create user if not exists guest@'127.0.0.1' identified by 'secret'", "grant select on *.* to guest@'127.0.0.1'")
		j := d.newLog("items")
		check := func(words string) {
			t.Helper()
			if _, err := j.connector.Check(t.Context()); err == nil || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%v; wanted %s", err, words)
			}
		}
		for setting, value := range map[string]string{"binlog_format": "MIXED", "binlog_row_image": "MINIMAL", "binlog_row_metadata": "MINIMAL"} {
			good := map[string]string{"binlog_format": "ROW"}[setting]
			if good == "" {
				good = "FULL"
			}
			d.run("set global " + setting + " = " + value)
			check("set global " + setting + " = " + good)
			d.run("set global " + setting + " = " + good)
		}
		a := *j.connector.address
		j.connector.address = &a
		a.User, a.Password = "guest", "secret"
		check("grant replication slave")
		a.User = "nobody"
		check("Access denied")
	})
}

// A replica provides only the changes in its own binlog. MariaDB omits replicated changes unless it is configured to
// log them.
func TestReplicaWithoutLogUpdates(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		declare, forget := "change replication source to source_host = '127.0.0.1'", "reset replica all"
		if d.kind == kindMariaDB {
			declare = "change master to master_host = '127.0.0.1'"
		}
		d.run("create table items(id int primary key)", declare)
		t.Cleanup(func() { d.run(forget) })
		_, err := d.newLog("items").connector.Check(t.Context())
		if refused := err != nil && strings.Contains(err.Error(), "log_replica_updates"); refused != (d.kind == kindMariaDB) {
			t.Error(err)
		}
	})
}

// Rows deleted by a cascading foreign key are not in the binlog, so the table gets periodic snapshots.
func TestCascades(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(id int primary key)", "create table parts(id int primary key, item int, foreign key (item) references items(id) on delete set null)",
		"insert into items values (1)", "insert into parts values (7, 1)")
	j := d.newLog("parts")
	j.connector.cascadesInterval = time.Second
	must(t, j.open())
	j.readUntil("R parts >7,1")
	j.read("parts")
	d.run("delete from items")
	j.readUntil("R parts >7,n")
}

// countingQuerier counts round trips.
type countingQuerier struct {
	querier
	queries int
}

func (q *countingQuerier) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	q.queries++
	return q.querier.QueryContext(ctx, query, args...)
}

func TestCatalogTakesFixedRoundTrips(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		names := []string{"a", "b", "c", "d"}
		for _, name := range names {
			d.run("create table " + name + " (id int primary key)")
		}
		f, err := d.newLog(names...).connector.connect(t.Context())
		must(t, err)
		defer f.disconnect()
		counter := &countingQuerier{querier: f.catalog.sql}
		f.catalog.sql = counter
		if found, err := f.catalog.all(t.Context()); err != nil || len(found) != len(names) || counter.queries != 2 {
			t.Errorf("found %d tables in %d round trips: %v", len(found), counter.queries, err)
		}
	})
}
