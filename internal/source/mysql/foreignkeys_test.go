package mysql

import (
	"reflect"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

func TestForeignKeys(t *testing.T) {
	const key = "CONSTRAINT `f` FOREIGN KEY (`A`, `b`) REFERENCES "
	columns, referenced := []string{"a", "b"}, []string{"x", "y"}
	for definition, want := range map[string][]foreignKey{
		key + "`p` (`x`, `y`) ON DELETE CASCADE":                                                                           {{columns, referenced, tableName{"shop", "p"}, actionCascade, ""}},
		key + "`o`.`p` (`x`, `y`) ON DELETE NO ACTION ON UPDATE SET NULL":                                                  {{columns, referenced, tableName{"o", "p"}, "", actionSetNull}},
		key + "`p` (`x`, `y`) ON DELETE RESTRICT":                                                                          nil,
		"`foreign key` timestamp ON UPDATE CURRENT_TIMESTAMP COMMENT 'foreign key (a) references p (x) on delete cascade'": nil,
	} {
		if got := (&statement{sqllex.MySQL.Scan("`id` int, " + definition), "shop"}).foreignKeys(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", definition, got, want)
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
	j := d.newLog("items")
	j.connector.address.User, j.connector.address.Password, j.connector.address.Database = "reader", "reader", d.name
	must(t, j.open())
	j.read("items")

	d.run("alter table items add constraint f foreign key (owner) references owners(id) on delete set null")
	j.drain()
	d.run("delete from owners")
	j.readUntil("R items >1,n")
}

// A table gets a last snapshot when its cascading foreign key is removed.
func TestCascadeIsRemoved(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table owners(id int primary key)", "insert into owners values (1)")
	j := d.startStreaming("id int primary key, owner int default 1, constraint f foreign key (owner) references owners(id) on delete set null")
	j.close()
	d.run("delete from owners", "alter table items drop foreign key f")
	must(t, j.open())
	j.readUntil("R items >0,n")
}

// A user who may read only some columns cannot run SHOW CREATE TABLE.
func TestColumnPrivileges(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(id int primary key, n int)", "create or replace user partial@'127.0.0.1' identified by 'partial'",
		"grant replication slave on *.* to partial@'127.0.0.1'", "grant select (id, n) on items to partial@'127.0.0.1'")
	j := d.newLog("items")
	j.connector.address.User, j.connector.address.Password, j.connector.address.Database = "partial", "partial", d.name
	must(t, j.open())
	d.run("insert into items values (1, 1)")
	j.readUntil("I items >1,1")
}
