package mysql

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// closeAfterPart closes the feed after the next batch that inserts into the table items.
func (r *replica) closeAfterPart() {
	for inserts := r.counts["RowInserted items"]; r.counts["RowInserted items"] == inserts; {
		b, err := r.next()
		must(r.t, err)
		r.commit(b)
	}
	r.close()
}

// Adding or removing a table shifts the index of the other tables' rows in a partly captured transaction.
func TestTablesChangedWithinTransaction(t *testing.T) {
	without, with := []string{"items", "idle"}, []string{"items", "idle", "other"}
	for name, tables := range map[string][2][]string{
		"added": {without, with}, "removed": {with, without}, "widened": {{"i*"}, {"*"}}, "narrowed": {{"*"}, {"i*"}},
	} {
		t.Run(name, func(t *testing.T) {
			d := databaseOn(t, kindMariaDB)
			d.script("create table items(n int); create table other(id int primary key);" +
				"create table idle like other; insert into idle values (1)")
			r := d.replicate(resource.MySQLSource{Tables: tables[0]})
			r.connector.bounds.Events = 3
			r.converge()
			d.script("begin; insert into other values (1), (2); insert into items select seq from seq_1_to_12; commit")
			r.closeAfterPart()

			changed := d.replicate(resource.MySQLSource{Tables: tables[1]}).connector
			changed.environment, changed.written, changed.bounds = r.connector.environment, r, r.connector.bounds
			r.connector = changed
			if name == "removed" || name == "narrowed" {
				delete(r.definitions, "other")
			}
			must(t, r.open())
			r.closeAfterPart()
			r.converge()
			if got := r.counts["RowRead idle"]; got != 1 {
				t.Errorf("a table outside of the transaction was read %d times, want 1", got)
			}
		})
	}
}

func TestUnrelatedTableCreatedWithinTransaction(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(n int)")
	r := d.replicate(resource.MySQLSource{})
	r.connector.bounds.Events = 3
	r.converge()
	d.run("insert into items select seq from seq_1_to_12")
	r.closeAfterPart()
	d.run("create table other(id int primary key)")
	r.converge()
	r.expectStreamed(12)
	if got := r.counts["RowRead items"]; got != 0 {
		t.Errorf("a snapshot read %d rows, want none", got)
	}
}

// A later part counts the rows of an added table, so a second restart needs no snapshots.
func TestAddedTableAfterPosition(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table items(n int); create table other(id int primary key)")
	r := d.replicate(resource.MySQLSource{Tables: []string{"i*"}})
	r.connector.bounds.Events = 3
	r.converge()
	d.script("begin; insert into items select seq from seq_1_to_4; insert into other values (1);" +
		"insert into items select seq from seq_5_to_12; commit")
	r.closeAfterPart()
	r.connector.resource.MySQL.Tables = []string{"*"}
	must(t, r.open())
	r.closeAfterPart()
	r.converge()
	r.expectStreamed(12)
	if got := r.counts["RowRead items"]; got != 0 {
		t.Errorf("a snapshot read %d rows, want none", got)
	}
}
