package mysql

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

func TestCascadeOf(t *testing.T) {
	for definition, want := range map[string]bool{
		"CONSTRAINT `f` FOREIGN KEY (`p`) REFERENCES `p` (`id`) ON DELETE CASCADE":                      true,
		"CONSTRAINT `f` FOREIGN KEY (`p`) REFERENCES `p` (`id`) ON DELETE NO ACTION ON UPDATE SET NULL": true,
		"CONSTRAINT `f` FOREIGN KEY (`p`) REFERENCES `p` (`id`) ON DELETE RESTRICT":                     false,
		"`on delete cascade` timestamp ON UPDATE CURRENT_TIMESTAMP COMMENT 'on delete cascade'":         false,
	} {
		if got := cascadeOf("CREATE TABLE `c` (`id` int, " + definition + ") ENGINE=InnoDB"); (got != "") != want {
			t.Errorf("%s: got %q", definition, got)
		}
	}
}

// MariaDB's information_schema hides foreign keys from a user who has only the documented privileges.
func TestCascadesWithMinimalPrivileges(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table owners(id int primary key)", "insert into owners values (1)",
		"create table items(id int primary key, owner int)", "insert into items values (1, 1)",
		"create or replace user reader@'127.0.0.1' identified by 'reader'",
		"grant replication slave, replication client on *.* to reader@'127.0.0.1'",
		"grant select on "+quoted(d.name)+".* to reader@'127.0.0.1'")
	j := d.journal("items")
	j.origin.address.User, j.origin.address.Password, j.origin.address.Database = "reader", "reader", d.name
	must(t, j.open())
	j.read("items")

	d.run("alter table items add constraint f foreign key (owner) references owners(id) on delete set null", "delete from owners")
	if _, err := j.origin.Check(t.Context()); err == nil {
		t.Error("the cascading foreign key was accepted")
	}
	for range 2 { // a retry must not get past the stop
		var err error
		for err == nil {
			var b source.Batch
			if b, err = j.next(); err == nil {
				j.write(b)
			}
		}
		if !errors.As(err, new(*source.Stop)) {
			t.Fatalf("got %v, want a stop", err)
		}
		j.close()
		must(t, j.open())
	}
	j.close()
	d.run("alter table items drop foreign key f")
	must(t, j.open())
	j.until("R items >1,n")
}

// A table gets a last snapshot when its cascading foreign key is removed.
func TestCascadeIsRemoved(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table owners(id int primary key)", "insert into owners values (1)")
	j := d.following("id int primary key, owner int default 1, constraint f foreign key (owner) references owners(id) on delete set null")
	j.close()
	d.run("delete from owners", "alter table items drop foreign key f")
	must(t, j.open())
	j.until("R items >0,n")
}

// A user who may read only some columns cannot run SHOW CREATE TABLE.
func TestColumnPrivileges(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(id int primary key, n int)", "create or replace user partial@'127.0.0.1' identified by 'partial'",
		"grant replication slave on *.* to partial@'127.0.0.1'", "grant select (id, n) on items to partial@'127.0.0.1'")
	j := d.journal("items")
	j.origin.address.User, j.origin.address.Password, j.origin.address.Database = "partial", "partial", d.name
	must(t, j.open())
	d.run("insert into items values (1, 1)")
	j.until("I items >1,1")
}
