package sqlsinktest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// testJSONNull checks that a null is the JSON value in a JSON column that does not accept NULL, and NULL elsewhere.
func testJSONNull(t *testing.T, db *Database) {
	db.Exec(`create table settings (id int primary key, a json not null, b json not null default ('{}'), c json,
		n int not null)`)
	w := db.Worker(CopyTo("settings"), "o")
	w.Write(Captured("RowRead", "1", `"a": null, "b": null, "c": null, "n": 1`),
		Captured("RowRead", "2", `"a": [1], "b": [2], "c": [3], "n": 2`))
	w.Write(Captured("RowUpdated", "2", `"a": null, "c": null, "n": 2`))
	db.Expect("select id, a, b from settings where a is not null and b is not null and c is null order by id",
		"1 | null | null; 2 | null | [2]")
	var f *subscription.Failure
	if err := w.Try(Captured("RowUpdated", "2", `"n": null`)); !errors.As(err, &f) || f.Column != "n" {
		t.Errorf("got %#v, want a failure for column n", err)
	}
}

// CheckDroppedNotNull checks that a null is NULL again as soon as the statement alter has made the JSON column
// settings.a nullable.
func (d *Database) CheckDroppedNotNull(alter string) {
	d.Exec("create table settings (id int primary key, a json not null)")
	w := d.Worker(CopyTo("settings"), "o")
	w.Write(Captured("RowInserted", "1", `"a": null`))
	d.Exec(alter)
	w.Write(Captured("RowInserted", "2", `"a": null`))
	d.Expect("select id from settings where a is null", "2")
}

// testGeneratedColumns checks that a copy with the source's definition computes its generated columns itself.
func testGeneratedColumns(_ *testing.T, db *Database) {
	db.Exec("create table t (id int primary key, n int, twice int generated always as (n * 2) stored)")
	all := []Event{Captured("RowRead", "1", `"n": 1, "twice": 2`), Captured("RowUpdated", "1", `"n": 2, "twice": 4`)}
	live := db.Worker(CopyTo("t"), "o")
	live.Advance(all[0])
	live.Advance(all[1])
	db.Expect("select n, twice from t", "2 | 4")
	db.Exec("update t set n = 9")
	r := db.Rebuild(CopyTo("t"), "o", "t_rebuild")
	r.Advance(all...)
	r.Switch()
	db.Expect("select n, twice from t", "2 | 4")
}

// testSourceTypeChanges checks that a table that the sink created preserves values after a column's type has changed at
// the source. A second worker, whose cached catalog data is then out of date, writes the same value.
func testSourceTypeChanges(_ *testing.T, db *Database) {
	for i, c := range []struct{ before, after, want string }{
		{`80331`, `"01234"`, "01234"},
		{`1.5`, `"1e3"`, "1e3"},
		{`1`, `" 7"`, " 7"},
		{`1`, `"SW1A 1AA"`, "SW1A 1AA"},
		{`1`, `{"a": 1}`, `{"a": 1}`},
		{`true`, `"yes"`, "yes"},
		{`true`, `"01"`, "01"},
		{`true`, `300.25`, "300.25"},
	} {
		table := fmt.Sprint("t", i)
		one, other := db.Worker(CopyTo(table), table), db.Worker(CopyTo(table), table+"_other")
		one.Write(Captured("RowRead", "1", `"old": 1, "v": `+c.before))
		if i == 0 { // stops the sink from adding columns, but not from widening them
			db.Exec("alter table t0 drop column old")
		}
		other.Write(Captured("RowRead", "1", `"v": `+c.before))
		one.Write(Captured("RowInserted", "2", `"v": `+c.after))
		other.Write(Captured("RowInserted", "3", `"v": `+c.after))
		db.Expect("select v from "+table+" where id <> '1'", c.want+"; "+c.want)
	}
	db.Expect("select v from t0 where id = '1'", "80331")
}

func testSourceKeyTypeChanges(_ *testing.T, db *Database) {
	w := db.Worker(CopyTo("t"), "o")
	w.Write(Captured("RowRead", "7", `"v": 1`), Captured("RowRead", "8", `"v": 2`))
	w.Write(Captured("RowDeleted", `"08"`, `"v": 0`))
	w.Write(Captured("RowInserted", `"007"`, `"v": 3`), Captured("RowUpdated", `"7"`, `"v": 4`))
	db.Expect("select id, v from t order by v", "8 | 2; 007 | 3; 7 | 4")
}

// testRebuildWidensTheLiveTable rebuilds a table from values that the live table's types cannot store.
func testRebuildWidensTheLiveTable(_ *testing.T, db *Database) {
	first := Captured("RowRead", "7", `"v": 1`)
	db.Worker(CopyTo("t"), "o").Advance(first)
	r := db.Rebuild(CopyTo("t"), "o", "t_rebuild")
	r.Advance(first, Captured("RowInserted", `"007"`, `"v": "01"`))
	r.Switch()
	db.Expect("select id, v from t order by id", "007 | 01; 7 | 1")
}
