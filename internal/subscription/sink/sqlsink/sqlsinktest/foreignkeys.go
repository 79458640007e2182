package sqlsinktest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// CreateCycle creates tables with the columns id and next, each of which references the following table, and the last
// one the first. The foreign key of table a is named a_next. columnOptions and keyOptions are appended to the SQL.
func (d *Database) CreateCycle(columnOptions, keyOptions string, tables ...string) {
	for _, name := range tables {
		d.Exec(fmt.Sprintf("create table %s (id int primary key, next int %s)", name, columnOptions))
	}
	for i, name := range tables {
		d.Exec(fmt.Sprintf("alter table %s add constraint %[1]s_next foreign key (next) references %s (id) %s",
			name, tables[(i+1)%len(tables)], keyOptions))
	}
}

// Linked returns a change of a row of CreateCycle.
func Linked(typ string, id, next int) Event {
	return Captured(typ, fmt.Sprint(id), fmt.Sprint(`"next": `, next))
}

// wantRejected asserts that a batch fails because of its events.
func (w *Worker) wantRejected(all ...Event) {
	w.t.Helper()
	var f *subscription.Failure
	if err := w.Try(all...); !errors.As(err, &f) || f.Fault != subscription.FaultEvent {
		w.t.Errorf("got %#v, want FaultEvent", err)
	}
}

// testSelfReference checks that two rows that reference each other are copied and deleted in separate batches.
func testSelfReference(_ *testing.T, db *Database) {
	db.Exec("create table t (id int primary key, next int not null, foreign key (next) references t (id))")
	w := db.Worker(CopyTo("t"), "o")
	w.Write(Linked("RowRead", 1, 2))
	w.Write(Linked("RowRead", 2, 1))
	db.Expect("select id, next from t order by id", "1 | 2; 2 | 1")
	w.Write(Linked("RowDeleted", 1, 2))
	w.Write(Linked("RowDeleted", 2, 1))
	db.Expect("select id from t", "")
}

// CheckCycle checks that a row is copied to each table of CreateCycle, and then deleted, by separate subscriptions.
func (d *Database) CheckCycle(columnOptions, keyOptions string, tables ...string) {
	d.CreateCycle(columnOptions, keyOptions, tables...)
	for _, step := range []struct{ typ, want string }{{"RowRead", "1 | 1"}, {"RowDeleted", ""}} {
		for _, name := range tables {
			if err := d.Sink(CopyTo(name)).Reach(d.T.Context()); err != nil {
				d.T.Fatal(err)
			}
			d.Worker(CopyTo(name), name).Write(Linked(step.typ, 1, 1))
			d.Expect("select id, next from "+name, step.want)
		}
	}
}

// CheckForeignKeys checks that a database that enforces foreign keys suspends them only for a copy on a cycle.
func (d *Database) CheckForeignKeys() {
	d.CheckCycle("not null", "", "store", "staff")
	d.CheckCycle("null", "", "a", "b", "c")

	d.Exec("create table leaf (id int primary key, next int, foreign key (next) references a (id) on delete cascade)")
	a, leaf := d.Worker(CopyTo("a"), "a"), d.Worker(CopyTo("leaf"), "leaf")
	a.Write(Linked("RowInserted", 1, 1))
	leaf.wantRejected(Linked("RowInserted", 1, 2))
	leaf.Write(Linked("RowInserted", 1, 1))
	a.wantRejected(Linked("RowDeleted", 1, 1), Linked("RowInserted", 2, 2)) // the deletion would not cascade
	a.Write(Linked("RowDeleted", 1, 1))
	d.Expect("select id from leaf", "")

	d.Exec("alter table c add unique (next)")
	d.Exec("create table follower (next int, foreign key (next) references c (next) on update cascade)")
	d.Worker(CopyTo("c"), "c").wantRejected(Linked("RowInserted", 1, 7)) // an update would not cascade

	d.Worker(`{"table": "b", "upsert": {"id": "data.id"}, "columns": {"next": "data.next"}}`, "projection").
		wantRejected(Event{"Linked", "1", `{"id": 1, "next": 1}`})
}
